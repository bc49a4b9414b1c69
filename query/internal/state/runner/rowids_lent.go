package runner

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn"
)

// Forwarded work takes its row ids from the node of its client, so that the rows of that node stay in the order of their insertion. A
// request brings a few, and the work asks for more.

const (
	// lentRowIDs is how many ids come with a request. Most stay unused, and a node must not reserve ids faster than the time advances.
	lentRowIDs = 16
	// lendingGrowth is the factor by which each further range is larger.
	lendingGrowth = 16
	// maxLentRowIDs bounds that growth.
	maxLentRowIDs = 1 << 16
	// lendingPatience is how long the work waits for more.
	lendingPatience = time.Second

	rowIDsTopic Topic[int, int64] = "row ids"
)

// A rowIDLoan is a range of another node's row ids.
type rowIDLoan struct {
	from       txn.NodeID
	next       int64
	left, size int
}

type rowIDLoanKey struct{}

// ServeRowIDs makes the node lend row ids to others.
func (r *Runner) ServeRowIDs() {
	rowIDsTopic.Handle(r, func(_ context.Context, n int) (int64, error) { return r.ReserveRowIDs(max(n, 1)), nil })
}

// LendRowIDs returns the first of some ids for WithLentRowIDs on another node.
func (r *Runner) LendRowIDs() int64 { return r.ReserveRowIDs(lentRowIDs) }

// WithLentRowIDs returns a context in which ClientRowIDs returns those of another node. It is for one goroutine.
func WithLentRowIDs(ctx context.Context, from txn.NodeID, first int64) context.Context {
	return context.WithValue(ctx, rowIDLoanKey{}, &rowIDLoan{from, first, lentRowIDs, lentRowIDs})
}

// ClientRowIDs is ReserveRowIDs at the node of the client. If that does not answer, the ids are this node's.
func (r *Runner) ClientRowIDs(ctx context.Context, n int) int64 {
	l, _ := ctx.Value(rowIDLoanKey{}).(*rowIDLoan)
	if l == nil {
		return r.ReserveRowIDs(n)
	}
	if l.left < n {
		l.size = max(n, min(lendingGrowth*l.size, maxLentRowIDs))
		if firsts, _, err := rowIDsTopic.Ask(ctx, r, []txn.NodeID{l.from}, lendingPatience, l.size); err == nil && len(firsts) > 0 {
			l.next, l.left = firsts[0], l.size
		} else {
			l.next, l.left = r.ReserveRowIDs(l.size), l.size
		}
	}
	l.next, l.left = l.next+int64(n), l.left-n
	return l.next - int64(n)
}
