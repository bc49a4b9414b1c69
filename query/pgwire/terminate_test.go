package pgwire_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A statement that ends with its connection or its server reports 57P01, on which pools reconnect, and not a cancel request.
func TestInterruptedStatementReportsShutdown(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	admin := s.connect(t, "")
	const sleeper = " from pg_stat_activity where state = 'active' and query = 'select pg_sleep(600)'"
	startSleeper := func() <-chan error {
		c, ended := s.connect(t, ""), make(chan error, 1)
		go func() {
			_, err := c.Exec(t.Context(), "select pg_sleep(600)")
			ended <- err
		}()
		require.Eventually(t, func() bool {
			var pid uint32
			return admin.QueryRow(t.Context(), "select pid"+sleeper+" and pid = $1", c.PgConn().PID()).Scan(&pid) == nil
		}, time.Minute, time.Millisecond)
		return ended
	}
	ended := startSleeper()
	_, err := admin.Exec(t.Context(), "select pg_terminate_backend(pid)"+sleeper)
	require.NoError(t, err)
	var e *pgconn.PgError
	require.ErrorAs(t, <-ended, &e)
	require.Equal(t, "57P01", e.Code)
	require.Equal(t, "FATAL", e.Severity, "drivers would keep the connection")

	ended = startSleeper()
	over, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, s.Shutdown(over), context.Canceled)
	err = <-ended
	require.Error(t, err)
	if errors.As(err, &e) { // Shutdown does not wait for the message before it closes the socket
		require.Equal(t, "57P01", e.Code)
	}
}
