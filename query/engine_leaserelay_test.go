package query_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A leasingCluster has nodes that keep their leases of the catalog, with a session on each.
type leasingCluster struct {
	*testCluster

	sessions []*query.Session
}

func bootLeasing(t *testing.T, nodes int, format uint64) *leasingCluster {
	t.Helper()
	t.Cleanup(func() { time.Sleep(10 * time.Second) }) // a stopped node's last renewal must end within virtual time
	w := &leasingCluster{testCluster: bootWith(t, nodes, 1, func(o *cluster.Options) { o.Format = format })}
	ctx, cancel := context.WithCancel(t.Context())
	var keepers sync.WaitGroup
	t.Cleanup(keepers.Wait)
	t.Cleanup(cancel)
	play(t, w.Engines[0].Session(), []step{{"create table t (k int primary key, v0 int)", nil}, {"insert into t values (1, 1)", nil}})
	for _, e := range w.Engines {
		keepers.Go(func() { e.KeepLeases(ctx) })
		s := e.Session()
		// A lease covers a strict transaction only at its start.
		play(t, s, []step{{"set default_transaction_isolation = 'repeatable read'", nil}, {"select * from t", nil}})
		w.sessions = append(w.sessions, s)
	}
	time.Sleep(2 * time.Second)
	return w
}

// servedDuring returns how many calls for some services each node has served while fn ran.
func (w *leasingCluster) servedDuring(fn func(), services ...string) []int {
	calls := make([]int, len(w.Engines))
	count := func(sign int) {
		for i, n := range w.Nodes() {
			served := n.ServedCalls()
			for _, service := range services {
				calls[i] += sign * int(served[service])
			}
		}
	}
	count(-1)
	fn()
	count(1)
	return calls
}

// The renewals cost the busiest node of a large cluster no more than that of a cluster of four, which is one call for each other node. They also keep the leases alive.
func TestLeasesDoNotBurdenTheCatalog(t *testing.T) {
	t.Parallel()
	busiest := func(nodes int) (calls int) {
		synctest.Test(t, func(t *testing.T) {
			w := bootLeasing(t, nodes, meta.Format)
			calls = slices.Max(w.servedDuring(func() { time.Sleep(2 * time.Second) }, "txn.get", "txn.scan", "txn.call"))
			for i, s := range w.sessions {
				began := time.Now()
				run(t, s, "explain select * from t")
				require.Equal(t, began, time.Now(), "node %d has waited for a message", i+1)
			}
		})
		return calls
	}
	small := busiest(4)
	require.LessOrEqual(t, busiest(16), small)
}

// Statements that find the lease expired read the catalog once between them.
func TestStatementsShareRenewal(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := &leasingCluster{testCluster: bootWith(t, 3, 1, func(*cluster.Options) {})}
		play(t, w.Engines[0].Session(), []step{{"create table t (k int primary key)", nil}})
		leader, _ := w.Nodes()[0].LeaderOf(catalog.Home)
		for range 10 {
			s := w.Engines[int(leader)%3].Session()
			play(t, s, []step{{"set default_transaction_isolation = 'repeatable read'", nil}, {"select * from t", nil}})
			w.sessions = append(w.sessions, s)
		}
		time.Sleep(700 * time.Millisecond) // beyond the lease
		scans := w.servedDuring(func() {
			var statements sync.WaitGroup
			for _, s := range w.sessions {
				statements.Go(func() {
					_, err := s.Run(t.Context(), "select * from t where k = 1")
					assert.NoError(t, err)
				})
				time.Sleep(time.Microsecond) // so that each begins while the renewal of the first is under way
			}
			statements.Wait()
		}, "txn.scan")
		require.Equal(t, 1, slices.Max(scans))
	})
}

// The children of a failed node ask its parent, and do not read the catalog.
func TestRelaySkipsFailedNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 12, meta.Format)
		w.Crash(7)
		time.Sleep(10 * time.Second) // of virtual time, until the tree has adapted
		require.Zero(t, slices.Max(w.servedDuring(func() { time.Sleep(2 * time.Second) }, "txn.get", "txn.scan")))
	})
}

// A failover of the catalog fails the requests of all nodes at once. They return to the tree as soon as it has a leaseholder again.
func TestRelayResumesAfterFailover(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 12, meta.Format)
		leader, _ := w.Nodes()[0].LeaderOf(catalog.Home)
		crashed := time.Now()
		w.Crash(int(leader))
		run(t, w.sessions[int(leader)%len(w.sessions)], "create table after_failover (k int primary key)")
		time.Sleep(time.Since(crashed) + 500*time.Millisecond) // of virtual time: a node pauses for as long as its requests have failed
		require.Zero(t, slices.Max(w.servedDuring(func() { time.Sleep(time.Second) }, "txn.scan")))
	})
}

// A relayed lease hides no change of the catalog, wherever in its renewals the change falls, and also after an inner node of the tree has failed.
func TestRelayedLeasesSeeChanges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 7, meta.Format)
		play(t, w.sessions[0], []step{{"create role reader", nil}})
		for round := 1; round <= 12; round++ {
			if round == 9 {
				w.Crash(len(w.sessions))
				w.sessions = w.sessions[:len(w.sessions)-1]
			}
			time.Sleep(100*time.Millisecond + time.Duration(round)*7*time.Millisecond)
			author := w.sessions[round%len(w.sessions)]
			run(t, author, fmt.Sprintf("alter table t rename v%d to v%d", round-1, round))
			for _, s := range w.sessions {
				play(t, s, []step{{fmt.Sprintf("select v%d from t", round-1), []string{"!" + string(sqlstate.UndefinedColumn)}}})
			}
			time.Sleep(100 * time.Millisecond)
			run(t, author, fmt.Sprintf("alter role reader connection limit %d", round))
			for _, s := range w.sessions {
				play(t, s, []step{{"select rolconnlimit from pg_roles where rolname = 'reader'", []string{fmt.Sprint(round)}}})
			}
		}
	})
}

func (w *leasingCluster) metaLeader() consensus.NodeID {
	return w.Node(1).Host().Leader(consensus.GroupID(meta.MetaShard)).Node
}

// leadApartFromMetaGroup makes a node that does not lead the meta group lead the first shard from a key on, and returns that node.
func (w *leasingCluster) leadApartFromMetaGroup(t *testing.T, key string) *cluster.Node {
	t.Helper()
	view, _ := w.Node(1).View()
	shard := view.In(meta.Span{Start: key})[0]
	node := 1 + slices.IndexFunc(w.Nodes(), func(n *cluster.Node) bool {
		_, hasReplica := shard.On(n.ID())
		return hasReplica && n.ID() != w.metaLeader()
	})
	w.moveLeader(t, node, shard.Span.Start)
	return w.Node(node)
}

// A removed node gets no announcements, but it runs until it hears of its removal. Its lease must not outlast a schema change.
func TestRemovedNodeCannotWriteWithOldSchema(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 9, meta.Format)
		first, leaving, stale := w.Node(1), w.Node(9), w.sessions[8]
		require.NoError(t, first.Decommission(t.Context(), leaving.ID()))
		time.Sleep(10 * time.Second) // of virtual time, until its replicas have moved and the leases are long

		// It still hears from the table's leaseholder, but not from the leader of the meta group, which would tell it.
		leaseholder := w.leadApartFromMetaGroup(t, catalog.Prefix)
		run(t, stale, "insert into t values (2, 2)")
		for _, n := range w.Nodes() {
			if n != leaving && n != leaseholder {
				w.Network().Cut(n.ID(), leaving.ID())
			}
		}
		require.NoError(t, first.Remove(t.Context(), leaving.ID()))
		_, err := first.Await(t.Context(), func(s *meta.State) bool { return s.Removed(leaving.ID()) })
		require.NoError(t, err)
		run(t, w.sessions[0], "alter table t add check (v0 > 0)")

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, sql := range []string{"begin", "insert into t values (3, -3)", "commit"} { // a single request would be forwarded
			if _, err = stale.Run(ctx, sql); err != nil {
				break
			}
		}
		play(t, w.sessions[0], []step{{"select v0 from t order by k", []string{"1", "2"}}})
		require.Error(t, err)

		w.Network().Heal()
		time.Sleep(40 * time.Second) // of virtual time, until a change need not wait for the removed node
		began := time.Now()
		run(t, w.sessions[0], "alter table t rename v0 to v1")
		require.Less(t, time.Since(began), time.Second)
	})
}

// A removed node also keeps the roles and its blocks of sequences for a while.
func TestChangesOutwaitTheCachesOfARemovedNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 4, meta.Format)
		first, leaving, s := w.Node(1), w.Node(4), w.sessions[0]
		run(t, s, "create sequence numbers cache 10")
		run(t, s, "create role reader")
		require.NoError(t, first.Decommission(t.Context(), leaving.ID()))
		time.Sleep(10 * time.Second) // of virtual time, until its replicas have moved
		require.NoError(t, first.Remove(t.Context(), leaving.ID()))
		_, err := first.Await(t.Context(), func(s *meta.State) bool { return s.Removed(leaving.ID()) })
		require.NoError(t, err)
		for _, isRecent := range []bool{true, false} {
			for _, sql := range []string{"alter role reader nologin", "select setval('numbers', 100)"} {
				began := time.Now()
				run(t, s, sql)
				require.Equal(t, isRecent, time.Since(began) >= 2*time.Second, sql)
			}
			time.Sleep(40 * time.Second) // of virtual time, until the removal is old
		}
	})
}

// A node that cannot confirm its view for long may have been removed, and then no schema change waits for its lease.
func TestNoLeaseWithOldView(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootLeasing(t, 4, meta.Format)
		n, s := w.Node(4), w.sessions[3]
		require.NoError(t, n.Decommission(t.Context(), n.ID()))
		time.Sleep(5 * time.Second) // of virtual time, until its replicas have moved
		w.leadApartFromMetaGroup(t, catalog.Home)
		isLeasedAfter := func(pause time.Duration) bool {
			time.Sleep(pause)
			run(t, s, "explain select * from t") // renews the lease
			began := time.Now()
			run(t, s, "explain select * from t")
			return time.Since(began) == 0 // a message takes virtual time
		}
		w.Network().Cut(w.metaLeader(), n.ID())
		require.True(t, isLeasedAfter(25*time.Second))
		require.False(t, isLeasedAfter(10*time.Second))
		w.Network().Heal()
		require.True(t, isLeasedAfter(5*time.Second))
	})
}
