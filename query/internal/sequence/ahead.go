package sequence

import (
	"context"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// All sessions of a node wait while one of them refills a block or renews its lease, for up to three round trips. So for a busy sequence
// the node does both in the background, when half of the block or of the lease is used.

const (
	// minAheadBlock is the size from which a block gets a successor in advance. A sequence that is rarely used stays without gaps.
	minAheadBlock = 8
	// steadyBlock is how soon half of a block must be used for that.
	steadyBlock = 5 * time.Second
)

// A renewal extends the lease of a block, and reserves some numbers after it.
type renewal struct {
	root            *catalog.Root
	q               *catalog.Sequence
	block           *block
	numbers         int64
	resets, changes uint64
}

// Keep renews the blocks of busy sequences until ctx ends. Without it Next does that when it must.
func (c *Cache) Keep(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-c.renewals:
			running.Go(func() { c.renew(ctx, r) })
		}
	}
}

// renewIfDue starts the renewal of a locked block. If Keep is not ready, a later call does.
func (c *Cache) renewIfDue(root *catalog.Root, q *catalog.Sequence, b *block) {
	if b.size < minAheadBlock || b.isRenewing || q.Cache == 1 || c.runner.IsSingleNode() {
		return
	}
	r := renewal{root: root, q: q, block: b, resets: b.resets, changes: b.changes}
	switch age := time.Since(b.taken); {
	case b.ahead.left > 0 || b.left > b.size/2 || age > steadyBlock:
		if b.left+b.ahead.left == 0 || time.Since(b.read) < blockLease/2 {
			return
		}
	case b.size > maxBlock: // a large insert has taken it
		return
	case age < busyBlock/2:
		r.numbers = min(2*b.size, maxBlock)
	default:
		r.numbers = b.size
	}
	select {
	case c.renewals <- r:
		b.isRenewing = true
	default:
	}
}

// renew runs a renewal. It ignores errors: Next meets them again, and can report them.
func (c *Cache) renew(ctx context.Context, r renewal) {
	attempt, cancel := context.WithTimeout(ctx, blockLease)
	defer cancel()
	began, isReset, ahead := time.Now(), false, numberRange{}
	err := c.runner.Run(attempt, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		state, err := r.root.SequenceState(attempt, tx, r.q, r.numbers > 0)
		// After ALTER SEQUENCE or setval, the next number is promised to a caller, and r.q may be outdated.
		if isReset = state.Resets != r.resets; err == nil && !isReset && r.numbers > 0 {
			ahead, err = reserveAfter(tx, r.root, r.q, state, r.numbers)
		}
		return err
	})
	b := r.block
	select {
	case b.locked <- struct{}{}:
		defer b.unlock()
	case <-ctx.Done():
		return
	}
	switch b.isRenewing = false; {
	case err != nil || b.changes != r.changes:
	case isReset:
		c.revoke(b)
	case r.numbers > 0:
		b.read, b.ahead = began, ahead
	default:
		b.read = began
	}
}
