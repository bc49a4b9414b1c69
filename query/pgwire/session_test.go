package pgwire_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// The protocol and PREPARE share the names of statements. The client is notified of settings that SET,
// set_config and RESET change.
func TestSession(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, c, other := t.Context(), s.connect(t, "&application_name=first"), s.connect(t, "")
	one := func(c *pgx.Conn, sql string, args ...any) (text string) {
		t.Helper()
		require.NoError(t, c.QueryRow(ctx, sql, args...).Scan(&text))
		return text
	}
	_, err := c.Prepare(ctx, "theirs", "select $1::text || current_user")
	require.NoError(t, err)
	require.Equal(t, "x"+c.Config().User, one(c, "execute theirs ('x')"))
	_, err = c.Exec(ctx, "prepare mine (int) as select $1 + 1")
	require.NoError(t, err)
	r := c.PgConn().ExecPrepared(ctx, "mine", [][]byte{[]byte("41")}, nil, nil).Read()
	require.NoError(t, r.Err)
	require.Equal(t, "42", string(r.Rows[0][0]))
	var e *pgconn.PgError
	_, err = c.Prepare(ctx, "mine", "select 1")
	require.ErrorAs(t, err, &e)
	require.Equal(t, "42P05", e.Code)
	require.Equal(t, "mine,theirs", one(c, "select array_to_string(array(select name from pg_prepared_statements where name !~ 'stmt' order by 1), ',')"))

	for _, c := range []*pgx.Conn{c, other} {
		require.Equal(t, strconv.Itoa(int(c.PgConn().PID()))+" "+strconv.Itoa(s.port), one(c, "select pg_backend_pid() || ' ' || inet_server_port()"))
	}

	name := func() string { return c.PgConn().ParameterStatus("application_name") }
	require.Equal(t, "first", name())
	require.Equal(t, "second", one(c, "select set_config('application_name', $1, false)", "second"))
	require.Equal(t, "second", name())
	_, err = c.Exec(ctx, "reset application_name")
	require.NoError(t, err)
	require.Equal(t, "first", name())
}

// Rows of a cursor are fetched by either protocol, with what the query was given when it was declared.
func TestCursor(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, c := t.Context(), s.connect(t, "")
	tx, err := c.Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, "declare c cursor for select i + $1 as n from generate_series(1, 1600) i order by 1", 10)
	require.NoError(t, err)
	var n int
	require.NoError(t, tx.QueryRow(ctx, "fetch c").Scan(&n))
	require.Equal(t, 11, n)
	front := c.PgConn().Frontend()
	front.Send(&pgproto3.Describe{ObjectType: 'P', Name: "c"})
	front.Send(&pgproto3.Sync{})
	require.NoError(t, front.Flush())
	m, err := front.Receive()
	require.NoError(t, err)
	require.Equal(t, "n", string(m.(*pgproto3.RowDescription).Fields[0].Name))
	_, err = front.Receive()
	require.NoError(t, err)
	tag, err := tx.Exec(ctx, "move 9 in c")
	require.NoError(t, err)
	require.Equal(t, "MOVE 9", tag.String())
	results, err := c.PgConn().Exec(ctx, "fetch 2 c; fetch all in c; fetch c").ReadAll()
	require.NoError(t, err)
	require.Equal(t, []string{"FETCH 2", "FETCH 1588", "FETCH 0"}, []string{results[0].CommandTag.String(), results[1].CommandTag.String(), results[2].CommandTag.String()})
	require.Equal(t, "1610", string(results[1].Rows[1587][0]))
	_, err = tx.Exec(ctx, "declare d cursor for select i from generate_series(1, 1600) i")
	require.NoError(t, err)
	rows, err := tx.Query(ctx, "fetch all d")
	require.NoError(t, err)
	list, err := pgx.CollectRows(rows, pgx.RowTo[int])
	require.NoError(t, err)
	require.Len(t, list, 1600)
	require.NoError(t, tx.Commit(ctx))
	_, err = c.Exec(ctx, "close d")
	var e *pgconn.PgError
	require.ErrorAs(t, err, &e)
	require.Equal(t, "34000", e.Code)
}

// An error is sent at once, as a client may wait for it before it continues.
func TestErrorIsSentBeforeSync(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c := s.connect(t, "").PgConn()
	require.NoError(t, c.Conn().SetDeadline(time.Now().Add(time.Minute)))
	c.Frontend().Send(&pgproto3.Parse{Query: "select nothing"})
	c.Frontend().Send(&pgproto3.Describe{ObjectType: 'S'})
	c.Frontend().Send(&pgproto3.Flush{})
	require.NoError(t, c.Frontend().Flush())
	m, err := c.Frontend().Receive()
	require.NoError(t, err)
	require.Equal(t, "42703", m.(*pgproto3.ErrorResponse).Code)
}

// The statements by which pools reset a connection work.
func TestReset(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	_, err := s.connect(t, "").Exec(t.Context(), "select pg_advisory_unlock_all(); close all; unlisten *; reset all")
	require.NoError(t, err)
}
