package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A node that sends heartbeats and receives nothing stays live, but cannot renew its lease. It loses its advisory locks when
// the lease expires, and not before.
func TestLiveNodeLosesAdvisoryLocksWithItsLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		w.Engines[2].KeepAdvisoryLocks(time.Second)
		sessions := w.Sessions(t)
		s, holder := sessions[0], sessions[2]
		play(t, holder, []step{{"create table t (id int)", nil}, {"select pg_advisory_lock(1)", nil}})
		for range 2 {
			play(t, s, []step{{"select pg_try_advisory_lock(1)", []string{"f"}}})
			time.Sleep(1500 * time.Millisecond)
		}
		w.Engines[2].Advisory().FreezeLease()
		time.Sleep(1500 * time.Millisecond)
		view, _ := w.Node(1).View()
		node, _ := view.Node(w.Node(3).ID())
		require.Equal(t, meta.Live, node.Condition)
		play(t, s, []step{{"select pg_try_advisory_lock(1)", []string{"t"}}})
		play(t, holder, []step{{"insert into t values (1)", []string{"!40001"}}})
	})
}

// A change of a lock reads the leases of the nodes that have claims. Their renewals do not abort it.
func TestRenewalDoesNotAbortChangeOfAdvisoryLock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		e, other := w.Engines[0], w.Engines[2]
		play(t, w.Sessions(t)[2], []step{{"select pg_advisory_lock(1)", nil}})
		renew := func() error { return other.RenewAdvisoryLeaseAmongOthers(t.Context()) }
		for range 2 { // the first change makes the claim
			time.Sleep(time.Second) // new leases of shards push commits ahead for a while, whatever is read
			tries, err := e.Advisory().ClaimFor(t.Context(), other.Advisory(), renew)
			require.NoError(t, err)
			require.Equal(t, 1, tries)
		}
	})
}

// A node stops renewing its lease when its last session with advisory locks ends. Its index builds continue.
func TestExpiredAdvisoryLeaseKeepsIndexBuild(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		s := w.Sessions(t)[0]
		play(t, s, []step{{"create table t (a int)", nil}, {"create table u (a int)", nil}})
		for i, table := range []string{"t", "u"} { // at least one of the two nodes does not maintain the catalog
			e := w.Engines[i]
			e.KeepAdvisoryLocks(time.Second)
			holder := e.Session()
			play(t, holder, []step{{"select pg_advisory_xact_lock(1)", nil}})
			holder.Close(t.Context())
			require.NoError(t, e.BeginIndex(t.Context(), table, w.Node(i+1).Epoch()))
		}
		time.Sleep(1500 * time.Millisecond)
		for _, e := range w.Engines[:2] {
			left, err := e.Advisory().LeaseLeft(t.Context())
			require.NoError(t, err)
			require.Negative(t, left)
		}
		for _, e := range w.Engines {
			require.NoError(t, e.Maintain(t.Context(), 1<<30))
		}
		// The unfinished indexes are unique.
		play(t, s, []step{{"insert into t values (1), (1)", []string{"!23505"}}, {"insert into u values (1), (1)", []string{"!23505"}}})
	})
}

// A single node that has written a lease continues to renew it. Nodes that join later would take its locks otherwise.
func TestSingleNodeRenewsItsAdvisoryLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 1)
		e, s := w.Engines[0], w.Sessions(t)[0]
		e.KeepAdvisoryLocks(time.Second)
		play(t, s, []step{{"select pg_advisory_lock(1)", nil}})
		require.NoError(t, e.RenewAdvisoryLeaseAmongOthers(t.Context()))
		time.Sleep(2 * time.Second)
		left, err := e.Advisory().LeaseLeft(t.Context())
		require.NoError(t, err)
		require.Positive(t, left)
	})
}

// A waiter whose node has lost its lease takes up its claim in the next term. A change that began before must not remove it then.
func TestNewTermAbortsRemovalOfItsClaims(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		e, other := w.Engines[0], w.Engines[2]
		other.KeepAdvisoryLocks(time.Second)
		play(t, w.Sessions(t)[2], []step{{"select pg_advisory_lock(1)", nil}})
		_, err := e.Advisory().ClaimFor(t.Context(), other.Advisory(), func() error { return nil })
		require.NoError(t, err)
		other.Advisory().FreezeLease()
		time.Sleep(3 * time.Second) // until the lease has expired by all clocks
		tries, err := e.Advisory().ClaimFor(t.Context(), other.Advisory(), func() error { return other.RenewAdvisoryLeaseAmongOthers(t.Context()) })
		require.NoError(t, err)
		require.Greater(t, tries, 1)
	})
}
