package catalogcache_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// startLeasingNodes returns two nodes that give up their leases on request, and have a table t.
func startLeasingNodes(t *testing.T) []testnodes.Node {
	_, nodes := testnodes.StartRunners(t, 2, nil)
	for _, n := range nodes {
		n.Client.OnAnnounce(func(_ string, at hlc.Timestamp) hlc.Timestamp { return n.Database.GiveUpLease(at) })
	}
	nodes[0].CreateTable(t, "create table t (k int primary key)")
	return nodes
}

// read begins a transaction, and reads the schema in it.
func read(t *testing.T, n testnodes.Node) (*txn.Tx, *catalog.Schema) {
	t.Helper()
	tx, err := n.Client.Begin(t.Context(), txn.TxOptions{ReadOnly: true})
	require.NoError(t, err)
	t.Cleanup(func() { tx.Rollback(t.Context()) })
	schema, err := n.Database.SchemaFor(t.Context(), tx)
	require.NoError(t, err)
	return tx, schema
}

// leaseAfterRenewal renews the node's lease with the schema that tx has read, and returns the schema that the lease gives tx.
func leaseAfterRenewal(t *testing.T, n testnodes.Node, tx *txn.Tx, schema *catalog.Schema) *catalog.Schema {
	t.Helper()
	require.NoError(t, n.Database.RenewLease(t.Context(), tx, schema))
	leased := n.Database.LeasedSchema(tx)
	return leased
}

func TestChangeEndsLeaseOfOtherNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes := startLeasingNodes(t)
		tx, old := read(t, nodes[1])
		require.Same(t, old, leaseAfterRenewal(t, nodes[1], tx, old))
		require.NoError(t, nodes[0].Database.Alter(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) error {
			_, err := schema.Drop(tx, schema.Table("t"))
			return err
		}))
		leased := nodes[1].Database.LeasedSchema(tx)
		require.Nil(t, leased)

		tx, current := read(t, nodes[1])
		require.Empty(t, current.Tables)
		require.Same(t, current, leaseAfterRenewal(t, nodes[1], tx, current))
	})
}

func TestSchemaFromBeforeAnnouncementGetsNoLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		n := startLeasingNodes(t)[0]
		tx, schema := read(t, n)
		require.Same(t, schema, leaseAfterRenewal(t, n, tx, schema))
		require.GreaterOrEqual(t, n.Database.GiveUpLease(tx.At()), tx.Horizon(), "a change must commit above the reads under the lease")
		require.Nil(t, leaseAfterRenewal(t, n, tx, schema))
	})
}

func TestFailedChangeReopensCatalog(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, failure := startLeasingNodes(t), errors.New("the change fails")
		err := catalogcache.New(nodes[0].Runner).WithClosedCatalog(t.Context(), catalog.First, catalog.First.Subject(), func(*catalog.LeaseBarrier) error {
			tx, schema := read(t, nodes[1])
			require.Nil(t, leaseAfterRenewal(t, nodes[1], tx, schema), "no lease begins while the catalog is closed")
			return failure
		})
		require.ErrorIs(t, err, failure)
		tx, schema := read(t, nodes[1])
		require.Same(t, schema, leaseAfterRenewal(t, nodes[1], tx, schema))
	})
}

// In a large cluster a lease is long. A change that cannot revoke it waits for its end, also on a node that has never had such a lease.
func TestChangeOutwaitsLongLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		local, nodes := testnodes.StartRunners(t, 9, nil)
		nodes[0].CreateTable(t, "create table t (k int primary key)")
		holder := nodes[1] // it ignores announcements
		isLeased := func() bool {
			tx, err := holder.Client.Begin(t.Context(), txn.TxOptions{Level: txn.Snapshot, Set: true, ReadOnly: true})
			require.NoError(t, err)
			defer tx.Rollback(t.Context())
			return holder.Database.LeasedSchema(tx) != nil
		}
		tx, _ := read(t, holder)
		tx.Rollback(t.Context())
		for range 5 {
			time.Sleep(time.Second)
			holder.Database.RenewByRelay(t.Context())
		}
		time.Sleep(time.Second)
		require.True(t, isLeased(), "the lease is short")

		local.Crash(9)
		err := catalogcache.New(nodes[0].Runner).WithClosedCatalog(t.Context(), catalog.First, catalog.First.Subject(), func(*catalog.LeaseBarrier) error {
			require.False(t, isLeased())
			return nil
		})
		require.NoError(t, err)
	})
}

// A strict transaction reads the schema just before a change commits, and looks for barriers just after.
func TestNoLeaseAfterReadTimestampPassesChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, ctx := startLeasingNodes(t), t.Context()
		var to *catalog.Table
		require.NoError(t, nodes[0].Database.Change(ctx, func(tx *txn.Tx, s *catalog.Schema) (err error) {
			to, err = s.BeginLoad(tx, s.Table("t"), time.Now().Add(time.Hour))
			return err
		}))
		time.Sleep(5 * time.Second) // until all nodes see the load, and earlier leases have ended
		closed, hasRead, done := make(chan struct{}), make(chan struct{}), make(chan error)
		go func() {
			calls := 0
			done <- nodes[0].Database.Alter(ctx, func(tx *txn.Tx, s *catalog.Schema) error {
				if calls++; calls == 2 { // after the dry run
					close(closed)
					<-hasRead
				}
				_, err := s.EndLoad(tx, s.Table("t"), to)
				return err
			})
		}()
		<-closed
		reader, old := read(t, nodes[1])
		close(hasRead)
		time.Sleep(10 * time.Millisecond) // the change commits, within the uncertainty interval of the reader
		at := reader.At()
		require.NoError(t, reader.ReadUnvalidated(func() error { return nodes[1].Database.RenewLease(ctx, reader, old) }))
		require.Greater(t, reader.At(), at)
		later, _ := read(t, nodes[1])
		require.Nil(t, nodes[1].Database.LeasedSchema(later))
		require.NoError(t, <-done)
	})
}
