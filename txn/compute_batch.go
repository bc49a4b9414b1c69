package txn

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A query of a hashed table makes a call for each bucket, and a shard often has many of these. For a few rows the message costs more than
// the call. So the calls for another node share a request, which is routed to the shard of the first one. Before meta.FormatNodeRequests
// only the calls for one shard do.

// serviceComputeBatch has several requests of serviceCompute, serviceComputeLogged and serviceComputeOverWrites, each after the name of its
// service and its span. The reply has theirs. It needs meta.FormatRowBatches.
const serviceComputeBatch = "txn.compute.batch"

const (
	// maxBatchedCalls and maxBatchedArgBytes bound a request.
	maxBatchedCalls, maxBatchedArgBytes = 64, 1 << 20
	// maxBatchReplyBytes bounds a reply, well below the limit of a message. The replies beyond it are empty, and their calls are repeated alone.
	maxBatchReplyBytes = 32 << 20
)

// An openBatch is a request that can take further calls.
type openBatch struct {
	to       shardAt // without the shard if that does not matter
	first    int     // index of its first call
	argBytes int
}

// batchCalls returns, for the first call of each request, the indexes of all its calls, and nothing for the others. It returns nil if
// no calls share a request.
func (t *Tx) batchCalls(calls []Call) (batches [][]int) {
	if len(calls) < 2 || !t.readsBatches() || !shortcut.BatchedCalls.On() {
		return nil
	}
	var few [32]openBatch
	var to shardAt
	var shard meta.Span
	open, byNode := few[:0], t.Format() >= meta.FormatNodeRequests
	for i := range calls {
		c := &calls[i]
		if i == 0 || !shard.Contains(c.Start) {
			to.node, shard = t.c.n.LeaderOf(c.Start)
			if !byNode {
				route, _ := t.c.n.Locate(c.Start)
				to.id = route.Shard
			}
		}
		if to.node == t.c.n.ID() || c.End == "" || !isInside(callSpan(c), shard) {
			continue
		}
		j := slices.IndexFunc(open, func(b openBatch) bool { return b.to == to })
		if j < 0 {
			open = append(open, openBatch{to, i, len(c.Arg)})
			continue
		}
		b := &open[j]
		b.argBytes += len(c.Arg)
		if b.argBytes > maxBatchedArgBytes || (batches != nil && len(batches[b.first]) >= shortcut.BatchedCalls.Limit(maxBatchedCalls)) {
			*b = openBatch{to, i, len(c.Arg)}
			continue
		}
		if batches == nil {
			batches = singleCalls(len(calls))
		}
		batches[b.first], batches[i] = appendFew(batches[b.first], i), nil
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
		r.t.c.p.parallel.forEach(len(missing), func(i int) { r.callAlone(ctx, missing[i]) })
	}
}

func (r *callRound) sendBatch(ctx context.Context, batch []int) error {
	c, routed := r.t.c, callSpan(&r.calls[batch[0]])
	route, _ := c.n.Locate(routed.Start)
	whole, part := borrowBody(), borrowBody()
	defer whole.release()
	b := newComputeBatch(whole.bytes, len(batch))
	for _, i := range batch {
		span := callSpan(&r.calls[i])
		if c.n.Format() < meta.FormatNodeRequests || isInside(span, route.Span) {
			routed = union(routed, span)
		}
		service := r.request(i, part)
		b = b.append(service, span, part.bytes)
	}
	part.release()
	whole.bytes = b
	reply, err := c.callRead(ctx, serviceComputeBatch, routed, b)
	if err != nil {
		return err
	}
	return parseBatchReply(reply, batch, r.replies)
}

// A batchedCall is a part of a request to serviceComputeBatch.
type batchedCall struct {
	span                meta.Span
	body                []byte // the request, and then its reply
	err                 error
	isLogged, hasWrites bool
}

func parseComputeBatch(b []byte) ([]batchedCall, error) {
	r := newReader(b)
	parts := make([]batchedCall, r.Count(maxBatchedCalls))
	for i := range parts {
		c := &parts[i]
		switch string(r.Bytes(maxText)) {
		case serviceCompute:
		case serviceComputeLogged:
			c.isLogged = true
		case serviceComputeOverWrites:
			c.hasWrites = true
		default:
			r.Fail()
		}
		c.span, c.body = meta.Span{Start: r.Text(len(b)), End: r.Text(len(b))}, r.Bytes(len(b))
		if c.span.End == "" {
			r.Fail()
		}
	}
	return parts, r.finish(serviceComputeBatch)
}

func (s *leaseholder) runBatched(ctx context.Context, c *batchedCall) ([]byte, error) {
	if c.hasWrites {
		return s.p.serveComputeOverWrites(ctx, s, &cluster.Request{Span: c.span, Body: c.body})
	}
	return s.p.runProgram(ctx, s, c.span, c.body, c.isLogged, nil)
}

// runInOtherShard returns the reply to a call that is not for the request's own shard. It returns nil after an error: only a request of
// its own can tell the client what has become of that shard.
func (p *participant) runInOtherShard(ctx context.Context, c *batchedCall, from NodeID) []byte {
	s := p.leaseholderOf(c.span.Start)
	if s == nil || !s.admits(ctx, from, c.span) {
		return nil
	}
	reply, err := s.runBatched(ctx, c)
	if err != nil {
		return nil
	}
	sometimes("calls for several shards share a request")
	return reply
}

// serveComputeBatch serves the requests of a batch concurrently.
func (p *participant) serveComputeBatch(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	parts, err := parseComputeBatch(q.Body)
	if err != nil {
		return nil, err
	}
	p.parallel.forEach(len(parts), func(i int) {
		if c := &parts[i]; c.span.Start >= q.Span.Start && c.span.End <= q.Span.End {
			c.body, c.err = s.runBatched(ctx, c)
		} else {
			c.body = p.runInOtherShard(ctx, c, q.From)
		}
	})
	return batchReply(parts).encode()
}
