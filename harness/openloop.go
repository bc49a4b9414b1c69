package harness

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// arrivalBuffer bounds the arrivals that wait for a client in a channel. Those
// beyond it wait in the generator, as the position in its schedule.
const arrivalBuffer = 1024

// An openLoopStats has a worker's measurements of an open loop, other than latencies.
type openLoopStats struct {
	lag           *measure.Recorder
	slo           *slo.Counter  // of a capacity search; nil otherwise
	idleSince     time.Duration // when the last operation ended, on the pool's clock
	completionSum float64       // sum of the completion times, in ns of the pool's clock
	// timeline covers all operations, including failed ones.
	timeline *latencyTimeline
}

// reset discards the recorded lags and completion times before a new pass.
func (o *openLoopStats) reset() {
	if o.lag != nil {
		o.lag.Discard()
	}
	o.idleSince, o.completionSum = 0, 0
}

// An arrival is an operation of an open loop. Its times are on the pool's clock.
type arrival struct {
	intendedStart time.Duration // by the schedule
	ready         time.Duration // when the generator offered it to the clients
	generatorLag  time.Duration // the delay of the generator in the time between
}

// runArrival runs an operation of an open loop. Its latency counts from when it was due, which avoids
// coordinated omission. The lag is the part of the latency that the harness caused: the delay of the generator,
// and the time between offering the operation to a free client and starting it.
//
// The clock is read again after the operation, because the check of Little's law needs a time that is
// independent of the latency.
func (m *worker) runArrival(clock measure.Clock, a arrival) {
	m.chooseKind()
	began := clock.Now()
	err := m.op(&m.Client)
	end := clock.Now()
	m.recordOperation(err, end-a.intendedStart)
	m.open.lag.Record(a.generatorLag + began - max(a.ready, m.open.idleSince))
	m.open.timeline.add(a.intendedStart, end-a.intendedStart)
	if m.open.slo != nil {
		m.open.slo.Count(a.intendedStart, end-a.intendedStart, err)
	}
	m.open.idleSince = clock.Now()
	m.open.completionSum += float64(m.open.idleSince)
}

// An openPass has the arrivals of one pass of an open loop.
type openPass struct {
	begin       time.Duration // on the pool's clock
	offered     int           // arrivals handed to the clients
	inFlightSum float64       // sum of the number of operations in flight at each arrival, including itself
	arrivalSum  float64       // sum of the times at which they were added to pending, in ns of the pool's clock
	lagSum      float64       // sum of the delays of the generator, in ns
	lastStart   time.Duration // the last intended start, from begin
	finalLag    time.Duration // delay of the generator at the last arrival
	truncated   bool          // stop ended the pass before all arrivals were offered
	backlog     int64         // operations in flight after the last arrival
	elapsed     time.Duration // from begin until the last operation ended, at least the length
}

// generateArrivals runs an open loop: count arrivals, or with a count of 0 those within length. stop, if not
// nil, is called before each arrival with the time since the start and the delay of the generator, and ends the
// pass by returning true. generateArrivals waits until all operations have ended, and returns the statistics of the pass.
//
// The generator runs on the calling goroutine. If all clients are busy and the buffer is full it waits, and
// falls behind its schedule; latencies still count from when the operations were due.
func (c *clientPool) generateArrivals(s load.Schedule, seed uint64, count int, length time.Duration, stop func(now, generatorLag time.Duration) bool) openPass {
	next := s.Starts(length, seed)
	r := openPass{begin: c.clock.Now()}
	w := pace.New(c.clock, reportProgress)
	reported := r.begin
	for _, m := range c.workers {
		m.open.timeline.reset(r.begin)
	}
	free := r.begin // since when the generator has not been waiting for clients
	for count == 0 || r.offered < count {
		offset := next()
		if count == 0 && offset >= length {
			break
		}
		due := r.begin + offset
		now := w.Until(due)
		if now-reported > progressInterval {
			reported = now
			reportProgress()
		}
		if stop != nil && stop(now-r.begin, now-due) {
			r.truncated = true
			break
		}
		r.inFlightSum += float64(c.pending.Add(1))
		full := len(c.permits) == cap(c.permits)
		c.permits <- permit{due: arrival{intendedStart: due, ready: now, generatorLag: now - max(due, free)}}
		if full {
			free = c.clock.Now()
		}
		r.offered++
		r.arrivalSum += float64(now)
		r.lagSum += float64(max(now-due, 0))
		r.lastStart, r.finalLag = offset, now-due
	}
	r.backlog = c.pending.Load()
	c.drain()
	if count == 0 && !r.truncated {
		w.Until(r.begin + length) // a run of a length lasts that long
	}
	r.elapsed = c.clock.Now() - r.begin
	return r
}

// window returns the time span of the arrivals: from the first to when the next one would have been due.
func (r *openPass) window() time.Duration {
	if r.offered < 2 {
		return r.lastStart
	}
	return r.lastStart + r.lastStart/time.Duration(r.offered-1)
}
