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
// each collection marks these in vain. So only a plan that has run often gets one.
type idleRuns struct {
	pool  sync.Pool
	ended atomic.Int32 // up to about youngRuns

	mu   sync.Mutex
	last any // guarded by mu; nil or a weak.Pointer, whose type importers must not see: docs/contributing.md#build-time
}

// takeRun returns an idle run, or nil.
func takeRun[T any](i *idleRuns) *T {
	if i.ended.Load() > youngRuns {
		r, _ := i.pool.Get().(*T)
		return r
	}
	last, _ := i.swapLast(nil).(weak.Pointer[T])
	return last.Value()
}

func keepRun[T any](i *idleRuns, r *T) {
	if i.ended.Load() > youngRuns || i.ended.Add(1) > youngRuns {
		i.pool.Put(r)
		return
	}
	i.swapLast(weak.Make(r))
}

func (i *idleRuns) swapLast(next any) (last any) {
	i.mu.Lock()
	defer i.mu.Unlock()
	last, i.last = i.last, next
	return last
}
