package loadtest

import (
	"sync"
	"time"
)

// An arrival is an operation of an open loop. Its times are on the run's clock.
type arrival struct {
	due      time.Duration // when it is meant to start
	offered  time.Duration // when the generator had it ready, and at least due
	phase    *phaseState
	step     *Step     // of a recorded session; nil: the client chooses a random operation
	terminal *terminal // that waits for the operation, and has chosen it
}

// A queue has the arrivals that wait for a client, the oldest first.
type queue struct {
	mu       sync.Mutex
	arrived  sync.Cond // signals a new arrival, or the end
	arrivals []arrival // guarded by mu, as are the following
	first    int
	closed   bool
}

func newQueue() *queue {
	q := &queue{}
	q.arrived.L = &q.mu
	return q
}

// push appends an arrival, and wakes one waiting client.
func (q *queue) push(a arrival) {
	q.mu.Lock()
	if q.first > len(q.arrivals)/2 {
		q.arrivals = q.arrivals[:copy(q.arrivals, q.arrivals[q.first:])]
		q.first = 0
	}
	q.arrivals = append(q.arrivals, a)
	q.mu.Unlock()
	q.arrived.Signal()
}

// pop waits for an arrival. It returns false when none will come.
func (q *queue) pop() (arrival, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.first == len(q.arrivals) {
		if q.closed {
			return arrival{}, false
		}
		q.arrived.Wait()
	}
	a := q.arrivals[q.first]
	q.first++
	return a, true
}

// waiting returns the number of queued arrivals, and the due time of the oldest.
func (q *queue) waiting() (n int, due time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n = len(q.arrivals) - q.first; n > 0 {
		due = q.arrivals[q.first].due
	}
	return n, due
}

// close ends the queue. With drop, it removes and returns the waiting arrivals.
func (q *queue) close(drop bool) (dropped []arrival) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	if drop {
		dropped = q.arrivals[q.first:]
		q.first = len(q.arrivals)
	}
	q.arrived.Broadcast()
	return dropped
}
