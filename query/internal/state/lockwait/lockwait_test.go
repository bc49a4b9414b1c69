package lockwait_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func waitForever(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestOnlyLockTimeoutBecomesLockNotAvailable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx := lockwait.WithTimeout(t.Context(), time.Second)
		require.Equal(t, sqlstate.LockNotAvailable, sqlstate.Of(lockwait.Await(ctx, waitForever)))
		statement, cancel := context.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		require.ErrorIs(t, lockwait.Await(statement, waitForever), context.DeadlineExceeded)
	})
}

func TestLockGrantedAtTimeoutIsKept(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		require.NoError(t, lockwait.Await(lockwait.WithTimeout(t.Context(), time.Second), func(ctx context.Context) error {
			<-ctx.Done()
			return nil
		}))
	})
}

func TestEachRequestHasWholeTimeout(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx := lockwait.WithTimeout(t.Context(), 3*time.Second)
		for range 2 {
			require.NoError(t, lockwait.Await(ctx, func(ctx context.Context) error {
				time.Sleep(2 * time.Second)
				return ctx.Err()
			}))
		}
	})
}
