package raftlog

import (
	"fmt"
	"log/slog"
	"time"
)

// Options configures a Disk. A zero field selects its default.
type Options struct {
	// MinSegmentBytes is the size of the first segment. Each further one doubles up to
	// MaxSegmentBytes, so that a store with little traffic stays small. From 4 KiB to
	// MaxSegmentBytes. Default: 1 MiB, or MaxSegmentBytes if that is less.
	MinSegmentBytes int64
	// MaxSegmentBytes bounds the size of a segment. A larger entry gets a segment of its own. From
	// 4 KiB to 1 GiB. Default: 64 MiB.
	MaxSegmentBytes int64
	// CacheBytes bounds the written entries that a Disk keeps in memory for all groups. Others are
	// read from the segments. Entries not yet written are always in memory. Default: 64 MiB.
	CacheBytes int64
	// CacheTime is how long a written entry stays in the cache if there is room. Later flushes evict it, within about
	// twice that time. Default: no limit.
	CacheTime time.Duration
	// MaxBufferBytes is the size of the buffer at which the flusher writes it even if no Completion
	// waits. Append never blocks: a caller that may outrun the disk should check Buffered. Default:
	// 1 MiB.
	MaxBufferBytes int64
	// Inline starts no goroutines: the caller calls Flush, and segments are not preallocated. For
	// file systems in memory and for manual scheduling.
	Inline bool
	// Unprepared creates segments when they are needed and lets them grow. For file systems in
	// memory, where preallocation has no benefit.
	Unprepared bool
	// Delay returns the simulated latency of a write of so many bytes, with or without a sync. The
	// flusher sleeps that long without holding a mutex. Not allowed with Inline. Default: none.
	Delay func(bytes int, sync bool) time.Duration
	// Logger receives messages about recovery and about the error that stops the Disk. Default:
	// none.
	Logger *slog.Logger

	_ struct{} // requires keyed literals, so that fields can be added
}

const (
	minSegmentLimit = 4 << 10
	maxSegmentLimit = 1 << 30
)

// validate sets defaults and validates the fields.
func (o *Options) validate() error {
	for _, f := range []struct {
		field *int64
		value int64
	}{
		{&o.MaxSegmentBytes, 64 << 20},
		{&o.CacheBytes, 64 << 20},
		{&o.MaxBufferBytes, 1 << 20},
	} {
		if *f.field == 0 {
			*f.field = f.value
		}
	}
	if o.MinSegmentBytes == 0 {
		o.MinSegmentBytes = min(1<<20, o.MaxSegmentBytes)
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	switch {
	case o.MaxSegmentBytes < minSegmentLimit || o.MaxSegmentBytes > maxSegmentLimit:
		return fmt.Errorf("raftlog: MaxSegmentBytes: %d, expected %d to %d", o.MaxSegmentBytes, minSegmentLimit, maxSegmentLimit)
	case o.MinSegmentBytes < minSegmentLimit || o.MinSegmentBytes > o.MaxSegmentBytes:
		return fmt.Errorf("raftlog: MinSegmentBytes: %d, expected %d to MaxSegmentBytes (%d)", o.MinSegmentBytes, minSegmentLimit, o.MaxSegmentBytes)
	case o.CacheBytes < 0:
		return fmt.Errorf("raftlog: CacheBytes: %d, expected at least 1, or 0 for the default", o.CacheBytes)
	case o.CacheTime < 0:
		return fmt.Errorf("raftlog: CacheTime: %v, expected a positive duration, or 0 for no limit", o.CacheTime)
	case o.MaxBufferBytes < 0:
		return fmt.Errorf("raftlog: MaxBufferBytes: %d, expected at least 1, or 0 for the default", o.MaxBufferBytes)
	case o.Inline && o.Delay != nil:
		return fmt.Errorf("raftlog: Delay: set together with Inline, expected one of them: there is no flusher to sleep")
	}
	return nil
}
