package backup

import (
	"context"
	"sync"
)

// A queue distributes items to workers, which can add more.
type queue[T any] struct {
	mu     sync.Mutex
	more   *sync.Cond
	items  []T // guarded by mu
	busy   int // guarded by mu
	err    error
	cancel context.CancelCauseFunc
}

// processInParallel calls do for all items, in several goroutines, and returns the first error. do can add items.
func processInParallel[T any](ctx context.Context, workers int, items []T, do func(ctx context.Context, item T, add func(T)) error) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	q := &queue[T]{items: items, cancel: end}
	q.more = sync.NewCond(&q.mu)
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for item, ok := q.next(ctx); ok; item, ok = q.next(ctx) {
				q.done(do(ctx, item, q.add))
			}
		})
	}
	all.Wait()
	if q.err != nil {
		return q.err
	}
	return context.Cause(ctx)
}

// next waits for an item, takes it from the queue and counts it as busy until done is called. It returns false when there will
// be no more, after an error, or if ctx has ended.
func (q *queue[T]) next(ctx context.Context) (item T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.items) == 0 && q.busy > 0 && q.err == nil {
		q.more.Wait()
	}
	if len(q.items) == 0 || q.err != nil || ctx.Err() != nil {
		return item, false
	}
	item, q.items = q.items[0], q.items[1:]
	q.busy++
	return item, true
}

// add appends an item and wakes a waiting worker.
func (q *queue[T]) add(item T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = append(q.items, item)
	q.more.Signal()
}

// done marks an item as finished. The first error cancels all workers.
func (q *queue[T]) done(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.busy--; err != nil && q.err == nil {
		q.err = err
		q.cancel(err)
	}
	q.more.Broadcast()
}

// workersOrDefault replaces a number of workers that is not set.
func workersOrDefault(n, byDefault int) int {
	if n <= 0 {
		return byDefault
	}
	return n
}
