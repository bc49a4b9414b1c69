package linger_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/internal/linger"
)

// yields returns for how many of 1,000 batches a policy yields, if its nth yield takes some time and adds grow(n) to the batch.
func yields(p *linger.Policy, takes time.Duration, grow func(n int) int) (n int) {
	for range 1000 {
		isFirst := true
		p.Wait(func() int {
			if !isFirst {
				time.Sleep(takes) // in virtual time: Wait counts this call as a part of its yield
				return grow(n)
			}
			isFirst = false
			n++
			return 0
		})
	}
	return n
}

func TestPolicyLingersWhileBatchesGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		oneIn := func(k int) func(int) int { return func(n int) int { return max(0, 1-n%k) } }
		p := linger.Policy{CPUTime: func() time.Duration { return 0 }}
		require.Less(t, yields(&p, 0, func(int) int { return 0 }), 40, "idle")
		require.Greater(t, yields(&p, 0, oneIn(1)), 950, "busy")
		require.Equal(t, 1000, yields(&p, 0, oneIn(3)), "some batches grow")
		require.Less(t, yields(&p, 0, oneIn(20)), 100, "few batches grow")
		require.Greater(t, yields(&p, time.Millisecond, oneIn(1)), 950, "busy again")
		require.Less(t, yields(&p, 3*time.Millisecond, oneIn(1)), 15, "another program keeps the CPU")
		require.Zero(t, yields(&p, 3*time.Millisecond, oneIn(1)), "no time has passed since")
		time.Sleep(time.Second) // in virtual time, past the pause that follows a long yield
		require.Greater(t, yields(&p, 0, oneIn(1)), 950, "that program has ended")
		began := time.Now()
		p.CPUTime = func() time.Duration { return time.Since(began) / 2 }
		time.Sleep(time.Minute) // in virtual time, so that the next measurement finds a busy process
		require.Equal(t, 1000, yields(&p, 3*time.Millisecond, oneIn(1)), "it waits for time slices anyway")
		require.Less(t, yields(&p, 10*time.Millisecond, oneIn(1)), 15, "but not for so long")
	})
}
