package tasks_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// All calls run concurrently, on however few goroutines: none must return before all have begun.
func TestTasksInParallelIsConcurrent(t *testing.T) {
	var q tasks.Queue
	defer q.Close()
	for _, n := range []int{0, 1, 2, 3, 50} {
		var begun sync.WaitGroup
		begun.Add(n)
		made := make([]int, n)
		q.ForEach(n, func(i int) {
			begun.Done()
			begun.Wait()
			made[i]++
		})
		for i := range made {
			require.Equal(t, 1, made[i], "call %d of %d", i, n)
		}
	}
}

// Callers share the goroutines that take over, but no call waits for one of another caller.
func TestTasksNestedParallelCallsAreConcurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q tasks.Queue
		defer q.Close()
		start := time.Now()
		q.ForEach(20, func(i int) { q.ForEach(i, func(int) { time.Sleep(time.Second) }) })
		require.Equal(t, time.Second, time.Since(start))
	})
}
