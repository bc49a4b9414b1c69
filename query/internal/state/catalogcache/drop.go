package catalogcache

import (
	"errors"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Messages that are sent with the subject of a root before a database is dropped. They tell a node with sessions in it to
// refuse, or to terminate them.
const (
	DropSubject  = "drop"
	ForceSubject = "force"
)

// InUse is the answer of a node that has sessions in the database.
const InUse = hlc.Timestamp(1<<63 - 1)

// ErrInUse reports that a node has refused a change of a database because it has sessions in it.
var ErrInUse = errors.New("query: the database is in use")
