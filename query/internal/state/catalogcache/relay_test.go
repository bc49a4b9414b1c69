package catalogcache_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/txn"
)

// A database that the node opens after a change was announced has no lease to give up. It must not get one from an earlier observation.
func TestObservationBeforeAnAnnouncementBeginsNoLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, nodes := testnodes.StartRunners(t, 2, nil)
		n := nodes[1]
		n.CreateTable(t, "create table t (k int primary key)")
		cache := catalogcache.New(n.Runner)
		time.Sleep(time.Second)
		open := func() *catalogcache.Database {
			d := cache.NewDatabase("", catalog.First)
			n.Commit(t, func(tx *txn.Tx) error {
				_, err := d.SchemaFor(t.Context(), tx)
				return err
			})
			return d
		}
		before, after := open(), open()
		require.True(t, before.RenewByRelay(t.Context()))
		tx, err := n.Client.Begin(t.Context(), txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		cache.NoteAnnouncement(tx.At())
		tx.Rollback(t.Context())
		require.False(t, after.RenewByRelay(t.Context()))
		time.Sleep(time.Second)
		require.True(t, after.RenewByRelay(t.Context()))
	})
}
