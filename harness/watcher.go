package harness

import (
	"sync"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// shortestInterval keeps the cost of a reading, about 20 us, negligible.
	shortestInterval = 100 * time.Millisecond
	// wantedIntervals is the number of intervals of a run of known length.
	wantedIntervals = 200
	// maxIntervals bounds the memory of a run of unknown length: beyond it
	// neighbours are joined, and intervals are twice as long from then on.
	maxIntervals = 2 * wantedIntervals
)

// A latencyTrack is a pool of latencies: that of the whole run, or of one kind of operation, which is its tag.
type latencyTrack struct {
	tag  string
	pool *measure.Pool
}

// A watcher records one benchmark over time: it reads all meters at the start, after each interval and at the
// end.
type watcher struct {
	// Fixed at the start.
	b         *testing.B
	artifacts *artifactWriter
	spec      *Spec
	tracks    []latencyTrack
	first     time.Duration // length of an interval at the start
	// perLoop says that only the benchmark's goroutine may read the system's counters, because
	// its operations replace parts of the system.
	perLoop bool
	profile *profiler

	mu            sync.Mutex // guards the rest until the run has stopped
	began         time.Time  // zero until start
	meters        *measure.Meters
	scrape        *measure.Snapshot // for live metrics
	interval      time.Duration
	rows          []row // the first is the start
	spare         []*measure.Snapshot
	heldBytes     int // bytes of the captures in rows
	stopped       bool
	activeScrapes sync.WaitGroup // scrapes that are calling Counters; grows under mu until stopped

	halt chan struct{} // closed to end the goroutine; nil without one
	done chan struct{}

	// Written by the benchmark's goroutine after the run.
	elapsed  time.Duration
	invalid  string // why the sample must not be used
	kinds    []artifact.Kind
	findings []artifact.Observation
	account  *accounting.Account // may be nil
}

// A row has the meters at the end of an interval. Counters are cumulative, so that two rows are merged by
// dropping the first.
type row struct {
	at       time.Duration
	snapshot *measure.Snapshot
	counters Counters
	disk     diskUse
	captures []measure.Capture
	failed   []int64
	held     int // bytes of the earlier captures, which the heap reading includes
}

// size returns the bytes that r adds to the heap during the run.
func (r *row) size() (n int) {
	for i := range r.captures {
		n += r.captures[i].Size()
	}
	return n
}

// newWatcher returns a watcher of b, registers it to write the artifacts when b ends, and starts its profiles. It returns
// nil if the run has no artifacts, live metrics or drift detection. It must be called before the costs are measured, because
// it allocates.
func newWatcher(b *testing.B, s *Spec, perLoop bool, tracks ...latencyTrack) *watcher {
	l := activeArtifactWriter.Load()
	if l == nil {
		return nil
	}
	_, length := benchtime()
	w := &watcher{
		b: b, artifacts: l, spec: s, tracks: tracks, perLoop: perLoop,
		interval: max(shortestInterval, length/wantedIntervals),
		meters:   measure.OpenMeters(),
	}
	w.first = w.interval
	w.scrape = w.meters.NewSnapshot()
	// b.Loop runs up to a fifth longer than asked.
	rows := min(int(length+length/4)/int(w.interval)+4, maxIntervals)
	for range rows {
		w.spare = append(w.spare, w.meters.NewSnapshot())
	}
	w.rows = make([]row, 0, maxIntervals+1)
	l.setWatcher(w)
	w.profile = startProfiles(b, l)
	return w
}

// setWatcher makes w the watcher of its benchmark, whose artifacts it writes when the benchmark ends. It stops and
// replaces the watcher of an earlier run in the same benchmark.
func (l *artifactWriter) setWatcher(w *watcher) {
	l.mu.Lock()
	before := l.open[w.b]
	l.open[w.b] = w
	l.mu.Unlock()
	if before != nil {
		before.stop()
		before.meters.Close()
		return
	}
	b := w.b
	b.Cleanup(func() {
		l.mu.Lock()
		last := l.open[b]
		delete(l.open, b)
		l.mu.Unlock()
		last.stop()
		last.writeArtifacts()
	})
}

// start takes the first reading, and starts the goroutine that takes the others unless the loop does that.
func (w *watcher) start() {
	if w == nil {
		return
	}
	w.mu.Lock()
	w.began = time.Now()
	w.mu.Unlock()
	w.addRow()
	if w.perLoop {
		return
	}
	w.halt, w.done = make(chan struct{}), make(chan struct{})
	go w.takeReadings()
}

// takeReadings takes a reading at the end of each interval.
func (w *watcher) takeReadings() {
	defer close(w.done)
	ticker := time.NewTicker(w.first)
	defer ticker.Stop()
	for {
		select {
		case <-w.halt:
			return
		case <-ticker.C:
			if longer, changed := w.addRow(); changed {
				ticker.Reset(longer)
			}
		}
	}
}

// readIfDue takes a reading if one is due. Loops that are watched without a goroutine call it between
// operations.
func (w *watcher) readIfDue() {
	if w == nil {
		return
	}
	w.mu.Lock()
	due := time.Since(w.began)-w.rows[len(w.rows)-1].at >= w.interval
	w.mu.Unlock()
	if due {
		w.addRow()
	}
}

// addRow reads all meters and appends them as a row. If the rows are at their capacity it first merges them in
// pairs, which doubles the interval; changed is then set.
func (w *watcher) addRow() (interval time.Duration, changed bool) {
	var c Counters
	if w.spec.Counters != nil {
		c = w.spec.Counters()
	}
	disk := w.readDiskUse()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rows) == cap(w.rows) {
		w.mergeRows()
		changed = true
	}
	r := row{snapshot: w.spareSnapshot(), counters: c, disk: disk, held: w.heldBytes}
	w.meters.Read(r.snapshot)
	r.at = r.snapshot.At.Sub(w.began)
	for _, t := range w.tracks {
		capture, failed := t.pool.Interval()
		r.captures = append(r.captures, capture)
		r.failed = append(r.failed, failed)
	}
	w.rows = append(w.rows, r)
	w.heldBytes += r.size()
	return w.interval, changed
}

// spareSnapshot returns a snapshot that can be reused for the next reading.
func (w *watcher) spareSnapshot() *measure.Snapshot {
	if n := len(w.spare); n > 0 {
		s := w.spare[n-1]
		w.spare = w.spare[:n-1]
		return s
	}
	return w.meters.NewSnapshot()
}

// mergeRows merges the intervals in pairs. The first row is the start of the run and remains.
func (w *watcher) mergeRows() {
	kept := 1
	for i := 1; i+1 < len(w.rows); i += 2 {
		early, late := &w.rows[i], w.rows[i+1]
		for t := range late.captures {
			late.captures[t].Add(early.captures[t])
			late.failed[t] += early.failed[t]
		}
		w.spare = append(w.spare, early.snapshot)
		w.rows[kept] = late
		kept++
	}
	clear(w.rows[kept:])
	w.rows = w.rows[:kept]
	w.heldBytes = 0
	for i := range w.rows {
		w.heldBytes += w.rows[i].size()
	}
	w.interval *= 2
}

// stop takes the last reading, ends the goroutine and stops the profiles. It may be called twice.
func (w *watcher) stop() {
	if w == nil || w.stopped {
		return
	}
	if w.halt != nil {
		close(w.halt)
		<-w.done
	}
	if !w.began.IsZero() {
		w.addRow()
	}
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	w.activeScrapes.Wait() // the benchmark may close its system now
	if err := w.profile.stop(); err != nil {
		w.artifacts.reportWriteError(w.b, err)
	}
}
