package mvcc

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A removed version costs readers more than one that exists: Pebble steps over it and over its tombstone, until a compaction has
// dropped both. It seeks past a range deletion, but not within the memtable that has the deletion. Pebble flushes and compacts only for
// writers, so the engine does it for readers.
const (
	// After flushVersions removals the engine flushes, at most once in flushInterval.
	flushVersions = 1 << 10
	flushInterval = 2 * time.Second
	// maxUnflushedRanges bounds the range deletions in a memtable, which sorts them all again after each new one.
	maxUnflushedRanges = 1 << 9
	// A scan is hindered if Pebble has skipped minHiddenSteps more entries for it than it has returned.
	minHiddenSteps = 1 << 8
	// compactionSteps is after how many skipped entries of hindered scans the engine compacts. They take about as long as that does.
	compactionSteps = 1 << 17
	// compactionRest is for how many times its duration a requested compaction keeps readers from requesting another.
	compactionRest = 20
)

// tombstones is what an engine knows of the cost of removed versions. It is safe for concurrent use.
type tombstones struct {
	versions, ranges atomic.Int64 // removed since the last flush
	hiddenSteps      atomic.Int64 // of hindered scans
	// The earliest times for the next of each, in Unix nanoseconds.
	nextFlush, nextCompaction atomic.Int64
}

func (t *tombstones) add(versions, ranges int) {
	t.versions.Add(int64(versions))
	t.ranges.Add(int64(ranges))
}

// restAfter follows requested compactions.
func (t *tombstones) restAfter(began time.Time) {
	t.hiddenSteps.Store(0)
	t.nextCompaction.Store(time.Now().Add(compactionRest * time.Since(began)).UnixNano())
}

// flushTombstones starts a flush if the memtable has many. Unless they hinder all readers, it waits for the end of a round.
func (e *Engine) flushTombstones(hasRoundEnded bool) {
	t := &e.tombstones
	isDue := hasRoundEnded && t.versions.Load() >= flushVersions && time.Now().UnixNano() >= t.nextFlush.Load()
	if (isDue || t.ranges.Load() >= maxUnflushedRanges) && e.Err() == nil {
		t.versions.Store(0)
		t.ranges.Store(0)
		t.nextFlush.Store(time.Now().Add(flushInterval).UnixNano())
		_, _ = dbOf(e).pebble.AsyncFlush() // fails only on a read-only database
	}
}

// countSteps adds Pebble's work for an iterator since the last call to the reads. It returns how many more entries Pebble has skipped than
// it has returned.
func (r *Reader) countSteps(of iterator) (hidden int) {
	stats := asIterator(of).Stats()
	asIterator(of).ResetStats()
	r.reads.Steps += int64(stats.InternalStats.PointCount)
	r.reads.BlockBytes += int64(stats.InternalStats.BlockBytes)
	if d := stats.InternalStats.BlockReadDuration; d > 0 {
		account.Of(r.ctx).Add(account.StorageRead, d)
	}
	const calls = pebble.InterfaceCall
	returned := stats.ForwardSeekCount[calls] + stats.ForwardStepCount[calls] + stats.ReverseSeekCount[calls] + stats.ReverseStepCount[calls]
	return int(stats.InternalStats.PointCount) - 2*returned
}

// endWalk counts the steps of an iterator that has moved from start towards end. If Pebble has skipped enough for a dead span, it returns how
// far it has come.
func (r *Reader) endWalk(it iterator, start, end string) (reached string, hasSkipped bool) {
	hidden := r.countSteps(it)
	if hidden < shortcut.DeadSpans.Limit(minDeadKeys) {
		return "", false
	}
	if asIterator(it).Valid() {
		end = keyOf(asIterator(it).Key())
	}
	if hidden >= shortcut.DeadSpans.Limit(minHiddenSteps) {
		r.noteHindered(hidden, start, end)
	}
	return end, true
}

// noteHindered has the span of a hindered scan compacted, if it is the one that completes compactionSteps. So each span is chosen in
// proportion to its cost.
func (r *Reader) noteHindered(hidden int, start, end string) {
	t := &r.s.e.tombstones
	if t.hiddenSteps.Add(int64(hidden)) < compactionSteps || time.Now().UnixNano() < t.nextCompaction.Load() {
		return
	}
	t.hiddenSteps.Store(0)
	if lower, upper := r.claim.bounds(start, end); comparer.Compare(lower, upper) < 0 {
		t.nextCompaction.Store(math.MaxInt64) // until restAfter
		r.s.e.requestCompaction(lower, upper)
	}
}
