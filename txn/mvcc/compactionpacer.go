package mvcc

import (
	"runtime/metrics"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Compactions are less urgent than requests that need the same processors. So a compaction pauses after each slice of
// work while goroutines wait for processors. It does not pause if it falls behind, because each sublevel of L0 slows
// down reads.
const (
	paceSlice = 2 * time.Millisecond
	// pacePause is the length of a pause in slices.
	pacePause = 5
	// paceSample is the interval between two measurements.
	paceSample = 50 * time.Millisecond
	// contendedWait defines contention: more than a tenth of the goroutines wait at least this long for a processor.
	contendedWait = 100 * time.Microsecond
	// maxSublevels is the number of sublevels of L0 from which on compactions do not pause.
	maxSublevels = 20
)

// A pacer slows compactions down. It is safe for concurrent use.
type pacer struct {
	contended, behind func() bool
	now               func() time.Time
	sleep             func(time.Duration)

	mu      sync.Mutex
	began   time.Time // guarded by mu; start of the present slice
	sampled time.Time // guarded by mu
	yields  bool      // guarded by mu; result of the last measurement
}

// newPacer returns a pacer. It does not slow down compactions while db returns nil.
func newPacer(db func() *pebble.DB) *pacer {
	return &pacer{contended: newContentionDetector(), now: time.Now, sleep: time.Sleep, behind: func() bool {
		d := db()
		return d == nil || d.Metrics().Levels[0].Sublevels >= maxSublevels
	}}
}

// pauseIfDue is called after each write of a compaction. After a slice of work it sleeps pacePause times as long, if
// processors are contended and compactions are not behind.
func (p *pacer) pauseIfDue() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	worked := now.Sub(p.began)
	switch {
	case worked < paceSlice:
		return
	case worked > paceSample: // the compaction has just begun, or was waiting itself
		p.began = now
		return
	}
	if now.Sub(p.sampled) > paceSample {
		p.sampled, p.yields = now, p.contended() && !p.behind()
	}
	if p.yields {
		p.sleep(pacePause * worked)
	}
	p.began = p.now()
}

// newContentionDetector returns a function that reports whether processors were contended since its last call.
func newContentionDetector() func() bool {
	sample := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	var last []uint64
	return func() bool {
		metrics.Read(sample)
		if sample[0].Value.Kind() != metrics.KindFloat64Histogram {
			return false
		}
		h := sample[0].Value.Float64Histogram()
		all, long := uint64(0), uint64(0)
		for i, n := range h.Counts {
			if last != nil {
				n -= last[i]
			}
			all += n
			if h.Buckets[i] >= contendedWait.Seconds() {
				long += n
			}
		}
		last = append(last[:0], h.Counts...)
		return 10*long > all
	}
}
