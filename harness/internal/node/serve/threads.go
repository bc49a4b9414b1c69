package serve

import (
	"context"
	"runtime"
)

// addSpareThread lets the Go runtime run one thread more than there are CPUs. A thread that syncs the Raft log keeps its place in Go's
// scheduler until the runtime notices that it blocks. Under a load of commits that is much of the time, and a CPU would be idle.
func addSpareThread(ctx context.Context, getenv func(string) string) {
	if ctx.Value(ownsProcess{}) != nil && wantsSpareThread(runtime.GOMAXPROCS(0), runtime.NumCPU(), getenv("GOMAXPROCS")) {
		runtime.GOMAXPROCS(runtime.NumCPU() + 1)
	}
}

// wantsSpareThread is false if the user has chosen the number of threads, or if the runtime has lowered it for a CPU quota: more
// threads would use that up early, and the kernel would then pause all of them.
func wantsSpareThread(threads, cpus int, chosen string) bool { return chosen == "" && threads == cpus }
