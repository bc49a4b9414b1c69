package server

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/atomicptr"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A new leaseholder must write above all reads of earlier ones. If it cannot know them, it writes ahead of its clock by the
// bound. Such timestamps spread to all clocks, and until they have passed, every node announces its commits to all others. So it
// first asks the shard's other nodes which of them held the last lease, and how far that one has read.

// lastReadPatience is how long a lease that is in the log still waits for that answer.
const lastReadPatience = 50 * time.Millisecond

// followsEarlierTerm reports whether the last lease in st is of an earlier term than s.
func (s *Leaseholder) followsEarlierTerm(st *mvcc.State) bool {
	return st.Lease != 0 && st.Lease>>leaseBits < s.term
}

// askLastRead asks for the reads up to the last lease in st, while the lease of s is proposed. old is this node's previous
// leaseholder, or nil. The result returns the answer, or 0 if there is none. It holds only once that command is applied: see
// leaseCommand.
func (s *Leaseholder) askLastRead(st *mvcc.State, old *Leaseholder) (answer func() hlc.Timestamp) {
	n := s.r.Node()
	view, _ := n.View()
	sh, known := view.Shard(s.r.Shard())
	if !known || !s.followsEarlierTerm(st) || rarely("lose the last read") {
		return func() hlc.Timestamp { return 0 }
	}
	if last := old.lastRead(s.ctx, st.Lease, s.generation); last != 0 {
		return func() hlc.Timestamp { return last }
	}
	ctx, cancel := context.WithCancel(s.ctx)
	req := protocol.LastReadRequest{Shard: sh.ID, Lease: st.Lease, Generation: s.generation}.Encode()
	answers, asked := make(chan hlc.Timestamp, len(sh.Members)), 0
	for _, m := range sh.Members {
		if _, late, _ := n.Silence(m.Node); m.Node != n.ID() && !late { // a failover must not wait for the failed node
			asked++
			s.p.background.Go(func() { answers <- s.p.callLastRead(ctx, m.Node, req) })
		}
	}
	return func() (last hlc.Timestamp) {
		defer cancel()
		defer time.AfterFunc(lastReadPatience, cancel).Stop()
		for ; asked > 0 && last == 0; asked-- {
			last = <-answers
		}
		return last
	}
}

// callLastRead returns a node's answer to a request of protocol.ServiceLastRead. It is 0 after an error, as from an older version.
func (p *Participant) callLastRead(ctx context.Context, node consensus.NodeID, req []byte) hlc.Timestamp {
	b, err := atomicptr.Load(&p.node).CallNode(ctx, node, protocol.ServiceLastRead, req)
	if err != nil {
		return 0
	}
	if last, err := protocol.ParseTimestampReply(b, protocol.ServiceLastRead); err == nil {
		return last
	}
	return 0
}

// serveLastRead implements protocol.ServiceLastRead.
func (p *Participant) serveLastRead(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseLastRead(req)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	s := p.leaseholders[q.Shard]
	p.mu.Unlock()
	return protocol.TimestampReply(s.lastRead(ctx, q.Lease, q.Generation)).Encode(), nil
}

// lastRead ends the lease if it is the given one, and returns an upper bound of all reads of the shard so far. Otherwise it returns
// 0. In another generation the span may have keys whose reads another shard has served. s may be nil.
func (s *Leaseholder) lastRead(ctx context.Context, lease, generation uint64) hlc.Timestamp {
	if s == nil || s.lease != lease || s.generation != generation {
		return 0
	}
	s.shutDown(errLeaseEnded)
	select {
	case <-s.ready:
	case <-ctx.Done():
		return 0
	}
	now := max(s.p.clock.Last(), s.p.monitor.Wall())
	if s.reads == nil || !s.p.monitor.IsTimeChecked() {
		return 0
	}
	// The cache covers earlier leases. A read that is not in it yet has advanced the clock, or will find that the lease has ended.
	return max(s.reads.Top(), now)
}
