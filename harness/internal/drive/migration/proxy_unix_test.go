//go:build unix

package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// intrude does all that an Observer may.
func intrude(ctx context.Context, conn *pgconn.PgConn, s Step, run func() error) error {
	if s.ControlsTransaction() || conn.TxStatus() == 'E' || slices.Contains([]string{"set", "savepoint", "release", "rollback"}, s.FirstWord) {
		return run()
	}
	if conn.TxStatus() == 'T' {
		sqlrows.Query(ctx, conn, "select 'before'")
		defer sqlrows.Query(ctx, conn, "select 'after'")
		return run()
	}
	conn.Exec(ctx, "begin").Close()
	err := intrude(ctx, conn, s, run)
	if err == nil {
		return conn.Exec(ctx, "commit").Close()
	}
	conn.Exec(ctx, "rollback").Close()
	if trace.NeedsOwnTransaction(err) {
		return run()
	}
	return err
}

type messages = []pgproto3.FrontendMessage

func query(sql string) messages { return messages{&pgproto3.Query{String: sql}} }

func execute(name, sql string) messages {
	return messages{&pgproto3.Parse{Name: name, Query: sql}, &pgproto3.Bind{PreparedStatement: name}, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{}}
}

// converse sends messages, and returns the replies and the rows that stay.
func converse(ctx context.Context, t *testing.T, conn *pgconn.PgConn, script messages) (replies []string) {
	require.NoError(t, conn.Exec(ctx, "deallocate all; reset all; delete from t").Close())
	for _, m := range slices.Concat(script, query("rollback"), query("select n from t order by n"), query("unlisten *")) {
		conn.Frontend().Send(m)
	}
	require.NoError(t, conn.Frontend().Flush())
	for len(replies) < 2 || !strings.Contains(replies[len(replies)-2], "UNLISTEN") {
		message, err := conn.ReceiveMessage(ctx)
		require.NoError(t, err, replies)
		if e, ok := message.(*pgproto3.ErrorResponse); ok && strings.HasPrefix(e.Code, "25") { // it names the kind of transaction
			*e = pgproto3.ErrorResponse{Code: e.Code}
		}
		if notice, ok := message.(*pgproto3.NoticeResponse); !ok || notice.Code != "25P01" { // the warning of a COMMIT without BEGIN
			text, _ := json.Marshal(message)
			replies = append(replies, string(text))
		}
	}
	return replies
}

func conversations() []messages {
	end, flush := messages{&pgproto3.Sync{}}, messages{&pgproto3.Flush{}}
	rows := func(text string) messages {
		return messages{&pgproto3.CopyData{Data: []byte(text)}, &pgproto3.CopyDone{}}
	}
	series, bind, fetch := messages{&pgproto3.Parse{Query: "select generate_series(1, 5)"}}, messages{&pgproto3.Bind{}}, messages{&pgproto3.Execute{MaxRows: 2}}
	all := []messages{
		query("insert into t values (1); select 2; )"), query("select 1; \\echo a\n select 2"), query("select repeat('x', 300000) from generate_series(1, 5)"),
		query("insert into t values (1); commit and chain"),
		slices.Concat(series, end, bind, fetch, end, bind, flush, fetch, flush, fetch, fetch, end),
		slices.Concat(query("begin"), query("select 1"), bind, fetch, end),
		slices.Concat(query("begin"), execute("", "table t"), end, query("alter table t add m int")),
		slices.Concat(execute("a", "do $$ begin raise notice 'once'; commit; end $$"), end),
		slices.Concat(query("copy t from stdin; select 1"), rows("1\n2\n")), slices.Concat(query("copy t from stdin"), rows("x\n")),
		slices.Concat(execute("", "copy t from stdin"), end, rows("1\n"), end), slices.Concat(execute("", "copy t from stdin"), end, rows("x\n"), end),
		slices.Concat(execute("", "copy missing from stdin"), end, rows("1\n"), end),
	}
	statements := []string{
		"begin", "commit", "rollback", "savepoint a", "rollback to a", "insert into t values (1)", "insert into t values (2) returning n", "insert into t values (3), (3)",
		"select 'é;' -- ;\n", "select missing", "select 1 / (n - 1) from t", "vacuum t", "copy (select n from t order by n) to stdout", "set timezone = 'Asia/Tokyo'",
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var script messages
		for round := range 3 {
			var texts []string
			var pipeline messages
			for i := range 1 + random.IntN(3) {
				texts = append(texts, statements[random.IntN(len(statements))])
				pipeline = slices.Concat(pipeline, execute([]string{"", fmt.Sprint("s", round, i)}[random.IntN(2)], texts[i]), flush[:random.IntN(2)])
			}
			script = append(script, []messages{query(strings.Join(texts, "; ")), append(pipeline, end...)}[random.IntN(2)]...)
		}
		all = append(all, script)
	}
	return append(all, query(";"), append(execute("", ""), end...))
}

func TestProxyAnswersAsTheServerDoes(t *testing.T) {
	slowtest.Mark(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	address := postgres.Need(t).Address()
	config, err := sqladdress.Parse(address)
	require.NoError(t, err)
	p, err := new(Command).startProxy(ctx, config, intrude)
	require.NoError(t, err)
	defer p.stop()
	connect := func(address string) *pgx.Conn {
		conn, err := pgx.Connect(ctx, address)
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close(ctx) })
		return conn
	}
	direct, proxied := connect(address).PgConn(), connect(p.address.expand("{url}?max_protocol_version=3.2")).PgConn()
	require.NoError(t, direct.Exec(ctx, "create unlogged table t (n int unique deferrable initially deferred)").Close())
	for _, script := range conversations() {
		text, _ := json.Marshal(script)
		require.Equal(t, converse(ctx, t, direct, script), converse(ctx, t, proxied, script), "%s", text)
	}

	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		use := func(conn *pgx.Conn) string {
			conn.Exec(ctx, "delete from t")
			copied, err := conn.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"n"}, pgx.CopyFromRows([][]any{{1}, {nil}}))
			var batch pgx.Batch
			batch.Queue("insert into t values ($1)", 2)
			batch.Queue("select 1 / $1::int", 0)
			failure := conn.SendBatch(ctx, &batch).Close()
			var sum int
			require.NoError(t, conn.QueryRow(ctx, "select sum(n) + length($1) from t", "").Scan(&sum))
			return fmt.Sprint(copied, err, failure, sum)
		}
		option := "default_query_exec_mode=" + mode
		require.Equal(t, use(connect(address+" "+option)), use(connect(p.address.expand("{url}?"+option))), mode)
	}

	// A session that waits holds up no other, and can be cancelled.
	sleeping, other := proxied.Exec(ctx, "select pg_sleep(600)"), connect(p.address.expand("{url}"))
	require.Eventually(t, func() bool {
		return other.QueryRow(ctx, "select from pg_stat_activity where wait_event = 'PgSleep'").Scan() == nil
	}, time.Minute, time.Millisecond)
	require.NoError(t, proxied.CancelRequest(ctx))
	require.ErrorContains(t, sleeping.Close(), "57014")
	require.NoError(t, p.stop().broken)
}
