package txn

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A query of a hashed table makes a call for each bucket, and a shard often has many of these. For a few rows the message costs more than
// the call. So the calls for another node share a request, which is routed to the shard of the first one.

// An openBatch is a request that can take further calls.
type openBatch struct {
	to       NodeID
	first    int // index of its first call
	argBytes int
}

// batchCalls returns, for the first call of each request, the indexes of all its calls, and nothing for the others. It returns nil if
// no calls share a request.
func (t *Tx) batchCalls(calls []Call) (batches [][]int) {
	if len(calls) < 2 || t.readsFollowers || !shortcut.BatchedCalls.On() {
		return nil
	}
	var few [32]openBatch
	var to NodeID
	var shard meta.Span
	open := few[:0]
	for i := range calls {
		c := &calls[i]
		if i == 0 || !shard.Contains(c.Start) {
			to, shard = t.c.n.LeaderOf(c.Start)
		}
		if to == t.c.n.ID() || c.End == "" || !isInside(protocol.CallSpan(c), shard) {
			continue
		}
		j := slices.IndexFunc(open, func(b openBatch) bool { return b.to == to })
		if j < 0 {
			open = append(open, openBatch{to, i, len(c.Arg)})
			continue
		}
		b := &open[j]
		b.argBytes += len(c.Arg)
		if b.argBytes > protocol.MaxBatchedArgBytes || (batches != nil && len(batches[b.first]) >= shortcut.BatchedCalls.Limit(protocol.MaxBatchedCalls)) {
			*b = openBatch{to, i, len(c.Arg)}
			continue
		}
		if batches == nil {
			batches = singleCalls(len(calls))
		}
		batches[b.first], batches[i] = protocol.AppendFew(batches[b.first], i), nil
	}
	shortcut.BatchedCalls.Count(batches != nil)
	return batches
}

// singleCalls returns n batches of one call each.
func singleCalls(n int) [][]int {
	batches, indexes := make([][]int, n), make([]int, n)
	for i := range n {
		indexes[i], batches[i] = i, indexes[i:i+1:i+1]
	}
	return batches
}

// callTogether makes the calls with some indexes by one request, and repeats those without a reply alone.
func (r *callRound) callTogether(ctx context.Context, batch []int) {
	if err := r.sendBatch(ctx, batch); err != nil {
		r.errs[batch[0]] = err
		return
	}
	if missing := slices.DeleteFunc(batch, func(i int) bool { return len(r.replies[i]) > 0 }); len(missing) > 0 {
		r.t.c.p.Parallel().ForEach(len(missing), func(i int) { r.callAlone(ctx, missing[i]) })
	}
}

func (r *callRound) sendBatch(ctx context.Context, batch []int) error {
	c, routed := r.t.c, protocol.CallSpan(&r.calls[batch[0]])
	route, _ := c.n.Locate(routed.Start)
	whole, part := borrowBody(), borrowBody()
	defer whole.release()
	b := protocol.NewComputeBatch(whole.bytes, len(batch))
	for _, i := range batch {
		span := protocol.CallSpan(&r.calls[i])
		if isInside(span, route.Span) {
			routed = protocol.Union(routed, span)
		}
		service := r.request(i, part)
		b = b.Append(service, span, part.bytes)
	}
	part.release()
	whole.bytes = b
	reply, err := c.callRead(ctx, protocol.ServiceComputeBatch, routed, b)
	if err != nil {
		return err
	}
	return protocol.ParseBatchReply(reply, batch, r.replies)
}
