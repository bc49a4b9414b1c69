package sequence

import (
	"context"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// A session's numbers come from the blocks of its own node, also when its work runs at another one. Otherwise they would have gaps, and
// go back. So a node takes numbers out of a block before it knows whether they are needed, and takes the unused ones back.

const (
	lendingTopic runner.Topic[loan, []int64] = "numbers"
	// lendingPatience is how long Borrow waits.
	lendingPatience = 5 * time.Second
)

// A loan is a request of Borrow.
type loan struct {
	Database      uint32
	Sequence      *catalog.Sequence
	Needed, Extra int
}

// ServeLoans makes the node answer Borrow.
func (c *Cache) ServeLoans() {
	lendingTopic.Handle(c.runner, func(ctx context.Context, l loan) ([]int64, error) {
		root := catalog.RootOf(l.Database)
		list, err := c.Next(ctx, nil, root, l.Sequence, l.Needed)
		if err != nil {
			return nil, nil //nolint:nilerr // the borrower would ask again
		}
		return append(list, c.TakeReserved(ctx, root, l.Sequence, l.Extra)...), nil
	})
}

// Borrow is Next at another node, followed there by TakeReserved for the extra numbers.
func (c *Cache) Borrow(ctx context.Context, from txn.NodeID, root *catalog.Root, q *catalog.Sequence, needed, extra int) ([]int64, error) {
	answers, _, err := lendingTopic.Ask(ctx, c.runner, []txn.NodeID{from}, lendingPatience, loan{root.ID(), q, needed, extra})
	if err != nil {
		return nil, err
	}
	if len(answers) == 0 || len(answers[0]) < needed {
		return nil, fmt.Errorf("sequence: node %d has lent no numbers of %q", from, q.Name)
	}
	return answers[0], nil
}

// TakeReserved consumes up to n of the numbers that the node has reserved already.
func (c *Cache) TakeReserved(ctx context.Context, root *catalog.Root, q *catalog.Sequence, n int) []int64 {
	b, err := c.lock(ctx, root.SequenceKey(q))
	if err != nil {
		return nil
	}
	defer b.unlock()
	if b.incarnation != q.Incarnation || b.left+b.ahead.left == 0 || !c.keepsBlock(ctx, root, q, b) {
		return nil
	}
	list := b.take(nil, n, q.Increment)
	if len(list) < n {
		b.useAhead()
		list = b.take(list, n-len(list), q.Increment)
	}
	c.renewIfDue(root, q, b)
	return list
}

// Revocations returns a count for GiveBack.
func (c *Cache) Revocations() uint64 { return c.revocations.Load() }

// GiveBack returns consumed numbers that no statement has used, in their order, if the node has given out no later ones. revocations is the result
// of Revocations before they were consumed.
func (c *Cache) GiveBack(root *catalog.Root, q *catalog.Sequence, list []int64, revocations uint64) {
	b := c.blockFor(root.SequenceKey(q))
	if !b.tryLock() { // another session takes later ones
		return
	}
	defer b.unlock()
	if b.removed || b.incarnation != q.Incarnation || c.Revocations() != revocations {
		return
	}
	for i := len(list) - 1; i >= 0; i-- {
		if n := list[i]; b.left > 0 && b.next-q.Increment != n || b.left == 0 && b.last != n {
			return
		}
		b.next, b.last = list[i], list[i]-q.Increment
		b.left++
	}
}
