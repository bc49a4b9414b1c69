//go:build cgo

package serve

/*
#include <malloc.h>

static void set_malloc_thresholds(int map_bytes, int trim_bytes) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, map_bytes);
	mallopt(M_TRIM_THRESHOLD, trim_bytes);
#endif
}

static void trim_malloc(void) {
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
*/
import "C"

import (
	"context"
	"fmt"
	"math/bits"
	"os"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
)

// tuneMalloc makes glibc return large blocks to the kernel when they are freed. By default it raises its threshold for that up to
// 32 MiB, and the blocks of large values that pass through Pebble's cache then leave holes that double its resident size.
func tuneMalloc() { C.set_malloc_thresholds(512<<10, 4<<20) }

const (
	// trimInterval is short enough that a scan cannot touch much memory between two checks.
	trimInterval = 50 * time.Millisecond
	// maxGrowthBytes is about how much the process can grow in that time. Far below its limit it skips checks, which an idle one would notice.
	maxGrowthBytes = 48 << 20
)

// trimMalloc returns the free pages of glibc's heaps to the kernel whenever the process has more than limit bytes resident, until ctx
// ends. Each thread has its own heap, and in each the blocks that Pebble's cache evicts leave holes that other threads cannot use.
func trimMalloc(ctx context.Context, limit int64) {
	statm, err := os.Open("/proc/self/statm")
	if err != nil {
		return // the resident memory is unknown
	}
	defer statm.Close()
	for intervals := int64(1); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(consensus.UntilPulse(time.Duration(intervals) * trimInterval)):
		}
		room := limit - residentBytes(statm)
		intervals = 1 << (bits.Len64(uint64(max(1, room/maxGrowthBytes))) - 1) // with a power of two it shares the wake-ups of other loops
		if room < 0 {
			began := time.Now()
			C.trim_malloc()
			time.Sleep(min(4*time.Since(began), time.Second)) // it locks the heaps, and large ones take longer
		}
	}
}

// residentBytes returns the resident memory of the process, 0 if it is unknown.
func residentBytes(statm *os.File) int64 {
	var size, resident int64
	var text [64]byte
	n, _ := statm.ReadAt(text[:], 0) // the file may be shorter
	_, _ = fmt.Sscan(string(text[:n]), &size, &resident)
	return resident * int64(os.Getpagesize())
}
