package serve

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// A node's caches are outside of the Go heap, so little of that is live, and by default a busy node would collect it many times a second.

// garbageBytes returns how much a node may allocate between two collections, however small its heap is.
func garbageBytes(memoryBytes int64) int64 { return min(memoryBytes/8, 128<<20) }

// gcPercent returns the GOGC that permits at least that much garbage.
func gcPercent(garbageBytes, liveBytes int64) int {
	const runtimeMinimum = 4 << 20 // the runtime multiplies it by GOGC too
	return int(max(100, 100*garbageBytes/max(liveBytes, runtimeMinimum)))
}

// paceCollector sets GOGC now and after each collection, until ctx ends. A ballast would count as live memory, and against the limit.
func paceCollector(ctx context.Context, garbageBytes int64) {
	if ctx.Err() != nil {
		return
	}
	sizes := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(sizes)
	want := gcPercent(garbageBytes, int64(sizes[0].Value.Uint64()+sizes[1].Value.Uint64()+sizes[2].Value.Uint64()))
	if want != int(sizes[3].Value.Uint64()) { // a change stops the world
		debug.SetGCPercent(want)
	}
	runtime.AddCleanup(new(*byte), func(bytes int64) { paceCollector(ctx, bytes) }, garbageBytes)
}
