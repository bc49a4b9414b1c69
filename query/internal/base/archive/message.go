package archive

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"
)

// The commands of a Server.
const (
	// CommandBegin takes a Begin and returns a Snapshot.
	CommandBegin = "begin"
	// CommandHold takes a Hold, and extends the protection of a snapshot from garbage collection.
	CommandHold = "hold"
	// CommandRead takes a Read and returns a Block.
	CommandRead = "read"
	// CommandDone takes a Done. Releases up to 0.3.0 do not know it.
	CommandDone = "done"
	// CommandPrepare takes a Prepare with the catalog's rows, and returns a Prepared.
	CommandPrepare = "prepare"
	// CommandWrite takes a Write with a block.
	CommandWrite = "write"
	// CommandFinish takes a Prepare with the catalog's rows, and makes the restored tables visible.
	CommandFinish = "finish"
	// CommandCancel takes a Prepare with the catalog's rows, and removes the rows restored so far.
	CommandCancel = "cancel"
)

// The versions of the commands. A node supports its own and earlier ones, so a client asks for the lowest that it needs.
const (
	Version = 1
	// VersionTableRules restores a table with its foreign keys and triggers. Nodes up to 0.6.0 would leave them out.
	VersionTableRules = 2
)

// A Span is the key range from Start up to but excluding End. An empty End means no upper bound.
type Span struct {
	Start []byte `json:"start,omitempty"`
	End   []byte `json:"end,omitempty"`
}

// A Begin requests a snapshot.
type Begin struct {
	Version  int
	For      int    // duration of the protection from garbage collection, in seconds
	Database string `json:",omitempty"` // the database to read, empty for all
	// AsOf is the wall clock time of the snapshot, or zero for the present. Releases up to 0.3.0 ignore it, and return no Snapshot.Time.
	AsOf time.Time `json:",omitzero"`
}

// A Snapshot is a timestamp at which the cluster can be read, with its shards.
type Snapshot struct {
	Cluster uint64
	Format  uint64 // of the cluster
	At      uint64 // the timestamp, above those of all commits that were acknowledged before Begin
	// Time is At on the node's wall clock. Releases up to 0.3.0 send none: their timestamps follow that clock.
	Time    time.Time `json:",omitzero"`
	Shards  []Span    // in order
	Catalog Span      // the catalog, which a restore reads first
	Areas   []Span    // the spans to read, in order; no range of the backup crosses their boundaries
}

// A Hold prevents garbage collection of versions at a timestamp for some seconds.
type Hold struct {
	At    uint64
	For   int
	Spans []Span // Snapshot.Shards
}

// A Done says that a backup of the whole cluster is complete.
type Done struct {
	Time time.Time // of its snapshot
}

// A Read requests the rows of a span at a timestamp, 0 for now.
type Read struct {
	At uint64 `json:",omitempty"`
	Span
	Known []byte `json:",omitempty"` // if the rows have this digest, the response omits them
}

// A Prepare starts or continues a restore.
type Prepare struct {
	Version int
	ID      string // identifies the backup and what is restored from it, so that an interrupted restore can continue
	Spans   []Span // spans with rows
	Format  uint64 // of the backup's cluster
	// Database is the database to restore, and As its new name. With Table, only that table of the database is
	// restored, into the session's database with the name As. All are empty to restore the whole cluster.
	Database string `json:",omitempty"`
	Table    string `json:",omitempty"`
	As       string `json:",omitempty"`
	// Bare is backup.RestoreOptions.Bare.
	Bare bool `json:",omitempty"`

	attempt uint64 // if it is not 0, the restore continues no other: each copy has a snapshot of its own
}

// A Prepared has the state of a restore.
type Prepared struct {
	Attempt uint64 // for Write
	Plan    Plan
	Done    [][]byte // the starts of the ranges that were written before an interruption
}

// A Write requests to write the rows of a range.
type Write struct {
	ID      string
	Attempt uint64 // of Prepared
	Start   []byte // of the range
	Digest  []byte
	// Done are the starts of ranges that earlier commands have written, to record as progress. An interrupted restore
	// does not write them again. The client records many at once, because each record takes a sync of the disk.
	Done [][]byte `json:",omitempty"`
}

// Encode returns a message with a header and data.
func Encode(header any, data []byte) ([]byte, error) {
	b, err := json.Marshal(header)
	if err != nil {
		return nil, err
	}
	return append(append(binary.AppendUvarint(make([]byte, 0, len(b)+len(data)+binary.MaxVarintLen32), uint64(len(b))), b...), data...), nil
}

// Decode decodes the header of a message, and returns its data.
func Decode(message []byte, header any) ([]byte, error) {
	n, k := binary.Uvarint(message)
	if k <= 0 || uint64(len(message)-k) < n {
		return nil, fmt.Errorf("backup: message of %d bytes is cut off", len(message))
	}
	if err := json.Unmarshal(message[k:k+int(n)], header); err != nil {
		return nil, fmt.Errorf("backup: message: %w", err)
	}
	return message[k+int(n):], nil
}
