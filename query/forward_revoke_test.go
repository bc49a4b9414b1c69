package query_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// third returns the node that is neither the leaseholder nor the origin.
func (w *forwardingCluster) third() int { return w.origin%3 + 1 }

// moveLeader makes a node lead the shard of a key.
func (w *testCluster) moveLeader(t *testing.T, node int, key string) {
	to := w.Node(node)
	g := consensus.GroupID(to.Parts(meta.Span{Start: key})[0].Shard)
	require.Eventually(t, func() bool {
		status, err := to.Host().Status(g)
		for _, n := range w.Nodes() {
			_ = n.Host().Transfer(t.Context(), g, status.Replica) // only the leader can
		}
		return err == nil && to.Host().Leader(g).Node == to.ID()
	}, time.Minute, 10*time.Millisecond)
}

// bootWithCatalogApart has the third node lead the advisory locks, so that they stay available when another node fails.
func bootWithCatalogApart(t *testing.T) *forwardingCluster {
	t.Cleanup(func() { time.Sleep(10 * time.Second) }) // a stopped node's last renewal of its lease must end within virtual time
	w := bootForwarding(t)
	_, err := w.Node(w.leader).Split(w.t.Context(), catalog.Prefix)
	require.NoError(w.t, err)
	time.Sleep(time.Second) // until all nodes know
	w.moveLeader(t, w.third(), catalog.Home)
	w.moveLeader(t, w.leader, catalog.Prefix)
	run(w.t, w.far, "select from counters")
	return w
}

// A long job that needs its origin in the end fits in a timeout that two runs would exceed, and leaves no gap in a sequence.
func TestLongWorkRunsOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		sqltest.RunEach(t, w.far, "create sequence runs cache 1", "set statement_timeout = '5500ms'")
		const (
			update = "update counters set n = n + 1 where id = 1"
			draw   = "perform nextval('runs'); " + update + "; perform nextval('runs'); "
			sleep  = "perform pg_sleep(3); "
			loop   = "for i in 1..20 loop perform pg_sleep(0.14), pg_advisory_xact_lock(i) from counters where id = 2 for update; end loop; "
			catch  = "begin perform pg_sleep(3); exception when query_canceled or others then raise notice 'caught'; end; "
		)
		for i, sql := range []string{
			"do $$ begin " + draw + sleep + "truncate lines; end $$",
			"do $$ begin " + draw + loop + "execute 'create table made ()'; end $$",
			"do $$ begin " + draw + catch + "perform setval('events_id_seq', 7); end $$",
			"do $$ begin " + draw + sleep + "perform from pg_prepared_statements; end $$",
			update + " returning nextval('runs'), nextval('runs'), pg_sleep(3), repeat('x', 40000)",
		} {
			run(t, w.far, sql)
			require.EqualValues(t, i+1, w.Participants[w.origin-1].Stats().ForwardsWasted, sql)
			require.Equal(t, fmt.Sprint(i+1, "|", 2*(i+1)), sqltest.FirstColumn(t, w.far, "select n || '|' || currval('runs') from counters where id = 1"), sql)
		}
		require.Empty(t, w.notices)

		// A number does not return once another session has drawn or set a later one.
		for other, want := range map[string]string{"nextval('runs')": "3", "setval('runs', 1)": "2"} {
			run(t, w.near, "alter sequence runs restart")
			done := sqltest.Later(t, w.far, update+" returning nextval('runs'), pg_sleep(1.5) as wants_"+want)
			time.Sleep(500 * time.Millisecond)
			run(t, w.near, "select "+other)
			require.Equal(t, []string{want + "|"}, <-done)
		}
	})
}

func TestForwardedWorkKeepsItsPlaceInALockQueue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		run(t, w.far, "set default_transaction_isolation = 'read committed'")
		for _, held := range []string{"select from counters where id = 2 for update", "select pg_advisory_xact_lock(1)", "lock table lines"} {
			sqltest.RunEach(t, w.near, "begin isolation level read committed", held)
			done := sqltest.Later(t, w.far, `do $$ begin update counters set n = 1 where id = 1; update counters set n = 1 where id = 2;
				perform pg_advisory_xact_lock(1); insert into lines values (1); end $$`)
			time.Sleep(3 * time.Second)
			run(t, w.near, "commit")
			require.Empty(t, <-done)
			require.Zero(t, w.Participants[w.origin-1].Stats().ForwardsWasted, held)
		}
		require.EqualValues(t, 3, w.forwards())
	})
}

// Forwarded work has locks of all kinds, and waits, when its node fails. No run meets the locks of an earlier one, and none are left.
func TestLocksOfForwardedWorkEndWithItsTicket(t *testing.T) {
	isolate := func(w *forwardingCluster, node int) {
		for _, n := range w.Nodes() {
			if other := w.Node(node).ID(); other != n.ID() {
				w.Network().Cut(n.ID(), other)
				w.Network().Cut(other, n.ID())
			}
		}
	}
	for name, fault := range map[string]func(w *forwardingCluster){
		"killed":      func(w *forwardingCluster) { w.Crash(w.leader) },
		"cut off":     func(w *forwardingCluster) { isolate(w, w.leader) },
		"lease moves": func(w *forwardingCluster) { w.moveLeader(w.t, w.third(), catalog.Prefix+"\x7f") },
		"lease moves, killed": func(w *forwardingCluster) {
			w.moveLeader(w.t, w.third(), catalog.Prefix+"\x7f")
			w.Crash(w.leader)
		},
		"killed with the catalog": func(w *forwardingCluster) {
			w.moveLeader(w.t, w.leader, catalog.Home)
			w.Crash(w.leader)
		},
		"drained": func(w *forwardingCluster) {
			require.NoError(w.t, w.Participants[w.leader-1].DrainForwardedWork(w.t.Context()))
		},
		"origin cut off": func(w *forwardingCluster) { isolate(w, w.origin) },
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := bootWithCatalogApart(t)
				other := w.connect(w.third(), "")
				sqltest.RunEach(t, other, "select pg_advisory_lock(0)")
				run(t, w.far, "set default_transaction_isolation = 'read committed'")
				done := sqltest.Later(t, w.far, `do $$ begin
					perform from counters where id = 1 for update nowait;
					update counters set n = n + 1 where id = 1;
					if not pg_try_advisory_xact_lock(1) then raise 'the job runs already'; end if;
					perform pg_advisory_xact_lock(2), pg_advisory_xact_lock_shared(3), pg_advisory_xact_lock(10 + (random() * 1e12)::bigint);
					perform pg_advisory_xact_lock(0); end $$`)
				const claims = "select count(*) from pg_locks where locktype = 'advisory'"
				eventually(t, other, claims, "6")
				require.EqualValues(t, 1, w.forwards())
				fault(w)
				if name == "origin cut off" {
					sqltest.RunEach(t, w.near, "set lock_timeout = '10s'", "select pg_advisory_xact_lock(1)", "update counters set n = n where id = 1")
					require.Equal(t, []string{"!40003"}, <-done)
					w.Network().Heal()
					eventually(t, other, claims, "1")
					return
				}
				run(t, other, "select pg_advisory_unlock(0)")
				require.Empty(t, <-done)
				require.Equal(t, name == "lease moves", w.forwards() == 1, "the work has stayed at the leaseholder")
				require.Equal(t, "0", sqltest.FirstColumn(t, other, claims))
				sqltest.RunEach(t, other, "begin", "lock table counters nowait")
				require.Equal(t, "1", sqltest.FirstColumn(t, other, "select n from counters where id = 1 for update nowait"))
				run(t, other, "commit")
				w.Network().Heal()
			})
		})
	}
}

// The leaseholder dies after the commit, while it releases the advisory locks.
func TestLocksOfCommittedWorkEndWithItsTicket(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWithCatalogApart(t)
		done := sqltest.Later(t, w.far, "do $$ begin update counters set n = n + 1 where id = 1; perform pg_advisory_xact_lock(g) from generate_series(1, 20) g; end $$")
		for sqltest.FirstColumn(t, w.near, "select n from counters where id = 1") == "0" {
			time.Sleep(10 * time.Millisecond)
		}
		w.Crash(w.leader)
		require.Empty(t, <-done)
		require.EqualValues(t, 1, w.Participants[w.origin-1].Stats().ForwardLookups)
		require.Equal(t, "0", sqltest.FirstColumn(t, w.far, "select count(*) from pg_locks where locktype = 'advisory'"))
	})
}

func TestDrainingWaitsForForwardedWork(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		const update = "update counters set n = n + 1 where id = 1 returning n"
		done := sqltest.Later(t, w.far, update+", pg_sleep(0.6)")
		time.Sleep(200 * time.Millisecond)
		require.NoError(t, w.Participants[w.leader-1].DrainForwardedWork(t.Context()))
		require.Equal(t, "1", sqltest.FirstColumn(t, w.near, "select n from counters where id = 1"))
		require.Equal(t, []string{"1|"}, <-done)
		require.EqualValues(t, 1, w.forwards())
		w.expect("back", update, "2")
	})
}
