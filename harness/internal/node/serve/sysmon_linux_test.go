package serve

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestOnlySysmonIsDeferred(t *testing.T) {
	sysmon := threadsByAge()[1]
	if !changePolicy(sysmon, unix.SCHED_NORMAL, unix.SCHED_BATCH) || !changePolicy(sysmon, unix.SCHED_BATCH, unix.SCHED_NORMAL) {
		t.Skip("this process cannot choose its scheduling policy")
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { deferSysmon(ctx) })
	isAloneDeferred := func() bool {
		return slices.Equal([]int{sysmon}, slices.DeleteFunc(threadsByAge(), func(thread int) bool {
			attr, err := unix.SchedGetAttr(thread, 0)
			return err != nil || attr.Policy != unix.SCHED_BATCH
		}))
	}
	require.Eventually(t, isAloneDeferred, time.Minute, time.Millisecond)

	// Goroutines occupy all threads that can run them, and some new ones.
	occupied := make(chan int)
	for i := len(threadsByAge()); i >= 0; i-- {
		running.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			occupied <- unix.Gettid()
			<-ctx.Done()
		})
		thread := <-occupied
		require.NotEqual(t, sysmon, thread, "the monitor runs no goroutine")
		if i == 5 {
			changePolicy(thread, unix.SCHED_NORMAL, unix.SCHED_BATCH) // as if inherited
		}
	}
	require.Eventually(t, isAloneDeferred, time.Minute, time.Millisecond)
}
