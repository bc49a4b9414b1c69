package pgwire_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A connection receives notifications while it is idle, and after its transaction.
func TestNotification(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{IdleTimeout: time.Minute})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	from, to := s.connect(t, ""), s.connect(t, "")
	exec := func(sql string) {
		t.Helper()
		_, err := to.Exec(ctx, sql)
		require.NoError(t, err)
	}
	notify := func(payload string) {
		t.Helper()
		_, err := from.Exec(ctx, "select pg_notify('c', $1)", payload)
		require.NoError(t, err)
	}
	expect := func(payload string) {
		t.Helper()
		n, err := to.WaitForNotification(ctx)
		require.NoError(t, err)
		require.Equal(t, [3]any{"c", payload, from.PgConn().PID()}, [3]any{n.Channel, n.Payload, n.PID})
	}
	exec("listen c")
	for _, payload := range []string{"1", "2"} {
		sent := make(chan error, 1)
		time.AfterFunc(20*time.Millisecond, func() { // when the client waits
			_, err := from.Exec(ctx, "select pg_notify('c', $1)", payload)
			sent <- err
		})
		expect(payload)
		require.NoError(t, <-sent)
	}
	exec("begin")
	notify("3")
	short, stop := context.WithTimeout(ctx, 50*time.Millisecond)
	_, err := to.WaitForNotification(short)
	stop()
	require.ErrorIs(t, err, context.DeadlineExceeded)
	exec("commit")
	expect("3")
	exec("unlisten c")
	notify("4")
	exec("listen c")
	notify("5")
	expect("5")
}

// Sessions see what others do, and can cancel their statements and end them.
func TestActivity(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, c, other := t.Context(), s.connect(t, ""), s.connect(t, "&application_name=other")
	state := func() (text string) {
		t.Helper()
		require.NoError(t, c.QueryRow(ctx, `select application_name || ' ' || state || ' ' || query || coalesce(' ' || wait_event_type, '')
			from pg_stat_activity where pid = $1`, int(other.PgConn().PID())).Scan(&text))
		return text
	}
	exec := func(c *pgx.Conn, sql string) {
		t.Helper()
		_, err := c.Exec(ctx, sql)
		require.NoError(t, err, sql)
	}
	exec(other, "begin")
	require.Equal(t, "other idle in transaction begin Client", state())
	exec(other, "commit")
	require.Equal(t, "other idle commit Client", state())
	exec(c, "select pg_advisory_lock(1)")
	done := make(chan error, 1)
	go func() {
		_, err := other.Exec(ctx, "select pg_advisory_lock(1)")
		done <- err
	}()
	require.Eventually(t, func() bool { return state() == "other active select pg_advisory_lock(1) Lock" }, 10*time.Second, 5*time.Millisecond)
	exec(c, "select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'other'")
	require.ErrorContains(t, <-done, "57014")
	exec(other, "select 1")
	exec(c, "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'other'")
	require.Eventually(t, func() bool {
		_, err := other.Exec(ctx, "select 1")
		return err != nil
	}, 10*time.Second, 5*time.Millisecond)

	for _, n := range []string{"1", "2", "33"} {
		exec(c, "select 'counted', "+n)
	}
	var calls, rows int
	require.NoError(t, c.QueryRow(ctx, "select calls, rows from pg_stat_statements where query = 'select $1, $2'").Scan(&calls, &rows))
	require.Equal(t, [2]int{3, 3}, [2]int{calls, rows})
}
