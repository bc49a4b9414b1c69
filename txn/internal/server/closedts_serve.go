package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A leaseholder closes a timestamp without a command by a read barrier: it records a read of the whole shard, finds no write in progress, and
// names its applied index. Replicas cannot refuse a later write below that timestamp, as they do for one that a command has closed. Instead no
// leaseholder proposes such a write, for the reasons that keep any read repeatable (see assertAboveClosed):
//
//   - This lease evaluates each write under latches, against the timestamp cache. It holds them until the command is applied or the lease ends.
//   - Commands of earlier leases are before this lease's first command in the log, and so within the index, or they are refused.
//   - A later lease inherits the cache or its highest timestamp, or assumes reads up to its own clock plus the bound: see inheritReads. It begins
//     after the Raft lease that is checked here has ended. The timestamp is ClosedLag older than that check. The same holds after a restart.
//   - After a split or a merge, the keys get such a later lease. The header ceases to cover them before another shard can serve them.
//   - If all nodes restart with earlier clocks, each continues above the closed timestamps that it has stored: see loadClosedSpans.

// maxLeasesPerClose bounds the leases that one request begins, as after a restart. Each costs a command.
const maxLeasesPerClose = 512

// serveClose implements protocol.ServiceClose. It waits for no shard: the caller asks again for those that the reply lacks.
func (p *Participant) serveClose(ctx context.Context, _ consensus.NodeID, request []byte) ([]byte, error) {
	shards, err := protocol.ParseClose(request)
	if err != nil {
		return nil, err
	}
	if p.node.Load() == nil {
		return nil, protocol.ErrClosed
	}
	now, err := p.monitor.CheckedTime(ctx)
	if err != nil {
		return nil, err
	}
	reply, begun := protocol.CloseReply{At: now.Add(-p.o.ClosedLag)}, 0
	for _, id := range shards {
		p.mu.Lock()
		s := p.leaseholders[id] // not activeLeaseholder, after which the shard would no longer count as idle
		p.mu.Unlock()
		if barrier, ok := s.closeOutsideLog(reply.At); ok {
			reply.Barriers = append(reply.Barriers, barrier)
		} else if begun < maxLeasesPerClose {
			begun++
			p.startLease(id)
		}
	}
	return reply.Encode(), nil
}

// closeOutsideLog closes a past timestamp, unless a write is in progress or the lease is not valid. s may be nil.
func (s *Leaseholder) closeOutsideLog(at hlc.Timestamp) (_ protocol.ReadBarrier, ok bool) {
	if s == nil || !s.began.Load() {
		return protocol.ReadBarrier{}, false
	}
	barrier, err := s.readBarrier(noWait, &protocol.ReadView{At: at})
	lease, holds := s.r.Holds()
	isLeader := holds && lease.Term == s.term
	return barrier, err == nil && isLeader && s.r.Header().Covers(s.span) && s.checkGeneration() == nil
}

// publishClosed closes a timestamp without a command, and tells all replicas, since a hedged read may go to any. It waits for none of them.
func (s *Leaseholder) publishClosed() error {
	now, err := s.p.monitor.CheckedTime(s.ctx)
	if err != nil {
		return err
	}
	at := now.Add(-s.p.o.ClosedLag)
	barrier, ok := s.closeOutsideLog(at)
	if !ok {
		return nil // the write in progress closes a timestamp, or the next leaseholder does
	}
	message := (&protocol.CloseReply{At: at, Barriers: []protocol.ReadBarrier{barrier}}).Encode()
	route, _ := s.r.Node().Locate(s.span.Start)
	for _, m := range route.Members {
		s.p.background.Go(func() {
			ctx, cancel := context.WithTimeout(s.ctx, closeTimeout)
			defer cancel()
			_, _ = s.r.Node().CallNode(ctx, m.Node, protocol.ServiceClosed, message) // the replica's next read asks again
		})
	}
	return nil
}

// startLease begins a lease in the background if this node leads the shard and has none.
func (p *Participant) startLease(id meta.ShardID) {
	r, err := p.node.Load().Replica(id)
	if err != nil {
		return
	}
	if lease, holds := r.Holds(); holds && r.Header().Covers(r.Header().Span) {
		_, _ = p.leaseholderInTerm(noWait, r, lease.Term, r.Header().Generation)
	}
}
