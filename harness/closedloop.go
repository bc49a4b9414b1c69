package harness

import (
	"testing"
	"time"
)

// overdue reports whether a loop has taken far longer than requested. b.Loop predicts the number of iterations
// after one hundredth of the length, so a benchmark that becomes slower could take hours. A loop with a fixed count is
// never overdue.
func overdue(count int, length, elapsed time.Duration) bool {
	return count == 0 && elapsed > 2*length+time.Second
}

// loopInline runs a closed loop of a single client on the benchmark's goroutine. It returns the number of operations. Once
// the loop is overdue, it skips the remaining iterations.
func (c *clientPool) loopInline(b *testing.B, count int, length time.Duration) (n int) {
	m := c.workers[0]
	start := c.beginIdleTime()
	begin, reported, late := start, start, false
	for b.Loop() {
		if late {
			continue // b.Loop counts to its predicted number of iterations
		}
		n++
		m.chooseKind()
		err := m.op(&m.Client)
		end := c.clock.Now()
		if m.recordOperation(err, end-start) {
			end = m.excludeFlushTime(c.clock, end)
		}
		start = end
		if end-reported > progressInterval {
			reported = end
			late = overdue(count, length, end-begin)
			reportProgress()
		}
	}
	m.idleSince, c.loopEnd = start, c.clock.Now()
	return n
}

// runLoop runs a closed loop of several clients, and returns the number of operations. The first iteration waits for its
// operation, because b.Loop predicts from its time. Then permits for batches of operations are issued. Once the loop is
// overdue, it skips the remaining iterations.
func (c *clientPool) runLoop(b *testing.B, count int, length time.Duration) int {
	late := false
	s := loopPhase{begin: c.beginIdleTime(), clients: len(c.workers), next: func() bool { return !late && b.Loop() }}
	if !b.Loop() {
		return b.N
	}
	c.runPhase(&loopPhase{clients: 1, minPerClient: 1, next: func() bool { return false }})
	s.issued.Store(1)
	s.done = 1
	s.batch = func(given, done int, elapsed time.Duration) int {
		late = overdue(count, length, elapsed)
		return permitSize(estimateRemaining(count, length, given, done, elapsed), s.clients)
	}
	c.runPhase(&s)
	c.loopEnd = c.clock.Now()
	if !late {
		return b.N
	}
	for b.Loop() {
		continue // it counts to its predicted number of iterations
	}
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
//
// b.Loop aims for a fifth more than the requested length. If it stops earlier, the last permits are too large
// by at most an eighth of that fifth. Beyond the length the estimate is 0, which makes permits small.
func estimateRemaining(count int, length time.Duration, given, done int, elapsed time.Duration) int {
	if count > 0 {
		return count - given
	}
	length += length / 5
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
