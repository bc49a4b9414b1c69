package nodeload

import (
	"os"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

func TestEachThreadIsConfined(t *testing.T) {
	cpus := ownCPUs()
	expect := func(kind Kind, want int) {
		require.NoError(t, cpus.use(&Request{Kind: kind, Place: runtime.NumCPU() - 1, Places: runtime.NumCPU()}))
		threads, err := os.ReadDir("/proc/self/task")
		require.NoError(t, err)
		for _, thread := range threads {
			var allowed unix.CPUSet
			id, _ := strconv.Atoi(thread.Name())
			require.NoError(t, unix.SchedGetaffinity(id, &allowed))
			require.Equal(t, want, allowed.Count())
		}
	}
	expect(HalfCPUs, max(min(cpus.threads, runtime.NumCPU())/2, 1))
	if cpus.threads >= runtime.NumCPU() {
		half := machineload.OwnAffinity()
		expect(OwnCPUs, 1)
		require.Equal(t, runtime.NumCPU() == 1, machineload.OwnAffinity() == half, "the last node gets the last CPU")
	}
	expect(AllCPUs, runtime.NumCPU())
	require.Equal(t, cpus.threads, runtime.GOMAXPROCS(0))
}

func TestSharesCoverAllCPUs(t *testing.T) {
	for cpus, want := range map[int][][2]int{1: {{0, 1}, {0, 1}}, 2: {{0, 1}, {0, 2}, {1, 2}}, 6: {{0, 2}, {2, 4}, {4, 6}}, 8: {{0, 8}}} {
		for place, share := range want {
			from, to := shareOf(cpus, place, len(want))
			require.Equal(t, share, [2]int{from, to})
		}
	}
}
