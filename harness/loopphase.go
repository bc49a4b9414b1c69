package harness

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// maxAhead bounds the operations that a phase has requested from b.Loop and not yet begun.
const maxAhead = 8

// A loopPhase is a part of a closed loop whose operations the workers share. Each worker takes its next
// operation itself, which avoids a switch of goroutines. Iterations are requested from b.Loop only when a
// worker needs them: b.Loop predicts their number from the time between its iterations, and would otherwise
// request far too many.
type loopPhase struct {
	clients      int         // workers that take part
	next         func() bool // requests one more operation; false: there is none. Called under mu
	minPerClient int         // operations that each client performs without a call of next
	// batch returns how many operations a client may take at once, given the numbers issued and completed so far. If
	// it is nil, one.
	batch func(given, done int, elapsed time.Duration) int
	begin time.Duration // when elapsed counts from, on the pool's clock

	clock     measure.Clock
	unstarted sync.WaitGroup // workers that have not started yet

	issued   atomic.Int64 // operations issued to workers; written under mu
	prefetch int64        // how many single operations are taken from next together

	_          [64]byte // separates the fields written for each operation from the read-only ones
	prefetched atomic.Int64
	_          [64]byte

	mu           sync.Mutex
	done         int           // completed operations that workers have reported; guarded by mu
	lastProgress time.Duration // when progress was last reported to the watchdog; guarded by mu
	ended        bool          // next has returned false; guarded by mu
}

// A phaseShare is the part of a phase that one worker has done.
type phaseShare struct {
	phase     *loopPhase
	taken     int // operations
	lastBatch int // operations of the last permit
	reported  int // completed operations that the worker has reported to the phase
}

// runPhase makes the workers run a phase, and returns when it is done.
func (c *clientPool) runPhase(s *loopPhase) {
	s.clock = c.clock
	s.lastProgress = s.clock.Now()
	s.prefetch = int64(min(max(s.clients/8, 1), maxAhead))
	s.issued.Add(int64(s.minPerClient * s.clients))
	if c.permits == nil {
		s.runWorker(c.workers[0])
		return
	}
	s.unstarted.Add(s.clients)
	for range s.clients {
		c.pending.Add(1)
		c.permits <- permit{phase: s}
	}
	c.drain()
}

// awaitWorkers marks the calling worker as started, and waits until all are. Otherwise the first one could finish
// very short operations before the last one starts.
func (s *loopPhase) awaitWorkers() {
	s.unstarted.Done()
	s.unstarted.Wait()
}

// stopAndAwaitWorkers ends the phase and then calls awaitWorkers, for a worker whose goroutine an operation has ended.
func (s *loopPhase) stopAndAwaitWorkers() {
	s.stop()
	s.awaitWorkers()
}

// runWorker runs a worker's part of the phase.
func (s *loopPhase) runWorker(m *worker) {
	m.share = phaseShare{phase: s, taken: s.minPerClient, lastBatch: s.minPerClient}
	if s.minPerClient > 0 {
		m.runOperations(s.clock, s.minPerClient)
	}
	for s.takePermit(m) > 0 {
		m.runOperations(s.clock, m.share.lastBatch)
	}
	m.share.phase = nil
}

// takePermit gives a worker a permit for some operations, and returns their number. 0 means that the phase has no more. A
// worker that is far ahead of the others first yields the processor.
func (s *loopPhase) takePermit(m *worker) int {
	t := &m.share
	// A client whose operations never block would keep the processor from the others, for the
	// scheduler's time slice of 10 ms.
	if share := int(s.issued.Load()) / s.clients; t.taken > share+share/8+2*t.lastBatch {
		runtime.Gosched()
	}
	t.lastBatch = 1
	if !s.takePrefetched() {
		t.lastBatch = s.fetchOperations(t)
	}
	t.taken += t.lastBatch
	return t.lastBatch
}

// takePrefetched takes one of the operations that were requested ahead, and reports whether there was one. The counter may drop
// below zero, which also means none.
func (s *loopPhase) takePrefetched() bool {
	return s.prefetched.Load() > 0 && s.prefetched.Add(-1) >= 0
}

// fetchOperations requests operations from next under the mutex, and returns how many the worker gets. 0 means that the
// phase has ended. Without batches it requests some operations ahead, for other workers. It also reports progress to the
// watchdog.
func (s *loopPhase) fetchOperations(t *phaseShare) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock() // also when next ends the goroutine
	s.done += t.taken - t.reported
	t.reported = t.taken
	if s.takePrefetched() {
		return 1 // another goroutine has asked meanwhile
	}
	if s.ended {
		return 0
	}
	now, given, batch := s.clock.Now(), s.issued.Load(), 1
	if s.batch != nil {
		batch = s.batch(int(given), s.done, now-s.begin)
	}
	want := batch
	if batch == 1 {
		want = int(s.prefetch)
	}
	for n < want && s.next() {
		n++
	}
	s.ended = n < want
	s.issued.Store(given + int64(n))
	if batch == 1 && n > 1 {
		s.prefetched.Store(int64(n - 1))
		n = 1
	}
	if now-s.lastProgress > progressInterval {
		s.lastProgress = now
		reportProgress()
	}
	return n
}

// stop ends the phase: workers take no more operations from next.
func (s *loopPhase) stop() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
}
