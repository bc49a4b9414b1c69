package backup_test

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
)

// writesElsewhere sends blocks to another node than the other commands, as a client does whose first
// node was unreachable for a moment.
type writesElsewhere struct {
	first, second *query.Engine

	mu   sync.Mutex
	last []byte // the last message with a block; guarded by mu
}

func (n *writesElsewhere) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	if command != "write" {
		return n.first.Backup(ctx, command, message)
	}
	n.mu.Lock()
	n.last = message
	n.mu.Unlock()
	return n.second.Backup(ctx, command, message)
}

// A backup can be restored a second time under the same name after the first restored table was
// dropped. Late commands of the first restore have no effect.
func TestRestoreTwice(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 0)
		ask(t, e[0], "create table t (id int primary key)", "insert into t select g from generate_series(1, 500) g")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		o := backup.RestoreOptions{Table: "t", As: "u"}
		for range 2 {
			n := &writesElsewhere{first: e[1], second: e[2]}
			_, err = backup.Restore(t.Context(), n, open(t, dir), o)
			require.NoError(t, err)
			require.Equal(t, "500", ask(t, e[0], "select count(*) from u"))

			ask(t, e[0], "delete from u")
			_, err = e[2].Backup(t.Context(), "write", n.last)
			require.ErrorContains(t, err, "is not running")
			require.Equal(t, "0", ask(t, e[0], "select count(*) from u"))
			ask(t, e[0], "drop table u")
		}
	})
}
