package server

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/tscache"
)

// A new leaseholder must write above all reads of earlier ones. If it cannot know them, it assumes reads ahead of its clock by the
// bound, which is costly: see writehold.go. So it first asks the shard's nodes which of them held the last lease, and how far that one has
// read. The last lease of a shard that a split has just created is that of its parent.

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
	if !s.followsEarlierTerm(st) || rarely("lose the last read") {
		return func() hlc.Timestamp { return 0 }
	}
	if last := old.lastRead(s.ctx, st.Lease, s.generation); last != 0 {
		return func() hlc.Timestamp { return last }
	}
	// Only the parent's lease of the generation before the split can match. It cannot be confused with a lease of this shard, whose terms
	// are above that of the split. The new shard's first leader is usually the parent's.
	questions := []protocol.LastReadRequest{{Shard: s.r.Shard(), Lease: st.Lease, Generation: s.generation}}
	if h := s.r.Header(); h.Parent != 0 && h.Born == s.generation {
		questions = append(questions, protocol.LastReadRequest{Shard: h.Parent, Lease: st.Lease, Generation: h.Born - 1})
		if last := s.p.lastRead(s.ctx, questions[1]); last != 0 {
			sometimes("a split-off shard takes over the last read")
			return func() hlc.Timestamp { return last }
		}
	}
	status, _ := n.Host().Status(consensus.GroupID(s.r.Shard())) // the view may not have a new shard yet
	ctx, cancel := context.WithCancel(s.ctx)
	answers, asked := make(chan hlc.Timestamp, len(questions)*(len(status.Voters)+len(status.Learners))), 0
	for _, m := range slices.Concat(status.Voters, status.Learners) {
		if _, late, _ := n.Silence(m.Node); m.Node == n.ID() || late { // a failover must not wait for the failed node
			continue
		}
		for _, q := range questions {
			asked++
			s.p.background.Go(func() { answers <- s.p.callLastRead(ctx, m.Node, q.Encode()) })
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

// callLastRead returns a node's answer to a request of protocol.ServiceLastRead. It is 0 after an error.
func (p *Participant) callLastRead(ctx context.Context, node consensus.NodeID, req []byte) hlc.Timestamp {
	b, err := p.node.Load().CallNode(ctx, node, protocol.ServiceLastRead, req)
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
	return protocol.TimestampReply(p.lastRead(ctx, q)).Encode(), nil
}

// An endedLease is what remains of a lease that a split has ended. The next lease of the shard shares its cache.
type endedLease struct {
	lease, generation uint64
	reads             *tscache.Cache
}

// lastRead is Leaseholder.lastRead, also for a lease whose successor has begun after a split.
func (p *Participant) lastRead(ctx context.Context, q protocol.LastReadRequest) hlc.Timestamp {
	p.mu.Lock()
	s := p.leaseholders[q.Shard]
	p.mu.Unlock()
	if s != nil && s.beforeSplit.reads != nil && s.beforeSplit.lease == q.Lease && s.beforeSplit.generation == q.Generation {
		return p.boundOfReads(s.beforeSplit.reads) // that lease was shut down before s became visible
	}
	return s.lastRead(ctx, q.Lease, q.Generation)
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
	return s.p.boundOfReads(s.reads)
}

// boundOfReads returns an upper bound of the reads of a lease that has ended, or 0. reads is its cache, nil if it has not begun.
func (p *Participant) boundOfReads(reads *tscache.Cache) hlc.Timestamp {
	now := max(p.clock.Last(), p.monitor.Wall())
	if reads == nil || !p.monitor.IsTimeChecked() {
		return 0
	}
	// The cache covers earlier leases. A read that is not in it yet has advanced the clock, or will find that the lease has ended.
	return max(reads.Top(), now)
}
