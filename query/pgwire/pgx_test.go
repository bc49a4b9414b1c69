package pgwire_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// pgx prepares statements and takes values in binary, or does neither.
func TestPgx(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			ctx := t.Context()
			c := s.connect(t, "&default_query_exec_mode="+mode)
			_, err := c.Exec(ctx, `create table things (id int primary key, small smallint, big bigint, name text, code varchar(5), fixed char(3), ok bool,
				price numeric(12,4), ratio float8, raw bytea, day date, at timestamp, moment timestamptz, span interval)`)
			require.NoError(t, err)
			day, moment := time.Date(2026, 2, 28, 0, 0, 0, 0, time.UTC), time.Date(1999, 12, 31, 23, 59, 59, 123456000, time.UTC)
			span := pgtype.Interval{Months: 14, Days: -3, Microseconds: 5, Valid: true}
			price := func(text string) (n pgtype.Numeric) {
				require.NoError(t, n.Scan(text))
				return n
			}
			tag, err := c.Exec(ctx, "insert into things values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
				1, int16(-2), int64(math.MinInt64), "it's \"ä\"\\", "code", "x", true, price("-12345678.0105"), 0.1, []byte{0, 1, 0xff}, day, moment, moment, span)
			require.NoError(t, err)
			require.Equal(t, "INSERT 0 1", tag.String())
			_, err = c.Exec(ctx, "insert into things (id, price) values ($1, $2)", 2, price("0.0001"))
			require.NoError(t, err)
			var (
				id       int
				small    int16
				big      int64
				name     string
				code, fx string
				ok       bool
				cost     pgtype.Numeric
				ratio    float64
				raw      []byte
				d, at, m time.Time
				interval pgtype.Interval
			)
			row := c.QueryRow(ctx, "select * from things where id = $1 and name <> $2", 1, "")
			require.NoError(t, row.Scan(&id, &small, &big, &name, &code, &fx, &ok, &cost, &ratio, &raw, &d, &at, &m, &interval))
			require.Equal(t, []any{1, int16(-2), int64(math.MinInt64), "it's \"ä\"\\", "code", "x  ", true, 0.1, []byte{0, 1, 0xff}}, []any{id, small, big, name, code, fx, ok, ratio, raw})
			require.True(t, d.Equal(day) && at.Equal(moment) && m.Equal(moment), "%v %v %v", d, at, m)
			require.Equal(t, span, interval)
			text, err := cost.Value()
			require.NoError(t, err)
			require.Equal(t, "-12345678.0105", text)
			var none *string
			require.NoError(t, c.QueryRow(ctx, "select name from things where id = $1", 2).Scan(&none))
			require.Nil(t, none)
			_, err = c.Exec(ctx, "drop table things")
			require.NoError(t, err)
		})
	}
}

// Errors have a code, a position and a hint, and end a block.
func TestErrors(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	for _, mode := range []string{"cache_statement", "simple_protocol"} {
		c, ctx := s.connect(t, "&default_query_exec_mode="+mode), t.Context()
		_, err := c.Exec(ctx, "select uper('x')")
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e)
		require.Equal(t, []any{"ERROR", "42883", "function uper(unknown) does not exist", int32(8), `Perhaps you meant "upper".`}, []any{e.Severity, e.Code, e.Message, e.Position, e.Hint})
		require.EqualValues(t, 'I', c.PgConn().TxStatus())
		tx, err := c.Begin(ctx)
		require.NoError(t, err)
		require.EqualValues(t, 'T', c.PgConn().TxStatus())
		_, err = tx.Exec(ctx, "select 1 / 0")
		require.ErrorAs(t, err, &e)
		require.Equal(t, "22012", e.Code)
		require.EqualValues(t, 'E', c.PgConn().TxStatus())
		_, err = tx.Exec(ctx, "select 1")
		require.ErrorAs(t, err, &e)
		require.Equal(t, "25P02", e.Code)
		require.ErrorIs(t, tx.Commit(ctx), pgx.ErrTxCommitRollback)
		require.EqualValues(t, 'I', c.PgConn().TxStatus())
	}
}

// Several statements of one text, and those between two Syncs, share a transaction.
func TestImplicitTransaction(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c, ctx := s.connect(t, ""), t.Context()
	var n int
	count := func() int {
		require.NoError(t, c.QueryRow(ctx, "select count(*) from t").Scan(&n))
		return n
	}
	run := func(sql string) error {
		_, err := c.PgConn().Exec(ctx, sql).ReadAll()
		return err
	}
	require.NoError(t, run("create table t (a int primary key); insert into t values (1); insert into t values (2); select ';' from t"))
	require.Equal(t, 2, count())
	var e *pgconn.PgError
	require.ErrorAs(t, run("insert into t values (3); -- 'ä';\n insert into t values (nix);"), &e)
	require.EqualValues(t, 58, e.Position)
	require.Equal(t, 2, count())
	require.ErrorAs(t, run("insert into t values (3); selct 1"), &e)
	require.Equal(t, "42601", e.Code)
	require.Error(t, run("insert into t values (3); commit; insert into t values (4); select 1 / 0"))
	require.Equal(t, 3, count())
	require.NoError(t, run("insert into t values (4); begin; insert into t values (5)"))
	require.EqualValues(t, 'T', c.PgConn().TxStatus())
	require.NoError(t, run("rollback"))
	require.Equal(t, 3, count())
	require.ErrorAs(t, run("insert into t values (4); create index concurrently on t (a)"), &e)
	require.Equal(t, "25001", e.Code)

	b := &pgx.Batch{}
	b.Queue("insert into t values ($1)", 10)
	b.Queue("select count(*) from t").QueryRow(func(r pgx.Row) error { return r.Scan(&n) })
	require.NoError(t, c.SendBatch(ctx, b).Close())
	require.Equal(t, 4, n)
	b = &pgx.Batch{}
	b.Queue("insert into t values ($1)", 11)
	b.Queue("insert into t values ($1)", 10)
	require.ErrorAs(t, c.SendBatch(ctx, b).Close(), &e)
	require.Equal(t, "23505", e.Code)
	require.Equal(t, 4, count())

	// A failed statement rolls back those before it.
	for sql, code := range map[string]string{
		"savepoint a": "25P01", "release a": "25P01", "rollback to a": "25P01", "deallocate nix": "26000", "begin isolation level repeatable read": "25001",
	} {
		require.ErrorAs(t, run("insert into t values (20); "+sql), &e, sql)
		require.Equal(t, code, e.Code, sql)
		require.EqualValues(t, 'I', c.PgConn().TxStatus(), sql)
		require.Equal(t, 4, count(), sql)
	}
	require.NoError(t, run("insert into t values (20); begin isolation level serializable, read only"))
	require.EqualValues(t, 'T', c.PgConn().TxStatus())
	require.ErrorAs(t, run("insert into t values (21)"), &e)
	require.Equal(t, "25006", e.Code)
	require.NoError(t, run("rollback"))
	require.Equal(t, 4, count())
	require.ErrorAs(t, run("begin; truncate t; set transaction isolation level repeatable read"), &e)
	require.Equal(t, "25001", e.Code)
	require.NoError(t, run("rollback"))
}

// Statements are forgotten by their names, or all at once; rows are fetched one part after the other.
func TestPortals(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, c := t.Context(), s.connect(t, "")
	for _, name := range []string{"a", "b"} {
		_, err := c.Prepare(ctx, name, "select 1")
		require.NoError(t, err)
	}
	var e *pgconn.PgError
	_, err := c.PgConn().Prepare(ctx, "a", "select 2", nil)
	require.ErrorAs(t, err, &e)
	require.Equal(t, "42P05", e.Code)
	for _, x := range []struct{ sql, name, code string }{{"deallocate a", "a", "26000"}, {"deallocate a", "b", ""}, {"deallocate all", "b", "26000"}} {
		_, _ = c.PgConn().Exec(ctx, x.sql).ReadAll()
		err = c.PgConn().ExecPrepared(ctx, x.name, nil, nil, nil).Read().Err
		if x.code == "" {
			require.NoError(t, err)
			continue
		}
		require.ErrorAs(t, err, &e)
		require.Equal(t, x.code, e.Code)
	}
	said := s.say(t, hello+message(t, &pgproto3.Query{String: "begin"},
		&pgproto3.Parse{Query: "select x.column1 from (values (101), (102), (103)) x order by 1"}, &pgproto3.Bind{DestinationPortal: "p"},
		&pgproto3.Execute{Portal: "p", MaxRows: 2}, &pgproto3.Sync{}, &pgproto3.Execute{Portal: "p", MaxRows: 2}, &pgproto3.Sync{},
		&pgproto3.Query{String: "commit"}, &pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}))
	for _, want := range []string{"101", "102", "s\x00\x00\x00\x04Z", "103", "SELECT 1\x00", "COMMIT\x00", `portal "p" does not exist`} {
		at := strings.Index(said, want)
		require.GreaterOrEqual(t, at, 0, "%q in %q", want, said)
		said = said[at:]
	}
}

// A portal that waits keeps its rows, whatever becomes of the cursor that they are from.
func TestPortalOfCursor(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	said := s.say(t, hello+message(t, &pgproto3.Query{String: "begin; declare c cursor for select i from generate_series(1, 1500) i"},
		&pgproto3.Parse{Query: "fetch all in c"}, &pgproto3.Bind{DestinationPortal: "p"},
		&pgproto3.Execute{Portal: "p", MaxRows: 2}, &pgproto3.Sync{}, &pgproto3.Query{String: "fetch 1 in c"}, &pgproto3.Query{String: "close c"},
		&pgproto3.Execute{Portal: "p", MaxRows: 1000}, &pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}))
	for _, want := range []string{"s\x00\x00\x00\x04Z", "FETCH 0\x00", "CLOSE CURSOR\x00", "s\x00\x00\x00\x04", "FETCH 498\x00"} {
		at := strings.Index(said, want)
		require.GreaterOrEqual(t, at, 0, "%q", want)
		said = said[at:]
	}
}

// A client can cancel its statement and continue.
func TestCancel(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c := s.connect(t, "")
	began := make(chan struct{})
	go func() {
		for s.Stats().Statements == 0 { // so that there is something to cancel, or soon is
			select {
			case <-began:
				return
			case <-t.Context().Done():
				return
			default:
			}
			_ = c.PgConn().CancelRequest(t.Context())
		}
	}()
	_, err := c.Exec(t.Context(), "with n (i) as (values "+strings.Repeat("(1),", 60)+" (0)) select count(*) from n a, n b, n c, n d, n e, n f, n g, n h", pgx.QueryExecModeSimpleProtocol)
	close(began)
	var e *pgconn.PgError
	require.ErrorAs(t, err, &e)
	require.Equal(t, "57014", e.Code)
	require.NoError(t, c.Ping(t.Context()))
}

// Shutdown waits for open blocks.
func TestShutdown(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	idle, busy := s.connect(t, ""), s.connect(t, "")
	tx, err := busy.Begin(t.Context())
	require.NoError(t, err)
	done := make(chan error)
	go func() { done <- s.Shutdown(t.Context()) }()
	var e *pgconn.PgError
	_, err = idle.PgConn().ReceiveMessage(t.Context())
	require.ErrorAs(t, err, &e)
	require.Equal(t, "57P01", e.Code)
	_, err = tx.Exec(t.Context(), "select nothing")
	require.Error(t, err)
	require.ErrorIs(t, tx.Commit(t.Context()), pgx.ErrTxCommitRollback)
	require.NoError(t, <-done)
	_, err = pgx.Connect(t.Context(), s.address(""))
	require.Error(t, err)

	s = serve(t, boot(t), pgwire.Options{})
	_, err = s.connect(t, "").Begin(t.Context())
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.True(t, errors.Is(s.Shutdown(ctx), context.Canceled))
}
