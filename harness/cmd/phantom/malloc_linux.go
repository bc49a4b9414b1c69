//go:build cgo

package main

/*
#include <malloc.h>

static void set_malloc_thresholds(int map_bytes, int trim_bytes) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, map_bytes);
	mallopt(M_TRIM_THRESHOLD, trim_bytes);
#endif
}
*/
import "C"

// tuneMalloc makes glibc return large blocks to the kernel when they are freed. By default it raises its threshold for that up to
// 32 MiB, and the blocks of large values that pass through Pebble's cache then leave holes that double its resident size.
func tuneMalloc() { C.set_malloc_thresholds(512<<10, 4<<20) }
