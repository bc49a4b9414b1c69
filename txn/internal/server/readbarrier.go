package server

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// RunAtBarrier points rows to this node's replica, and runs a program. It returns the answer with its protocol.ReadLog. It returns nil, and leaves
// errors to the leaseholder, if the replica cannot answer.
func (p *Participant) RunAtBarrier(ctx context.Context, program Program, arg []byte, rows *Rows, barrier *protocol.ReadBarrier) (answer []byte) {
	rows.read = protocol.NewReadLog(rows.span)
	defer rows.read.Release()
	f, err := p.ReadLocal(&rows.view, barrier, rows.span, func(r *cluster.Replica, store *mvcc.Store) (err error) {
		rows.replica, rows.store = r, store
		answer, err = rows.run(ctx, program, slices.Clip(arg))
		return err
	})
	if f != ReadLocally || err != nil || rows.hasExceeded() {
		return nil
	}
	p.node.Load().CountRequest()
	return rows.read.AppendTo(answer)
}

// isBarrierReached reports whether a replica has all writes up to the barrier's timestamp. b may be nil.
func isBarrierReached(b *protocol.ReadBarrier, r *cluster.Replica, store *mvcc.Store) bool {
	return b != nil && r.Shard() == b.Shard && r.Header().Generation == b.Generation && store.Applied() >= b.Index
}

// serveReadBarrier replies with the barrier of a read timestamp.
func (p *Participant) serveReadBarrier(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	v, err := protocol.ParseBarrierRequest(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareSnapshotRead(ctx, &v); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	b, err := s.readBarrier(ctx, &v)
	if err != nil {
		return nil, err
	}
	s.r.Node().Host().Expedite(consensus.GroupID(b.Shard), b.Index)
	return b.Encode(), s.confirmLease(ctx)
}

// protocol.ReadBarrier returns the barrier of a prepared read, after waiting for the writes in progress. The caller then confirms the lease.
func (s *Leaseholder) readBarrier(ctx context.Context, v *protocol.ReadView) (protocol.ReadBarrier, error) {
	// A write that gets its latches from now on finds this read, and goes above it. One that has them keeps them until it is applied. A
	// latch on the whole shard would also delay the former.
	s.noteRead(s.span, v.At, v.Txn)
	err := s.latches.Wait(ctx, []latch.Want{latch.Span(s.span.Start, s.span.End, latch.Read)})
	return protocol.ReadBarrier{Shard: s.r.Shard(), Generation: s.generation, Index: s.store.Applied()}, err
}

// serveBarriers replies with the barrier of each shard. The reply is empty if the node does not lead one of them, or that has a write
// in progress.
func (p *Participant) serveBarriers(ctx context.Context, from consensus.NodeID, request []byte) ([]byte, error) {
	q, err := protocol.ParseBarriers(request, make([]meta.ShardID, 0, protocol.MaxBatchedCalls))
	if err != nil {
		return nil, err
	}
	reply := make(protocol.BarriersReply, 0, 32)
	v, earliest := protocol.ReadView{At: q.At}, protocol.ReadView{At: q.Earliest}
	for _, shardID := range q.Shards {
		s := p.activeLeaseholder(shardID)
		if s == nil || !s.admits(ctx, from, s.span) || p.monitor.CheckBegunInTime(&earliest) != nil || s.PrepareRead(ctx, v.At) != nil {
			return nil, nil
		}
		b, err := s.readBarrier(noWait, &v)
		if err != nil || s.confirmLease(ctx) != nil {
			return nil, nil //nolint:nilerr // the leaseholders run the calls, and report any error
		}
		if s.lastBarrier.Swap(b.Index) != b.Index { // an entry without rows would keep a quiet replica behind for 100 ms
			s.r.Node().Host().Expedite(consensus.GroupID(b.Shard), b.Index)
		}
		reply = reply.Append(b)
	}
	return reply, nil
}
