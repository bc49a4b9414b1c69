package sequence

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// In a cluster the numbers of an ordered sequence come from its leaseholder: see leaseholder.go. A node keeps none of them, and a call
// shares only a request that is sent after the call began. So a call gets a later number than each call that has returned before it.

// maxRequests is how many requests for one sequence a node has in flight. Further calls share the next one.
const maxRequests = 2

// A callQueue has the calls of one node for an ordered sequence.
type callQueue struct {
	requests chan struct{} // has a token for each request in flight
	server   atomic.Uint64 // the node that has answered last; 0 if none has

	mu   sync.Mutex
	open *callBatch // guarded by mu; the batch that calls can still join; may be nil
}

// A callBatch is the calls that share a request. The first of them sends it.
type callBatch struct {
	q      *catalog.Sequence
	needed int           // guarded by callQueue.mu until the request is sent
	done   chan struct{} // closed when drawn is set
	drawn  drawn         // may have fewer numbers than needed, or none
}

// drawn are numbers that have left a block or the state of a sequence.
type drawn struct {
	numbers []int64
	resets  uint64 // the catalog.SequenceState.Resets of the last one
}

// IsOrderedAcrossNodes reports whether a call of Next may be a request to another node.
func (c *Cache) IsOrderedAcrossNodes(q *catalog.Sequence) bool {
	return q.IsOrdered() && !c.runner.IsSingleNode()
}

// drawOrdered consumes the next n numbers of an ordered sequence with a key.
func (c *Cache) drawOrdered(ctx context.Context, key string, root *catalog.Root, q *catalog.Sequence, n int) (all drawn, err error) {
	queue := &c.blockFor(key).calls
	for len(all.numbers) < n { // the sequence may have wrapped around, or the sender of the batch has failed
		needed := n - len(all.numbers)
		b, offset := queue.join(q, needed)
		if offset == 0 {
			err = queue.send(ctx, b, func(n int) (numberRange, uint64, error) { return c.fetch(ctx, queue, key, root, q, n) })
		} else {
			err = b.await(ctx)
		}
		if err != nil {
			return drawn{}, err
		}
		own := b.drawn.numbers[min(offset, len(b.drawn.numbers)):]
		own = slices.Clip(own[:min(needed, len(own))])
		if all.numbers != nil {
			own = append(all.numbers, own...)
		}
		all = drawn{own, b.drawn.resets}
	}
	return all, nil
}

// join adds a call for n numbers to a batch, and returns the position of its first number there. At 0 the caller must send the batch.
func (k *callQueue) join(q *catalog.Sequence, n int) (b *callBatch, offset int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open == nil || k.open.q != q {
		k.open = &callBatch{q: q, done: make(chan struct{})}
	}
	offset = k.open.needed
	k.open.needed += n
	return k.open, offset
}

// seal keeps further calls from joining a batch, and returns how many numbers it needs.
func (k *callQueue) seal(b *callBatch) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open == b {
		k.open = nil
	}
	return b.needed
}

// send waits for the turn of a batch, and fetches its numbers. An error may be the sender's alone, so the other calls try again.
func (k *callQueue) send(ctx context.Context, b *callBatch, fetch func(n int) (numberRange, uint64, error)) error {
	defer close(b.done)
	select {
	case k.requests <- struct{}{}:
	default: // ctx.Done allocates
		wait := account.Begin(ctx)
		select {
		case k.requests <- struct{}{}:
			wait.End(account.OtherNodes)
		case <-ctx.Done():
			k.seal(b)
			return ctx.Err()
		}
	}
	defer func() { <-k.requests }()
	n := k.seal(b)
	r, resets, err := fetch(n)
	if err == nil {
		b.drawn = drawn{r.take(make([]int64, 0, n), n, b.q.Increment), resets}
	}
	return err
}

// await waits until another call has sent the batch. It only fails if ctx ends.
func (b *callBatch) await(ctx context.Context) error {
	defer account.Begin(ctx).End(account.OtherNodes)
	select {
	case <-b.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// fetch consumes up to n numbers, and at least one. If the leaseholder has none, it reserves just these by a transaction, which waits
// for the sequence's lock and meets its errors. That also ends the leaseholder's block, so the order holds while the format is raised.
func (c *Cache) fetch(ctx context.Context, queue *callQueue, key string, root *catalog.Root, q *catalog.Sequence, n int) (numberRange, uint64, error) {
	a, err := c.askLeaseholder(ctx, queue, key, request{action: actionDraw, database: root.ID(), rules: rulesOf(q), needed: int64(n)})
	if err != nil || a.count > 0 {
		return numberRange{next: a.first, left: a.count}, a.resets, err
	}
	r, err := c.reserve(ctx, root, q, int64(n))
	return r.numberRange, r.state.Resets, err
}
