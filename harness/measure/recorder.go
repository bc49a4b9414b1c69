package measure

import (
	"sync"
	"sync/atomic"
	"time"
)

// bufferedLatencies is how many latencies a Recorder buffers before it locks its Pool: 1 KiB per client, and one lock
// per 128 operations.
const bufferedLatencies = 128

// A Pool collects the latencies of many clients in one Histogram.
//
// One histogram per client would take 256 KB each. With 256 clients the live heap would grow by 64 MB, which
// changes how often the garbage collector of the tested process runs. So the clients share a histogram, and
// buffer their latencies.
//
// The zero value is ready for use.
type Pool struct {
	watched bool // fixed before the first Recorder

	mu        sync.Mutex
	h         Histogram       // guarded by mu
	interval  *intervalCounts // guarded by mu; nil unless watched
	recorders []*Recorder     // guarded by mu; empty unless watched
}

// Watch allows reading the pool while clients record: Interval and Quantiles then include all latencies so far.
// It makes Record some nanoseconds slower. Call it before the first Recorder.
func (p *Pool) Watch() {
	p.watched = true
	p.interval = newIntervalCounts()
}

// Recorder returns a recorder for one client. The first call allocates the histogram's memory, so that this
// does not happen during the measurement.
func (p *Pool) Recorder() *Recorder {
	r := &Recorder{pool: p, watched: p.watched}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.h.hdr == nil {
		p.h.hdr = newHDR()
	}
	if p.watched {
		p.recorders = append(p.recorders, r)
	}
	return r
}

// Histogram returns the flushed latencies. The caller must not use it while a Recorder of p is in use.
func (p *Pool) Histogram() *Histogram { return &p.h }

// Interval returns the latencies and the number of failed operations since the last call. p must be watched.
func (p *Pool) Interval() (c Capture, failed int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	failed = p.collectFromRecorders()
	return p.interval.capture(), failed
}

// Quantiles returns the count, the sum in nanoseconds and the quantiles qs, which must ascend, of all latencies
// so far. p must be watched. Clients that flush at the same time wait about 5 us for one pass over the buckets;
// copying them instead would take five times as long.
func (p *Pool) Quantiles(qs []float64) (count int64, sum float64, values []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.recorders {
		r.moveToPool()
	}
	return p.h.count, p.h.sum, p.h.Quantiles(qs)
}

// Failed returns the number of failed operations since the last Reset. p must be watched.
func (p *Pool) Failed() (n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.recorders {
		n += r.failed.Load() - r.failedBeforeReset
	}
	return n
}

// collectFromRecorders adds the buffered latencies of all recorders, and returns the number of failures since
// the last call.
func (p *Pool) collectFromRecorders() (failed int64) {
	for _, r := range p.recorders {
		r.moveToPool()
		n := r.failed.Load()
		failed += n - r.failedReported
		r.failedReported = n
	}
	return failed
}

// Reset removes all measurements, as at the end of a warm-up. No client may record meanwhile,
// and recorders must discard what they still buffer.
func (p *Pool) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.recorders {
		r.failedReported = r.failed.Load()
		r.failedBeforeReset = r.failedReported
	}
	p.h.Reset()
	if p.interval != nil {
		p.interval.capture()
	}
}

// record adds one latency. The caller holds mu.
func (p *Pool) record(d time.Duration) {
	p.h.Record(d)
	if p.interval != nil {
		p.interval.add(d)
	}
}

// A Recorder records the latencies of one client. It belongs to one goroutine.
type Recorder struct {
	pool    *Pool
	watched bool
	n       int
	buf     [bufferedLatencies]time.Duration

	// A watched pool reads buf while its owner appends. published is the prefix that is safe to read, consumed the
	// prefix that was read. Invariant: consumed <= published <= n.
	published atomic.Int32
	consumed  int32 // guarded by pool.mu

	failed atomic.Int64
	// Guarded by pool.mu: the failures that the pool has reported, and how many of them preceded a Reset.
	failedReported, failedBeforeReset int64
}

// Record records one latency. It reports whether it flushed the buffer, which takes a microsecond or two. A
// caller that uses the end of one operation as the start of the next must then read the clock again.
func (r *Recorder) Record(d time.Duration) (flushed bool) {
	r.buf[r.n] = d
	r.n++
	if r.watched {
		r.published.Store(int32(r.n))
	}
	if r.n < bufferedLatencies {
		return false
	}
	r.Flush()
	return true
}

// Fail counts a failed operation if the pool is watched, and does nothing otherwise. The operation's latency must
// not be recorded.
func (r *Recorder) Fail() {
	if r.watched {
		r.failed.Add(1)
	}
}

// Flush moves all buffered latencies to the Pool.
func (r *Recorder) Flush() {
	if r.n == 0 {
		return
	}
	r.pool.mu.Lock()
	for _, d := range r.buf[r.consumed:r.n] {
		r.pool.record(d)
	}
	r.clearBuffer()
	r.pool.mu.Unlock()
}

// Discard removes the buffered latencies.
func (r *Recorder) Discard() {
	r.pool.mu.Lock()
	r.clearBuffer()
	r.pool.mu.Unlock()
}

// moveToPool adds the buffered latencies that the pool has not read yet. The caller holds pool.mu and need not
// be the recorder's owner.
func (r *Recorder) moveToPool() {
	seen := r.published.Load()
	for _, d := range r.buf[r.consumed:seen] {
		r.pool.record(d)
	}
	r.consumed = seen
}

// clearBuffer empties the buffer. The caller holds pool.mu and is the recorder's owner.
func (r *Recorder) clearBuffer() {
	r.n, r.consumed = 0, 0
	r.published.Store(0)
}
