package txn

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A new leaseholder must write above all reads of earlier ones. If it cannot know them, it writes ahead of its clock by the
// bound. Such timestamps spread to all clocks, and until they have passed, every node announces its commits to all others. So it
// first asks the shard's other nodes which of them held the last lease, and how far that one has read.

// serviceLastRead is sent to a node. It ends a lease that the node has held, and returns an upper bound of the reads under it and
// under all earlier leases. The bound is 0 if the node does not know the lease.
const serviceLastRead = "txn.lastread"

// lastReadPatience is how long a lease that is in the log still waits for that answer.
const lastReadPatience = 50 * time.Millisecond

// followsEarlierTerm reports whether the last lease in st is of an earlier term than s.
func (s *leaseholder) followsEarlierTerm(st *mvcc.State) bool {
	return st.Lease != 0 && st.Lease>>leaseBits < s.term
}

// askLastRead asks for the reads up to the last lease in st, while the lease of s is proposed. old is this node's previous
// leaseholder, or nil. The result returns the answer, or 0 if there is none. It holds only once that command is applied: see
// leaseCommand.
func (s *leaseholder) askLastRead(st *mvcc.State, old *leaseholder) (answer func() hlc.Timestamp) {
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
	req := lastReadRequest{shard: sh.ID, lease: st.Lease, generation: s.generation}.encode()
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

// callLastRead returns a node's answer to a request of serviceLastRead. It is 0 after an error, as from an older version.
func (p *participant) callLastRead(ctx context.Context, node consensus.NodeID, req []byte) hlc.Timestamp {
	b, err := p.node.Load().CallNode(ctx, node, serviceLastRead, req)
	if err != nil {
		return 0
	}
	if last, err := parseTimestampReply(b, serviceLastRead); err == nil {
		return last
	}
	return 0
}

// serveLastRead implements serviceLastRead.
func (p *participant) serveLastRead(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := parseLastRead(req)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	s := p.leaseholders[q.shard]
	p.mu.Unlock()
	return timestampReply(s.lastRead(ctx, q.lease, q.generation)).encode(), nil
}

// lastRead ends the lease if it is the given one, and returns an upper bound of all reads of the shard so far. Otherwise it returns
// 0. In another generation the span may have keys whose reads another shard has served. s may be nil.
func (s *leaseholder) lastRead(ctx context.Context, lease, generation uint64) hlc.Timestamp {
	if s == nil || s.lease != lease || s.generation != generation {
		return 0
	}
	s.shutDown(errLeaseEnded)
	select {
	case <-s.ready:
	case <-ctx.Done():
		return 0
	}
	now := max(s.p.clock.Last(), s.p.clockMonitor.wall())
	if s.reads == nil || !s.p.clockMonitor.isTimeChecked() {
		return 0
	}
	// The cache covers earlier leases. A read that is not in it yet has advanced the clock, or will find that the lease has ended.
	return max(s.reads.Top(), now)
}
