package consensus

import (
	"cmp"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// PoolOptions configures a Pool. A zero field selects its default.
type PoolOptions struct {
	// Workers is the number of goroutines that run replicas. Default: min(GOMAXPROCS, 16).
	Workers int
	// ApplyWorkers is the number of goroutines that run Apply for hosts with Options.AsyncApply.
	// They start with the first such host. Default: Workers.
	ApplyWorkers int
	// Yields is how often a worker calls runtime.Gosched before it reads its inbox, so that more
	// clients share a batch. It costs nothing on an idle machine, where Gosched returns at once.
	// Negative: never. Default: 2.
	Yields int
	// Manual starts no workers and ignores Workers: the pool has one worker, which the caller drives with Run.
	Manual bool
	// Charge, if set, returns after each pass how long the pass would have used a processor; the
	// worker sleeps for that time. With virtual time and one pool of one worker per node, a process
	// simulates many machines.
	Charge func(Work) time.Duration
	_      struct{}
}

// Work counts what a worker did in one pass.
type Work struct {
	Inputs   int // messages, completed writes, ticks and wake-ups
	Replicas int // replicas drained
}

// A Pool runs the replicas of any number of Hosts. The id of a group selects its worker, the same
// on all hosts of the pool. RawNodes therefore need no lock, and messages between replicas of a
// group in one process stay on one goroutine.
type Pool struct {
	opts      PoolOptions
	workers   []*worker
	applyPool *applyPool
	wg        sync.WaitGroup
	quit      chan struct{}
	stopped   chan struct{} // closed when all workers have returned
	once      sync.Once
}

// NewPool starts a pool.
func NewPool(o PoolOptions) (*Pool, error) {
	if o.Workers < 0 || o.Workers > 1024 {
		return nil, fmt.Errorf("consensus: option Workers is %d, expected 0 to 1024", o.Workers)
	}
	if o.ApplyWorkers < 0 {
		return nil, fmt.Errorf("consensus: option ApplyWorkers is %d, expected 0 or more", o.ApplyWorkers)
	}
	if o.Workers == 0 {
		o.Workers = min(runtime.GOMAXPROCS(0), 16)
	}
	if o.Manual {
		o.Workers = 1
	}
	o.ApplyWorkers = cmp.Or(o.ApplyWorkers, o.Workers)
	o.Yields = cmp.Or(o.Yields, 2)
	p := &Pool{opts: o, quit: make(chan struct{}), stopped: make(chan struct{})}
	p.applyPool = newApplyPool(o.ApplyWorkers)
	for i := range o.Workers {
		w := &worker{pool: p, id: i, wake: make(chan struct{}, 1)}
		p.workers = append(p.workers, w)
		if !o.Manual {
			p.wg.Go(w.loop)
		}
	}
	return p, nil
}

// Run handles inputs, deferred ones included, until none are left. It returns 0 if there was
// nothing to do. Only for a manual pool, from one goroutine.
func (p *Pool) Run() int {
	total := 0
	w := p.workers[0]
	w.mu.Lock()
	w.inbox = append(w.inbox, w.deferred...)
	w.deferred = nil
	w.mu.Unlock()
	for {
		n := w.pass()
		if n == 0 {
			return total
		}
		total += n
	}
}

// Close stops the workers. Close the hosts of the pool first.
func (p *Pool) Close() {
	p.once.Do(func() {
		close(p.quit)
		p.wg.Wait()
		close(p.stopped)
		p.applyPool.close()
	})
}

// workerOf returns the worker of a group. Fibonacci hashing spreads consecutive ids.
func (p *Pool) workerOf(g GroupID) *worker {
	h := uint64(g) * 0x9E3779B97F4A7C15 >> 32
	return p.workers[h*uint64(len(p.workers))>>32]
}
