package machineload

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShareOfOtherPrograms(t *testing.T) {
	start := Reading{total: 100e9, others: 7e9}
	require.InDelta(t, 0.25, Reading{total: 104e9, others: 8e9}.OthersSince(start), 1e-9)
	require.Zero(t, Reading{total: 104e9, others: 6.99e9}.OthersSince(start), "the process's time is finer than the machine's")
	require.Zero(t, Reading{total: 100.02e9, others: 7.01e9}.OthersSince(start), "one tick of two says nothing")
	require.Zero(t, Reading{}.OthersSince(start))
	require.Zero(t, start.OthersSince(Reading{}))
}

func TestLinuxHasReadings(t *testing.T) {
	require.Equal(t, runtime.GOOS == "linux", Read().total > 0)
}
