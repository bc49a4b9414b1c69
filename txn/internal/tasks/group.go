package tasks

import "sync"

// Group counts goroutines, as a sync.WaitGroup does. Unlike that it allows Go during Wait: a client may end its transaction
// while the node closes.
type Group struct {
	mu      sync.Mutex
	running int             // guarded by mu
	waiters []chan struct{} // guarded by mu; closed when running reaches 0
}

// Go calls fn in a new goroutine.
func (t *Group) Go(fn func()) {
	t.mu.Lock()
	t.running++
	t.mu.Unlock()
	go func() {
		defer t.done()
		fn()
	}()
}

func (t *Group) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running--; t.running > 0 {
		return
	}
	for _, idle := range t.waiters {
		close(idle)
	}
	t.waiters = nil
}

// Wait returns once no goroutine is running.
func (t *Group) Wait() {
	t.mu.Lock()
	if t.running == 0 {
		t.mu.Unlock()
		return
	}
	idle := make(chan struct{})
	t.waiters = append(t.waiters, idle)
	t.mu.Unlock()
	<-idle
}
