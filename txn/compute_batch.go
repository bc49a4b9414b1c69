package txn

import (
	"context"
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A query of a hashed table makes a call for each bucket, and a shard often has many of these. For a few rows the message costs more than
// the call. So the calls for one shard on another node share a request.

// serviceComputeBatch has several requests of serviceCompute, serviceComputeLogged and serviceComputeOverWrites, each after the name of its
// service and its span. The reply has theirs. It needs meta.FormatRowBatches.
const serviceComputeBatch = "txn.compute.batch"

const (
	// maxBatchedCalls and maxBatchedArgBytes bound a request.
	maxBatchedCalls, maxBatchedArgBytes = 64, 1 << 20
	// maxBatchReplyBytes bounds a reply, well below the limit of a message. The replies beyond it are empty, and their calls are repeated alone.
	maxBatchReplyBytes = 32 << 20
)

// batchEnds returns, for the first call of each request, the index after its last call, and 0 for the other calls. It returns nil if
// no calls share a request.
func (t *Tx) batchEnds(calls []Call) (ends []int) {
	if len(calls) < 2 || !t.readsBatches() {
		return nil
	}
	for first, end := 0, 0; first < len(calls); first = end {
		route, _ := t.c.n.Locate(calls[first].Start)
		end = first + 1
		for size := len(calls[first].Arg); end < min(len(calls), first+shortcut.BatchedCalls.Limit(maxBatchedCalls)); end++ {
			c := &calls[end]
			if size += len(c.Arg); size > maxBatchedArgBytes || c.Start < calls[end-1].End || c.End == "" || calls[end-1].End == "" ||
				route.Span.End != "" && c.End > route.Span.End {
				break
			}
		}
		if !shortcut.BatchedCalls.Take(end > first+1 && t.isRemote(calls[first].Start)) {
			continue
		}
		if ends == nil {
			ends = make([]int, len(calls))
			for i := range ends {
				ends[i] = i + 1
			}
		}
		clear(ends[first:end])
		ends[first] = end
	}
	return ends
}

// callBatch sends calls with ascending spans to their shard, and returns its replies. request returns that of a call by its index.
func (c *Client) callBatch(ctx context.Context, calls []Call, request func(i int) (service string, body []byte)) ([][]byte, error) {
	b := binary.AppendUvarint(nil, uint64(len(calls)))
	for i := range calls {
		service, body := request(i)
		b = codec.AppendBytes(codec.AppendText(codec.AppendText(codec.AppendText(b, service), calls[i].Start), calls[i].End), body)
	}
	b, err := c.callRead(ctx, serviceComputeBatch, meta.Span{Start: calls[0].Start, End: calls[len(calls)-1].End}, b)
	if err != nil {
		return nil, err
	}
	r, replies := newReader(b), make([][]byte, len(calls))
	for i := range replies {
		replies[i] = r.Bytes(len(b))
	}
	return replies, r.finish(serviceComputeBatch)
}

// serveComputeBatch serves the requests of a batch concurrently.
func (p *Participant) serveComputeBatch(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	type part struct {
		cluster.Request
		serve func(*Participant, context.Context, *leaseholder, *cluster.Request) ([]byte, error)
		reply []byte
		err   error
	}
	r := newReader(q.Body)
	parts := make([]part, r.Count(maxBatchedCalls))
	for i := range parts {
		c := &parts[i]
		switch c.Request = *q; string(r.Bytes(maxText)) {
		case serviceCompute:
			c.serve = (*Participant).serveCompute
		case serviceComputeLogged:
			c.serve = (*Participant).serveComputeLogged
		case serviceComputeOverWrites:
			c.serve = (*Participant).serveComputeOverWrites
		}
		c.Span, c.Body = meta.Span{Start: r.Text(len(q.Body)), End: r.Text(len(q.Body))}, r.Bytes(len(q.Body))
		if c.serve == nil || c.Span.Start < q.Span.Start || c.Span.End == "" || c.Span.End > q.Span.End {
			r.Fail()
		}
	}
	if err := r.finish(serviceComputeBatch); err != nil {
		return nil, err
	}
	inParallel(len(parts), func(i int) {
		c := &parts[i]
		c.reply, c.err = c.serve(p, ctx, s, &c.Request)
	})
	size := 0
	for i := range parts {
		c := &parts[i]
		if c.err != nil {
			return nil, c.err
		}
		if size+len(c.reply) > shortcut.BatchedCalls.LimitBytes(maxBatchReplyBytes) {
			c.reply = nil
		}
		size += len(c.reply) + binary.MaxVarintLen32
	}
	b := make([]byte, 0, size+1)
	for i := range parts {
		b = codec.AppendBytes(b, parts[i].reply)
	}
	return b, nil
}
