package query_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
)

// A sharedLog is a log that a test reads while sessions write it.
type sharedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *sharedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// take returns the records since the last call.
func (l *sharedLog) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return strings.FieldsFunc(l.text.String(), func(r rune) bool { return r == '\n' })
}

func (w *forwardingCluster) logOfOrigin() *sharedLog {
	l := new(sharedLog)
	w.Engines[w.origin-1].SetLogger(slog.New(slog.NewTextHandler(l, nil)))
	return l
}

func TestSlowStatementsAreLogged(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		log := w.logOfOrigin()
		sqltest.RunEach(t, w.far, "select pg_sleep(2)", "set log_min_duration_statement = '0.5s'", "select pg_sleep(0.4)", "prepare nap as select pg_sleep(1)")
		require.Empty(t, log.take())
		p, err := w.far.Prepare(t.Context(), "select pg_sleep($1), $2::text, $3::int", nil)
		require.NoError(t, err)
		_, err = w.far.RunPrepared(t.Context(), p, []value.Value{value.NewText("0.5"), value.NewText("it's"), {}})
		require.NoError(t, err)
		sqltest.RunEach(t, w.far, "execute nap", "set statement_timeout = 700")
		require.Equal(t, []string{"!57014"}, <-sqltest.Later(t, w.far, "select pg_sleep(5)"))
		records := log.take()
		require.Len(t, records, 3)
		require.Regexp(t, `msg="duration: 5\d\d\.\d+ ms  execute <unnamed>: select pg_sleep\(\$1\).* detail="parameters: \$1 = '0.5', \$2 = 'it''s', \$3 = NULL"`, records[0])
		require.Regexp(t, `msg="duration: 10\d\d\.\d+ ms  statement: execute nap" .* rows=1 round_trips=`, records[1])
		require.Regexp(t, `statement: select pg_sleep\(5\)".* state_code=57014 err="canceling statement due to statement timeout"`, records[2])
	})
}

// A long wait for a row, a table or an advisory lock is logged once with its holder, and a statement that is only slow is not.
func TestLockWaitsAreLogged(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		log := w.logOfOrigin()
		sqltest.RunEach(t, w.far, "set log_lock_waits = on", "set default_transaction_isolation = 'read committed'", "select pg_sleep(3)")
		require.Empty(t, log.take())
		for holds, waits := range map[string]string{
			"update counters set n = 1 where id = 1": "update counters set n = 2 where id = 1",
			"lock table lines":                       "insert into lines values (1)",
			"select pg_advisory_xact_lock(7)":        "select 1 from pg_advisory_xact_lock(7)",
		} {
			sqltest.RunEach(t, w.near, "begin isolation level read committed", holds)
			done := sqltest.Later(t, w.far, waits)
			time.Sleep(5 * time.Second) // virtual time: the wait outlasts deadlock_timeout
			run(t, w.near, "commit")
			<-done
			records := log.take()
			require.Len(t, records, 1, holds)
			require.Contains(t, records[0], "still waiting for lock on ")
			require.Contains(t, records[0], "(idle in transaction) is in the way: "+holds)
			require.Contains(t, records[0], `statement="`+waits)
		}
	})
}

// The counts of a statement are the same whether it is forwarded or sends its own requests, and every node shows those of all nodes.
func TestStatementCostsOfTheCluster(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		const update = "update counters set n = n + 1 where id = 1"
		shown := func(s *query.Session, columns string) string {
			return sqltest.FirstColumn(t, s, "select "+columns+" from pg_stat_statements where query like 'update counters%'")
		}
		tripsOf := func(s *query.Session, sql string) string {
			sqltest.RunEach(t, s, sql, "select pg_stat_statements_reset()", sql)
			return sqltest.FirstColumn(t, w.near, "select round_trips from pg_stat_statements where query like '"+sql[:12]+"%'")
		}
		for _, s := range []*query.Session{w.near, w.far} {
			run(t, s, "set default_transaction_isolation = 'repeatable read'") // a strict commit also tells all nodes
		}
		const read = "select n from counters where id = 1"
		require.Equal(t, []string{"0", "1", "1", "2"}, []string{tripsOf(w.near, read), tripsOf(w.far, read), tripsOf(w.near, update), tripsOf(w.far, update)})
		require.Contains(t, sqltest.FirstColumn(t, w.far, "explain analyze "+read), "round trips: 1")
		for _, forwarding := range []string{"on", "off"} {
			sqltest.RunEach(t, w.far, "set statement_forwarding = "+forwarding, "select pg_stat_statements_reset()")
			sqltest.RunEach(t, w.near, "begin isolation level read committed", update)
			done := sqltest.Later(t, w.far, update)
			time.Sleep(3 * time.Second) // virtual time: the wait that is measured
			run(t, w.near, "commit")
			require.Empty(t, <-done)
			for _, s := range []*query.Session{w.near, w.far} {
				require.Equal(t, "2 1 1 3", shown(s, "concat_ws(' ', calls, retries, lock_waits, round(lock_wait_time / 1000))"), forwarding)
				require.Equal(t, "t", shown(s, "abs(stddev_exec_time - (max_exec_time - min_exec_time) / 2) < 0.001"))
			}
		}
	})
}

// A reader must not take the listed statements for all: the calls of the others have a row without a query, on every node.
func TestOmittedStatementsAreCounted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		omitted := func() string {
			return sqltest.FirstColumn(t, w.near, "select coalesce(sum(calls), 0) from pg_stat_statements where query is null")
		}
		wide := func(bytes int) string {
			return "select 1 where true" + strings.Repeat(" and current_user is not null", bytes/29)
		}
		sqltest.RunEach(t, w.far, wide(6<<10), "-- nothing")
		require.Equal(t, "0", omitted())
		sqltest.RunEach(t, w.far, wide(70<<10))
		require.Equal(t, "1", omitted())
		run(t, w.near, "select pg_stat_statements_reset()")
		require.Equal(t, "0", omitted())
		for i := range 5000 {
			run(t, w.far, fmt.Sprintf("select 1 as a%d", i))
		}
		run(t, w.far, "select 1 as last")
		require.Equal(t, "250", omitted())
	})
}
