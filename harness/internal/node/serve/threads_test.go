package serve

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpareThread(t *testing.T) {
	cpus := runtime.NumCPU()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cpus))
	unset, own := func(string) string { return "" }, WithOwnProcess(t.Context())
	addSpareThread(t.Context(), unset)
	require.Equal(t, cpus, runtime.GOMAXPROCS(0), "an embedded node")
	addSpareThread(own, func(string) string { return "2" })
	require.Equal(t, cpus, runtime.GOMAXPROCS(0), "GOMAXPROCS is set")
	require.False(t, wantsSpareThread(2, 8, ""), "a CPU quota")
	addSpareThread(own, unset)
	require.Equal(t, cpus+1, runtime.GOMAXPROCS(0))
}
