package query_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A block can continue with rows whose commit is not durable yet. But the client gets no result that
// depends on them before they are durable: neither rows, nor an empty result, nor rows of a cursor.
func TestResultsWaitForDurableCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var stall atomic.Pointer[chan struct{}] // syncs wait until it is closed
		syncs := []errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo}
		wait := errorfs.InjectorFunc(func(op errorfs.Op) error {
			if resumed := stall.Load(); resumed != nil && slices.Contains(syncs, op.Kind) {
				<-*resumed
			}
			return nil
		})
		w := bootOn(t, 1, 1, func(fs vfs.FS) vfs.FS { return errorfs.Wrap(fs, wait) }, func(o *txn.Options) { o.Policy = lock.Detect })
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer other.Close(t.Context())
		play(t, s, []step{{"create table hot (id int primary key, n int)", nil}, {"insert into hot values (1, 0), (2, 0)", nil}})
		add := "update hot set n = n + 1 where id = 1"
		for _, sql := range []string{
			"select n from hot where id = 2", "select n from hot where id = 2 and n < 0", "update hot set n = 0 where id = 2 and n < 0", "declare c cursor for select n from hot where id = 2",
		} {
			play(t, s, []step{{"begin", nil}, {add, nil}})
			play(t, other, []step{{"begin", nil}})
			added := sqltest.Later(t, other, add)
			sqltest.RequireWaits(t, added)
			resumed := make(chan struct{})
			stall.Store(&resumed)
			committed := sqltest.Later(t, s, "commit")
			assert.Empty(t, <-added)
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			_, err := other.Run(ctx, sql)
			cancel()
			close(resumed)
			require.Empty(t, <-committed)
			require.ErrorIs(t, err, context.DeadlineExceeded, sql)
			play(t, other, []step{{"rollback", nil}})
		}
	})
}
