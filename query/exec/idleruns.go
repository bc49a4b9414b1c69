package exec

import (
	"sync"
	"sync/atomic"
	"weak"
)

// youngRuns is for how many runs a plan keeps only the last one, until the next garbage collection.
const youngRuns = 32

// idleRuns keeps the ended runs of a plan, for their buffers. It is safe for concurrent use.
//
// A sync.Pool that was used stays reachable for two collections, and with it the plan and all its buffers. If statements do not recur,
// that is most of the live heap. So only a plan that has run often gets one.
type idleRuns[T any] struct {
	pool  sync.Pool
	ended atomic.Int32 // up to about youngRuns

	mu   sync.Mutex
	last weak.Pointer[T] // guarded by mu
}

// take returns an idle run, or nil.
func (i *idleRuns[T]) take() *T {
	if i.ended.Load() > youngRuns {
		r, _ := i.pool.Get().(*T)
		return r
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	r := i.last.Value()
	i.last = weak.Pointer[T]{}
	return r
}

func (i *idleRuns[T]) put(r *T) {
	if i.ended.Load() > youngRuns || i.ended.Add(1) > youngRuns {
		i.pool.Put(r)
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.last = weak.Make(r)
}
