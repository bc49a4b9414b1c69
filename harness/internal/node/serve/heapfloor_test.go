package serve

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The heap's goal follows what is live, in both directions.
func TestCollectorIsPacedByTheLiveHeap(t *testing.T) {
	const garbage = 256 << 20
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	paceCollector(ctx, garbage)
	for _, size := range []uint64{8 << 20, 2 * garbage, 32 << 20} {
		held := make([]byte, size) // never written, so not resident
		require.Eventually(t, func() bool {
			runtime.GC()
			heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/goal:bytes"}}
			metrics.Read(heap)
			live, goal := float64(heap[0].Value.Uint64()), float64(heap[1].Value.Uint64())
			share := (goal - live) / max(live, garbage)
			return 0.9 < share && share < 1.1
		}, time.Minute, time.Millisecond, "with %d bytes", size)
		runtime.KeepAlive(held)
	}
}
