package raftlog

import (
	"sync/atomic"
	"time"
)

// counters are the counters behind Stats.
type counters struct {
	flushes, syncs, syncNanos, bytes, segmentsMade, recycled, retired, rewritten, readBack atomic.Int64
	prepared, prepareSyncs                                                                 atomic.Int64
}

// Stats are figures of a Disk since it was opened.
type Stats struct {
	Flushes  int64         // writes of the buffer
	Syncs    int64         // flushes that synced, and syncs at segment ends
	SyncTime time.Duration // time spent in syncs; divide by Syncs for the mean
	Bytes    int64         // bytes written, including headers and padding
	// PreparedBytes and PrepareSyncs count the writes besides the log itself: zeros that
	// preallocate files or follow the end of a recovered log, headers of segments, and the syncs of
	// these and of directories. The total is Bytes + PreparedBytes and Syncs + PrepareSyncs.
	PreparedBytes, PrepareSyncs int64
	// RewrittenBytes were appended again by garbage collection. ReadBytes were read because they
	// were not in the cache.
	RewrittenBytes, ReadBytes int64
	SegmentsMade              int64 // files that became segments
	SegmentsRecycled          int64 // those made from a recycled or preallocated file
	SegmentsRetired           int64 // removed by garbage collection

	Segments   int   // present number of segments
	DiskBytes  int64 // size of those segments, without spare files
	LiveBytes  int64 // live records in them
	CacheBytes int64 // entries in the cache, including unwritten ones and truncated ones not yet evicted
	// LiveEntries is the number of live entries in all groups. Each takes at most IndexBytes of
	// memory besides the cache.
	LiveEntries int64
}

// Stats returns the present figures.
func (d *Disk) Stats() Stats {
	c := &d.stats
	s := Stats{
		Flushes: c.flushes.Load(), Syncs: c.syncs.Load(), SyncTime: time.Duration(c.syncNanos.Load()),
		Bytes: c.bytes.Load(), RewrittenBytes: c.rewritten.Load(), ReadBytes: c.readBack.Load(),
		PreparedBytes: c.prepared.Load(), PrepareSyncs: c.prepareSyncs.Load(),
		SegmentsMade: c.segmentsMade.Load(), SegmentsRecycled: c.recycled.Load(), SegmentsRetired: c.retired.Load(),
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s.Segments, s.CacheBytes, s.LiveEntries = len(d.segments), d.cache.bytes, d.liveEntries
	for _, seg := range d.segments {
		s.DiskBytes += seg.limit
		s.LiveBytes += seg.live
	}
	return s
}
