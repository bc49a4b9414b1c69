package query_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// bootTight starts nodes whose admission budget is 8 times changeBytes, and at least 2 MiB. Table t has the rows 0 to 9, and u is empty.
func bootTight(t *testing.T, nodes int, changeBytes int64) (engines []*query.Engine) {
	w := bootWaiting(t, nodes, 1)
	for i := range nodes {
		e, err := query.New(w.Node(i+1), w.Clients[i], query.Options{MemoryBytes: 1 << 20, ReadCommitted: true, TempDir: t.TempDir()})
		require.NoError(t, err)
		e.KeepChanged(changeBytes)
		engines = append(engines, e)
	}
	sqltest.RunEach(t, streamingSession(t, engines[0]), "create table t (id int primary key, n int)", "create index on t (n)", "create table u (id int, s text)",
		"insert into t select g, g from generate_series(0, 9) g", "create table keys (id int primary key)")
	return engines
}

// wideRows are just too large to run without a grant.
const wideRows = "select g, repeat('x', 9000) s from generate_series(1, 30) g"

func waitingAt(e *query.Engine) int {
	time.Sleep(700 * time.Millisecond) // virtual time, for all statements to reach a lock or the queue
	waiting, _, _ := e.Admission()
	return waiting
}

// requireAllEnd requires that background statements succeed, and return their reservations.
func requireAllEnd(t *testing.T, e *query.Engine, all []<-chan []string) {
	t.Helper()
	for _, done := range all {
		require.NotContains(t, strings.Join(<-done, ""), "!")
	}
	reserved, _ := e.GrantedBytes()
	require.Zero(t, reserved)
}

// keepMemory returns two sessions whose transactions together keep about that many KiB.
func keepMemory(t *testing.T, e *query.Engine, kib int) []*query.Session {
	list := []*query.Session{streamingSession(t, e), streamingSession(t, e)}
	for i, part := range []int{1000, kib - 1000} {
		sqltest.RunEach(t, list[i], "begin", fmt.Sprintf("insert into u select 0, repeat('x', 10000) from generate_series(1, %d)", part/10))
	}
	return list
}

// Twenty statements reserve more than the budget, use little of it, and wait. They keep neither each other nor anybody else from running.
func TestWaitingStatementsReturnTheirReservations(t *testing.T) {
	const lockRow, inFunction = "update t set n = 0 where id = 0", "do $$ begin insert into u " + wideRows + "; %s; end $$"
	for name, c := range map[string]struct{ hold, wait string }{
		"row after a change":   {lockRow, fmt.Sprintf(inFunction, lockRow)},
		"table after a change": {"lock table t", fmt.Sprintf(inFunction, lockRow)},
		"sleep after a change": {"select", fmt.Sprintf(inFunction, "perform pg_sleep(100)")},
		"row in WITH":          {lockRow, "with big as (insert into u " + wideRows + " returning id) " + lockRow + " and exists (select from big)"},
		"row of the change":    {"update wide set s = '' where g = 30", "update wide set s = s || 'y'"},
		"row of an upsert":     {"update wide set s = '' where g = 30", "insert into wide " + wideRows + " on conflict (g) do update set s = excluded.s"},
		"row of a query":       {"update wide set s = '' where g = 30", "select * from wide for update"},
		"advisory in a query":  {"select pg_advisory_xact_lock(1)", "select s, pg_advisory_xact_lock_shared(g / 30) from wide"},
		"sleep in a query":     {"select", "select s, pg_sleep(g / 30 * 100) from wide"},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			e := bootTight(t, 1, 4<<20)[0]
			holder := streamingSession(t, e)
			sqltest.RunEach(t, holder, "create table wide (g int primary key, s text)", "insert into wide "+wideRows, "begin", c.hold)
			var all []<-chan []string
			for range 20 {
				all = append(all, sqltest.Later(t, streamingSession(t, e), c.wait))
			}
			require.Zero(t, waitingAt(e))
			all = append(all, sqltest.Later(t, streamingSession(t, e), wideRows+" order by 2, 1"))
			require.Zero(t, waitingAt(e))
			sqltest.RunEach(t, holder, "insert into u "+wideRows, "commit")
			requireAllEnd(t, e, all)
		})
	}
}

func TestStalledCopiesReturnTheirReservations(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, resume := bootTight(t, 1, 4<<20)[0], make(chan struct{})
		run(t, streamingSession(t, e), "insert into u values (0, '')")
		row := []value.Value{value.NewInt(value.Int4, 1), value.NewText(strings.Repeat("x", 110_000))}
		var copies sync.WaitGroup
		for range 10 {
			s := streamingSession(t, e)
			copies.Go(func() {
				assert.NoError(t, s.RunAll(t.Context(), "copy u from stdin", func(r *query.Result) error {
					for range 10 {
						assert.NoError(t, r.Copy.Add(t.Context(), row))
					}
					<-resume
					_, err := r.Copy.Done(t.Context())
					return errors.Join(err, r.Copy.Close())
				}))
			})
		}
		assert.Zero(t, waitingAt(e))
		close(resume)
		copies.Wait()
		reserved, kept := e.GrantedBytes()
		require.Zero(t, reserved+kept)
	})
}

// At each of two nodes a holder waits for the memory of a session that waits for the holder at the other node.
func TestCycleThroughMemoryAndLocksEnds(t *testing.T) {
	for name, lock := range map[string]string{
		"row": "update t set n = 0 where id = %d", "advisory": "select pg_advisory_xact_lock(%d)", "table": "lock table t%d",
	} {
		for kib, want := range map[int]string{1800: "", 2300: "!53200"} {
			virtualtime.Run(t, fmt.Sprint(name, kib), func(t *testing.T) {
				engines := bootTight(t, 3, 256<<10)
				var holders []*query.Session
				var blocked, starved []<-chan []string
				for i, e := range engines[:2] {
					holders = append(holders, streamingSession(t, e))
					sqltest.RunEach(t, holders[i], fmt.Sprintf("create table t%d ()", i), "begin", fmt.Sprintf(lock, i))
				}
				var keepers []*query.Session
				for i, e := range engines[:2] {
					keepers = append(keepers, keepMemory(t, e, kib)[1])
					starved = append(starved, sqltest.Later(t, holders[i], "insert into u "+wideRows))
					require.Equal(t, 1, waitingAt(e), "no session waits for it yet")
				}
				for i, s := range keepers {
					blocked = append(blocked, sqltest.Later(t, s, fmt.Sprintf(lock, 1-i)))
				}
				for i, e := range engines[:2] {
					require.Zero(t, waitingAt(e))
					require.Equal(t, want, strings.Join(<-starved[i], ""))
					run(t, holders[i], "commit")
				}
				requireAllEnd(t, engines[0], blocked)
			})
		}
	}
}

// While open transactions keep the budget, whatever would add much waits, and small statements run, whatever their plans.
func TestOnlySmallStatementsPassKeptMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootTight(t, 1, 256<<10)[0]
		other := streamingSession(t, e)
		sqltest.RunEach(t, other, "create table wide as "+wideRows, "set admission_timeout = '1s'")
		holders := keepMemory(t, e, 1950)
		var all []<-chan []string
		for range 17 {
			all = append(all, sqltest.Later(t, streamingSession(t, e), "insert into u "+wideRows))
		}
		require.Equal(t, 17, waitingAt(e))
		sqltest.RunEach(t, other, "update t set n = 20 where id in (2, 3)", "update t set n = 21 where n = 1", "delete from t where id between 4 and 5",
			"insert into u select n, '' from t where id > 7", "insert into t select generate_series(10, 14) on conflict do nothing", "select count(*) from u")
		for _, c := range []struct{ begin, sql string }{
			{"select", wideRows},
			{"select", "insert into keys select generate_series(1, 200)"},
			{"declare c cursor for select * from wide", "fetch all from c"},
			{"select", "do $$ begin for i in 1..200 loop insert into keys values (-i); end loop; end $$"},
			{"set transaction isolation level serializable", "do $$ begin for i in 1..900 loop perform from t where id = 2 * i; end loop; end $$"},
		} {
			sqltest.RunEach(t, other, "begin", c.begin)
			require.Equal(t, []string{"!53200"}, <-sqltest.Later(t, other, c.sql), c.sql)
			run(t, other, "rollback")
		}
		run(t, holders[0], "rollback")
		requireAllEnd(t, e, all)
		require.Equal(t, "512 0", sqltest.FirstColumn(t, other, "select count(*) || ' ' || (select count(*) from keys) from u"))
	})
}

// New transactions stop first, so that the open ones have room to finish.
func TestNewTransactionsWaitBeforeOpenOnes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootTight(t, 1, 256<<10)[0]
		fresh, open := streamingSession(t, e), streamingSession(t, e)
		sqltest.RunEach(t, open, "begin", "select from t where id = 0 for update")
		holders := keepMemory(t, e, 1300)
		run(t, fresh, "begin")
		done := sqltest.Later(t, fresh, "insert into keys select generate_series(1, 600)")
		require.Equal(t, 1, waitingAt(e))
		sqltest.RunEach(t, open, "insert into u "+wideRows, "commit")
		run(t, holders[0], "rollback")
		require.Empty(t, <-done)
	})
}

// Queries that have begun together must not each count on the free memory for their results.
func TestSlowReadersKeepLittle(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootTight(t, 1, 4<<20)[0]
		var all []<-chan []string
		for i := range 10 {
			all = append(all, sqltest.Later(t, streamingSession(t, e), fmt.Sprintf("select repeat('x', 30000), (select pg_sleep(%d)) from generate_series(1, 30)", 1+i)))
		}
		requireAllEnd(t, e, all)
		require.Less(t, e.Memory().Used(), int64(2<<20))
	})
}

// A leaseholder bounds the locks of all coordinators together.
func TestLeaseholderBoundsLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1, func(o *txn.Options) { o.MaxLocks = 1000 })
		large, other := streamingSession(t, w.Engines[0]), streamingSession(t, w.Engines[1])
		const begin = "begin isolation level read committed"
		sqltest.RunEach(t, large, "create table t (id int primary key)", "insert into t select generate_series(1, 2000)", begin, "select from t where id <= 1500 for update")
		list := []string{
			"select from t where id > 1500 for update", "insert into t select generate_series(3001, 3500)",
			"do $$ begin for i in 1501..2000 loop delete from t where id = i; end loop; end $$",
		}
		for _, sql := range list {
			play(t, other, []step{{begin, nil}, {"delete from t where id = 2000", nil}, {sql, []string{"!53200"}}, {"rollback", nil}})
		}
		run(t, large, "commit")
		time.Sleep(time.Second) // virtual time, for the release of its locks
		sqltest.RunEach(t, other, append([]string{begin}, list...)...)
	})
}

// A statement that has more rows than it may lock obeys lock_timeout at each of them.
func TestLockTimeoutBeyondLockedRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootTight(t, 1, 16<<10)[0]
		holder, s := e.Session(), e.Session()
		play(t, holder, []step{
			{"delete from t", nil}, {"insert into t select g, 0 from generate_series(1, 3000) g", nil},
			{"begin", nil}, {"update t set n = 1 where id = 3000", nil},
		})
		play(t, s, []step{
			{"set lock_timeout = '1s'", nil}, {"set statement_timeout = '1min'", nil},
			{"update t set n = 2 from generate_series(1, 3000) g where id = g", []string{"!55P03"}},
			{"delete from t", []string{"!55P03"}},
			{"insert into t select g, 2 from generate_series(1, 3000) g on conflict (id) do update set n = 2", []string{"!55P03"}},
		})
		play(t, holder, []step{{"commit", nil}})
		play(t, s, []step{{"update t set n = n + 1", nil}, {"select sum(n) from t", []string{"3001"}}})
	})
}
