package sequence

import (
	"context"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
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
	root    *catalog.Root
	q       *catalog.Sequence
	numbers int64
	resets  uint64
	done    chan renewalResult // has room for the result
}

// A renewalResult waits for the next session that locks the block. It is zero if the renewal has failed.
type renewalResult struct {
	lease   lease
	ahead   numberRange
	isReset bool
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
			running.Go(func() { r.done <- c.renew(ctx, r) })
		}
	}
}

// renewIfDue starts the renewal of a locked block. If Keep is not ready, a later call does.
func (c *Cache) renewIfDue(root *catalog.Root, q *catalog.Sequence, b *block) {
	if b.size < minAheadBlock || b.renewed != nil || c.runner.IsSingleNode() {
		return
	}
	r := renewal{root: root, q: q, resets: b.stored.Resets}
	switch age := time.Since(b.taken); {
	case b.ahead.left > 0 || b.left > b.size/2 || age > steadyBlock:
		if b.left+b.ahead.left == 0 || time.Since(b.lease.began) < blockLease/2 {
			return
		}
	case b.size > maxBlock: // a large insert has taken it
		return
	case age < busyBlock/2:
		r.numbers = min(2*b.size, maxBlock)
	default:
		r.numbers = b.size
	}
	r.done = make(chan renewalResult, 1)
	select {
	case c.renewals <- r:
		b.renewed = r.done
	default:
	}
}

// renew runs a renewal. It ignores errors: Next meets them again, and can report them.
func (c *Cache) renew(ctx context.Context, r renewal) (result renewalResult) {
	ctx, cancel := context.WithTimeout(ctx, blockLease)
	defer cancel()
	began := time.Now()
	err := c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		state, err := r.root.SequenceState(ctx, tx, r.q, r.numbers > 0)
		// After ALTER SEQUENCE or setval, the next number is promised to a caller, and r.q may be outdated.
		result = renewalResult{lease: lease{began, tx.At()}, isReset: state.Resets != r.resets}
		if err == nil && !result.isReset && r.numbers > 0 {
			var ahead reservation
			ahead, err = reserveAfter(tx, r.root, r.q, state, r.numbers)
			result.ahead = ahead.numberRange
		}
		return err
	})
	if err != nil {
		return renewalResult{}
	}
	return result
}

// pollRenewal applies the result of the block's renewal if that has ended.
func (k *block) pollRenewal() {
	select {
	case r := <-k.renewed:
		k.applyRenewal(r)
	default:
	}
}

// awaitRenewal waits for the block's renewal if one is running, and applies its result. It only fails if ctx ends.
func (k *block) awaitRenewal(ctx context.Context) error {
	if k.renewed == nil {
		return nil
	}
	defer account.Begin(ctx).End(account.Locks)
	select {
	case r := <-k.renewed:
		k.applyRenewal(r)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (k *block) applyRenewal(r renewalResult) {
	k.renewed = nil
	if r.isReset {
		k.revoke()
		return
	}
	if r.lease.began.After(k.lease.began) {
		k.lease = r.lease
	}
	if r.ahead.left > 0 {
		k.ahead = r.ahead
	}
}
