package tasks

import (
	"runtime"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/consensus"
)

// ForEach calls fn for 0 to n-1 concurrently, and returns when all calls have. No call waits for
// another one to return. Calls that do not block run one after the other on few goroutines, because
// starting a goroutine costs more than a short call.
func (q *Queue) ForEach(n int, fn func(i int)) {
	if n < 2 {
		if n > 0 {
			fn(0)
		}
		return
	}
	c := &parallelCalls{n: n, fn: fn}
	c.returned.Add(n)
	q.mu.Lock()
	q.open, q.waiting = append(q.open, c), q.waiting+n
	for c.next < n {
		q.makeNext(c)
	}
	q.mu.Unlock()
	c.returned.Wait()
}

// A parallelCalls is the state of ForEach.
type parallelCalls struct {
	n        int
	next     int // guarded by the mu of the Queue
	fn       func(i int)
	returned sync.WaitGroup
}

// A Queue has a node's calls that have not begun. While there are any, some goroutines are always about to start. They take over
// as soon as a processor is free, for example because a call blocks. All callers share them, so a busy node starts few in vain.
type Queue struct {
	stacks consensus.StackPool // for requests that their callers wait for

	mu       sync.Mutex
	open     []*parallelCalls // guarded by mu; the oldest first
	waiting  int              // guarded by mu; their calls that have not begun
	ready    int              // guarded by mu; goroutines that have not started to run
	maxReady int              // guarded by mu
	workFunc func()           // guarded by mu; the method value work, kept to allocate it once
}

// makeNext makes the next call of c, after it has started goroutines that take over if the call blocks. The caller holds mu, which is
// released during the call.
func (q *Queue) makeNext(c *parallelCalls) {
	if q.workFunc == nil {
		q.workFunc, q.maxReady = q.work, max(1, runtime.GOMAXPROCS(0)-1)
	}
	i := c.next
	c.next++
	q.waiting--
	if c.next == c.n {
		q.open = slices.DeleteFunc(q.open, func(other *parallelCalls) bool { return other == c })
	}
	more := max(0, min(q.maxReady, q.waiting)-q.ready)
	q.ready += more
	q.mu.Unlock()
	for range more {
		q.stacks.Go(q.workFunc)
	}
	c.fn(i)
	c.returned.Done()
	q.mu.Lock()
}

// work is the body of an additional goroutine.
func (q *Queue) work() {
	q.mu.Lock()
	q.ready--
	for len(q.open) > 0 {
		q.makeNext(q.open[0])
	}
	q.mu.Unlock()
}

// Start calls fn in another goroutine, which has a grown stack if one is idle.
func (q *Queue) Start(fn func()) { q.stacks.Go(fn) }

// Close ends the idle goroutines.
func (q *Queue) Close() { q.stacks.Close() }
