package advisory

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// listTimeout bounds the read of pg_locks.
const listTimeout = 5 * time.Second

// A StoredLock is an advisory lock with the numbers in its key.
type StoredLock struct {
	Numbers string
	Lock
}

// List returns the advisory locks of a database, on all nodes. It skips records that it cannot decode.
func (a *Manager) List(ctx context.Context, database string) (list []StoredLock, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	prefix := catalog.AdvisoryLocks(database)
	var rows []txn.Row
	err = a.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		rows, err = tx.Scan(ctx, prefix, prefix+"\xff", 0)
		return err
	})
	for _, r := range rows {
		if l := (StoredLock{Numbers: strings.TrimPrefix(r.Key, prefix)}); json.Unmarshal(r.Value, &l.Lock) == nil {
			list = append(list, l)
		}
	}
	return list, err
}
