package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

func (s *Leaseholder) runBatched(ctx context.Context, c *protocol.BatchedCall) ([]byte, error) {
	if c.HasWrites {
		return s.p.serveComputeOverWrites(ctx, s, &cluster.Request{Span: c.Span, Body: c.Body})
	}
	return s.p.runProgram(ctx, s, c.Span, c.Body, c.IsLogged, nil)
}

// runInOtherShard returns the reply to a call that is not for the request's own shard. It returns nil after an error: only a request of
// its own can tell the client what has become of that shard.
func (p *Participant) runInOtherShard(ctx context.Context, c *protocol.BatchedCall, from consensus.NodeID) []byte {
	s := p.LeaseholderOf(c.Span.Start)
	if s == nil || !s.admits(ctx, from, c.Span) {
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
func (p *Participant) serveComputeBatch(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	parts, err := protocol.ParseComputeBatch(q.Body)
	if err != nil {
		return nil, err
	}
	p.parallel.ForEach(len(parts), func(i int) {
		if c := &parts[i]; c.Span.Start >= q.Span.Start && c.Span.End <= q.Span.End {
			c.Body, c.Err = s.runBatched(ctx, c)
		} else {
			c.Body = p.runInOtherShard(ctx, c, q.From)
		}
	})
	return protocol.BatchReply(parts).Encode()
}
