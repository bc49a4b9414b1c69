package harness

import (
	"testing"
	"time"
)

// A clockedLoop is b.Loop with an end by the clock. b.Loop alone predicts a number of iterations after one hundredth of
// the length and adds a fifth, so a benchmark that becomes slower could take hours.
type clockedLoop struct {
	b      *testing.B    // nil in a second pass, which only the clock ends
	count  int           // iterations; 0 means length
	length time.Duration // to run for
	ended  bool          // b.Loop has returned false, and must not be called again
}

func newClockedLoop(b *testing.B) *clockedLoop {
	l := &clockedLoop{b: b}
	l.count, l.length = benchtime()
	return l
}

// next reports whether another iteration is due, when the loop has run for the given time.
func (l *clockedLoop) next(elapsed time.Duration) bool {
	if l.count == 0 && elapsed >= l.length && elapsed > 0 {
		return false
	}
	l.ended = l.ended || l.b != nil && !l.b.Loop()
	return !l.ended
}

// finish lets b.Loop count to its prediction, as package testing demands, and puts n on the benchmark's line. The
// counting takes time, so the measurement must have stopped.
func (l *clockedLoop) finish(n int) {
	for !l.ended {
		l.ended = !l.b.Loop()
	}
	l.b.N = n //nolint:staticcheck // the loop is over: from here on it is the number on the line
}

// runClocked runs a closed loop, and returns the number of operations.
func (c *clientPool) runClocked(l *clockedLoop) int {
	if len(c.workers) == 1 {
		return c.loopInline(l)
	}
	return c.runLoop(l)
}

// loopInline runs a closed loop of a single client on the benchmark's goroutine. It returns the number of operations.
func (c *clientPool) loopInline(l *clockedLoop) (n int) {
	m := c.workers[0]
	start := c.beginIdleTime()
	begin, reported := start, start
	for ; l.next(start - begin); n++ {
		m.chooseKind()
		err := m.op(&m.Client)
		end := c.clock.Now()
		if m.recordOperation(err, end-start) {
			end = m.excludeFlushTime(c.clock, end)
		}
		start = end
		if end-reported > progressInterval {
			reported = end
			reportProgress()
		}
	}
	m.idleSince, c.loopEnd = start, c.clock.Now()
	return n
}

// runLoop runs a closed loop of several clients, and returns the number of operations. The first iteration waits for its
// operation, because b.Loop predicts from its time. Then permits for batches of operations are issued.
func (c *clientPool) runLoop(l *clockedLoop) int {
	var elapsed time.Duration // at the last request for a permit
	s := loopPhase{begin: c.beginIdleTime(), clients: len(c.workers), next: func() bool { return l.next(elapsed) }}
	if !l.next(0) {
		return 0
	}
	c.runPhase(&loopPhase{clients: 1, minPerClient: 1, next: func() bool { return false }})
	s.issued.Store(1)
	s.done = 1
	s.batch = func(given, done int, now time.Duration) int {
		elapsed = now
		return permitSize(estimateRemaining(l.count, l.length, given, done, now), s.clients)
	}
	c.runPhase(&s)
	c.loopEnd = c.clock.Now()
	return int(s.issued.Load())
}

// repeatLoop runs a second pass with as many operations as the first, which took the given time. It issues
// permits of the same size, so that both passes measure the same. A permit takes at most progressInterval, so that the
// watchdog sees progress.
func (c *clientPool) repeatLoop(count int, took time.Duration) {
	s := loopPhase{begin: c.beginIdleTime(), clients: len(c.workers)}
	pace := float64(count) / float64(s.clients) / max(took.Seconds(), 1e-9) // of one client
	atOnce := int(min(max(pace*progressInterval.Seconds(), 1), maxBatch))
	s.batch = func(given, _ int, _ time.Duration) int { return min(permitSize(count-given, s.clients), atOnce) }
	rest := count
	s.next = func() bool {
		rest--
		return rest >= 0
	}
	c.runPhase(&s)
	c.loopEnd = c.clock.Now()
}

// estimateRemaining estimates how many iterations of b.Loop remain: the exact number with a count, otherwise an
// estimate from the rate so far. given is the number of issued operations, and done that of finished ones.
//
// Issued but unfinished operations must not count: at the beginning these are nearly all, so permits would grow
// within one round trip, and b.Loop, which would see iterations that take no time, would request a hundred
// times too many. For the same reason the estimate is at most the number of finished operations.
func estimateRemaining(count int, length time.Duration, given, done int, elapsed time.Duration) int {
	if count > 0 {
		return count - given
	}
	if elapsed <= 0 || elapsed >= length {
		return 0
	}
	return int(min(float64(done)/float64(elapsed)*float64(length-elapsed), float64(done)))
}

// maxBatch bounds the operations of a permit. Beyond it, the cost of a permit is negligible next to the clock
// readings.
const maxBatch = 256

// permitSize returns how many of the remaining iterations one permit covers: at most an eighth of a client's
// share, so that at the end no client waits long for another one's last permit.
func permitSize(left, clients int) int {
	return min(max(left/clients/8, 1), maxBatch)
}
