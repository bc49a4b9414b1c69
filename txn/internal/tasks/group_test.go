package tasks_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// Background work may start while Close waits for it, also at the moment when the wait ends.
func TestTasksBackgroundWorkStartsDuringWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const waiters = 100
		var background tasks.Group
		var returned atomic.Int64
		first, second, last := make(chan struct{}), make(chan struct{}), make(chan struct{})
		background.Go(func() { <-first })
		for range waiters {
			go func() {
				background.Wait()
				background.Go(func() { <-last }) // other waiters have not returned yet
				returned.Add(1)
			}()
		}
		synctest.Wait()
		background.Go(func() { <-second })
		close(first)
		synctest.Wait()
		require.Zero(t, returned.Load(), "Wait ignores work that started after it")
		close(second)
		synctest.Wait()
		require.EqualValues(t, waiters, returned.Load())
		close(last)
		background.Wait()
	})
}
