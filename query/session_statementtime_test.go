package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// statement_timestamp() is the time of the client's message: in all its statements, after a retry, and at another node.
func TestStatementTimestampBelongsToTheMessage(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		ctx := t.Context()
		sqltest.RunEach(t, w.near, "create table stamps (at timestamptz, began timestamptz)",
			"create function stamp() returns void language sql as 'insert into stamps values (statement_timestamp(), now())'")
		// stamps returns the numbers of different times since its last call, and whether the first transaction began with its message.
		stamps := func() []string {
			return <-sqltest.Later(t, w.near, `with gone as (delete from stamps returning *)
				select count(distinct at), count(distinct began), min(at) = min(began) from gone`)
		}
		runAll := func(s *query.Session, sql string) {
			require.NoError(t, s.RunAll(ctx, sql, func(*query.Result) error { return nil }))
		}

		runAll(w.near, "select stamp(); select pg_sleep(1); select stamp(); commit; select pg_sleep(1); begin; select stamp(); commit")
		require.Equal(t, []string{"1|1|t"}, stamps(), "a query string is one message")

		before := w.forwards()
		runAll(w.far, "update counters set n = 1 where id = 1; select stamp(); update counters set n = 2 where id = 1; select stamp()")
		require.Equal(t, before+1, w.forwards())
		require.Equal(t, []string{"1|1|t"}, stamps(), "also if it is forwarded")

		p, err := w.near.Prepare(ctx, "select stamp()", nil)
		require.NoError(t, err)
		w.near.BeginStatements()
		for range 2 {
			_, err = w.near.RunPortal(ctx, p, nil)
			require.NoError(t, err)
			time.Sleep(time.Second) // virtual time, so that the messages differ
		}
		require.NoError(t, w.near.EndImplicitBlock(ctx))
		require.Equal(t, []string{"2|1|t"}, stamps(), "each Execute of a pipeline is a message")

		sent, retries := time.Now(), 0
		w.near.ForceRetries(query.RetryAborted, func(bool) bool {
			retries++
			return retries == 1
		})
		r := run(t, w.near, "select statement_timestamp(), now(), stamp() from pg_sleep(1)")
		require.Greater(t, retries, 1)
		require.Equal(t, sent.UnixMicro(), r.Rows[0][0].Int(), "a retry is no new message")
		require.Equal(t, sent.UnixMicro(), r.Rows[0][1].Int())
	})
}
