package query_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const touchCounter = "update counters set n = n + 1 where id = 1"

// send runs a query string at the origin, and returns the rows of its last statement, or the SQLSTATE.
func (w *forwardingCluster) send(sql string) (last string) {
	err := w.far.RunAll(w.t.Context(), sql, func(r *query.Result) error {
		last = strings.Join(rows(r), "; ")
		return nil
	})
	if err != nil {
		return "!" + string(sqlstate.Of(err))
	}
	return last
}

// forwards returns how much work the origin has forwarded, and has not got back.
func (w *forwardingCluster) forwards() uint64 {
	stats := w.Participants[w.origin-1].Stats()
	return stats.Forwards - stats.ForwardsWasted
}

// Work that waits gets the number that follows all that has happened meanwhile.
func TestForwardedWorkDrawsAfterItsWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		holder, tables := w.connect(w.origin, ""), 0
		run(t, w.far, "set default_transaction_isolation = 'read committed'")
		const insert, draw = "insert into @ default values returning id", "select nextval('@_id_seq')"
		for _, c := range []struct{ work, lock, meanwhile string }{
			{touchCounter + "; " + insert, touchCounter, draw},
			{touchCounter + "; " + insert, "select from counters where id = 1 for update", draw},
			{touchCounter + "; " + insert, touchCounter, "select setval('@_id_seq', 1000)"},
			{touchCounter + "; " + insert, "lock table @", "select setval('@_id_seq', 1000)"},
			{touchCounter + "; " + insert, "lock table @", draw},
			{"select pg_advisory_xact_lock(1); " + insert, "select pg_advisory_xact_lock(1)", draw},
			{insert + "; " + touchCounter + "; " + insert, touchCounter, draw},
			{"update counters set n = 0 where id in (1, 2) and random() < 0; select pg_sleep(0.5); " + insert, "select", draw},
		} {
			for _, cache := range []string{"", "(cache 100)"} {
				tables++
				name := strings.NewReplacer("@", fmt.Sprint("t", tables)).Replace
				run(t, holder, name("create table @ (id int generated always as identity "+cache+" primary key)"))
				for range 4 {
					w.send(name(strings.Replace(c.work, "pg_sleep(0.5)", "pg_sleep(0)", 1)))
				}
				sqltest.RunEach(t, holder, "begin isolation level read committed", name(c.lock))
				before, done := w.forwards(), make(chan []string, 1)
				go func() { done <- []string{w.send(name(c.work))} }()
				sqltest.RequireWaits(t, done)
				last, err := strconv.Atoi(sqltest.FirstColumn(t, holder, name(c.meanwhile)))
				require.NoError(t, err)
				run(t, holder, "commit")
				require.Equal(t, []string{strconv.Itoa(last + 1)}, <-done, "%v %s", c, cache)
				require.Equal(t, before+1, w.forwards(), "%v %s", c, cache)
			}
		}
	})
}

// Sessions of one node that draw under the lock of a row get their numbers in the order of the lock, also if they do not wait for it.
func TestLockOrdersTheNumbersOfForwardedWork(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		run(t, w.far, "alter sequence events_id_seq cache 100")
		run(t, w.near, `create function add() returns void language sql as $$ `+touchCounter+`; insert into events (note) select n from counters where id = 1 $$`)
		done := make([]<-chan []string, 6)
		sessions := make([]*query.Session, len(done))
		for i := range sessions {
			sessions[i] = w.connect(w.origin, "")
			run(t, sessions[i], "set default_transaction_isolation = 'read committed'")
		}
		for range 10 {
			for i, s := range sessions {
				done[i] = sqltest.Later(t, s, "select add()")
			}
			for _, result := range done {
				require.Equal(t, []string{"NULL"}, <-result)
			}
		}
		require.Equal(t, sqltest.FirstColumn(t, w.far, "select generate_series(1, 60)"), sqltest.FirstColumn(t, w.far, "select note from events order by id"))
	})
}

func TestForwardedWorkUsesSequencesThatItsOriginLacks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		run(t, w.far, "set default_transaction_isolation = 'read committed'") // a strict transaction would soon read the catalog
		for i, calls := range []int{1, 12} {
			w.send(touchCounter + "; select 1")
			run(t, w.near, fmt.Sprintf("create table t%d (id serial primary key)", i))
			for n := 1; n <= calls; n++ {
				require.Equal(t, strconv.Itoa(n), w.send(fmt.Sprintf("%s; insert into t%d default values returning id", touchCounter, i)))
			}
			require.Equal(t, strconv.Itoa(calls), w.send("select lastval()"))
		}
		run(t, w.far, "create sequence fresh")
		require.Equal(t, "1", w.send("select nextval('fresh')"))
		w.expect("there", touchCounter+" returning lastval()", "1")
	})
}

func TestWorkThatNeverRunsConsumesNoNumbers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		for i, cache := range []string{"", "(cache 100)"} {
			run(t, w.near, fmt.Sprintf("create table t%d (id int generated always as identity %s primary key)", i, cache))
			insert := fmt.Sprintf("insert into t%d default values returning id", i)
			require.Equal(t, "!22012", w.send("select 1 / 0; "+insert))
			require.Equal(t, "1", sqltest.FirstColumn(t, w.near, insert))
			require.Equal(t, "2", w.send("select 1; "+insert))
		}
	})
}

func TestDeclinedWorkReturnsItsNumbers(t *testing.T) {
	for _, cache := range []string{"1", "100"} {
		t.Run("cache="+cache, func(t *testing.T) { testDeclinedWork(t, cache) })
	}
}

func testDeclinedWork(t *testing.T, cache string) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		sqltest.RunEach(t, w.far, "create sequence a cache "+cache, "create sequence b")
		drawn := 0
		for i, n := range []int{1, 7, 300, 1} {
			w.notices, drawn = nil, drawn+n+1
			w.expect("back", fmt.Sprintf(`do $$ begin perform nextval('a'); %s; perform nextval('a') from generate_series(1, %d);
				raise notice '%%', currval('a'); perform setval('b', %d); end $$`, touchCounter, n, i+1), "")
			require.Equal(t, []string{strconv.Itoa(drawn)}, w.notices)
			time.Sleep(time.Millisecond) // of virtual time, so that the row is older than the next numbers
		}
	})
}

func TestHintsBelongToOneBatchAndOneSchema(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		const wide = "update counters set n = n where id = 1 returning repeat('x', 1 + n)"
		sqltest.RunEach(t, w.near, "create schema other", "create table other.counters (id int primary key, n int)", "insert into other.counters values (1, 0)",
			"update counters set n = 40000")
		isForwarded := func(sql string) bool {
			before := w.forwards()
			require.NotContains(t, w.send(sql), "!")
			return w.forwards() > before
		}
		require.False(t, isForwarded(touchCounter+"; select setval('events_id_seq', 5)"))
		require.True(t, isForwarded(touchCounter+"; select 1"))
		require.True(t, isForwarded(touchCounter))
		require.False(t, isForwarded(touchCounter+"; select setval('events_id_seq', 6)"))
		require.EqualValues(t, 1, w.Participants[w.origin-1].Stats().ForwardsWasted)
		require.False(t, isForwarded(wide))
		run(t, w.far, "set search_path = other")
		require.True(t, isForwarded(wide))
	})
}
