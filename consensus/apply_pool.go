package consensus

import (
	"sync"
)

// An applyPool applies entries to machines whose Apply may wait for a disk. A replica hands out one
// task at a time, so tasks of one replica never overlap.
type applyPool struct {
	size     int
	mu       sync.Mutex
	notEmpty sync.Cond
	started  bool         // guarded by mu
	closed   bool         // guarded by mu
	tasks    []*applyTask // guarded by mu
	wg       sync.WaitGroup
}

func newApplyPool(size int) *applyPool {
	p := &applyPool{size: size}
	p.notEmpty.L = &p.mu
	return p
}

// start starts the goroutines of the pool when it is first used.
func (p *applyPool) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.started {
		return
	}
	p.started = true
	for range p.size {
		p.wg.Go(p.loop)
	}
}

// loop applies queued tasks until the pool is closed and its queue is empty.
func (p *applyPool) loop() {
	var scratch applyBatch
	for {
		p.mu.Lock()
		for len(p.tasks) == 0 && !p.closed {
			p.notEmpty.Wait()
		}
		if len(p.tasks) == 0 {
			p.mu.Unlock()
			return
		}
		t := p.tasks[0]
		p.tasks = p.tasks[1:]
		p.mu.Unlock()
		t.run(&scratch)
		t.r.runOnWorker(func() { t.r.asyncApplyDone(t); t.r.markDirty() })
		t.r.host.wg.Done()
	}
}

// submit queues a task. Its replica keeps later entries in applyBacklog until asyncApplyDone.
func (p *applyPool) submit(t *applyTask) {
	t.r.applying = true
	t.r.machineUsers++
	t.r.host.wg.Add(1)
	p.mu.Lock()
	p.tasks = append(p.tasks, t)
	p.mu.Unlock()
	p.notEmpty.Signal()
}

// asyncApplyDone completes a task of the pool on the replica's worker. Then it applies the backlog, and continues a
// snapshot installation that waits for the machine. If the replica or host has stopped, it only releases the machine and
// completes the batches of a failed task.
func (r *replica) asyncApplyDone(t *applyTask) {
	r.applying = false
	r.releaseMachine()
	if r.stopped || r.host.dead.Load() {
		if t.err != nil {
			t.failBatches(t.err)
		}
		return
	}
	r.applyDone(t)
	for len(r.applyBacklog) > 0 && !r.applying && !r.stopped {
		m := r.applyBacklog[0]
		r.applyBacklog = r.applyBacklog[1:]
		r.apply(m)
	}
	r.runInstall()
}

// close stops the pool. It waits until the queued tasks are applied and the goroutines have returned.
func (p *applyPool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.notEmpty.Broadcast()
	p.wg.Wait()
}
