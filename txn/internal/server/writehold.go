package server

import (
	"context"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
)

// A new leaseholder that must assume reads ahead of its clock can write above them at once. But such timestamps spread to all clocks, and
// until they have passed, every node announces each of its commits to all others. In a large cluster that is too much work for nodes
// that have nothing to do with the shard. There the leaseholder serves only reads until its clock has caught up.
//
// Safety does not depend on this wait: the timestamp cache keeps writes above those reads either way.

// holdsWrites reports whether new leaseholders wait instead of writing ahead of the clock.
func (p *Participant) holdsWrites() bool {
	return p.monitor.IsClusterLarge() || rarely("hold the first writes of a lease")
}

// holdWrites starts the wait, if the inherited reads require one. It takes at most the clock bound.
func (s *Leaseholder) holdWrites() {
	ahead := min(s.reads.Low().Sub(s.p.monitor.Wall()), s.p.clock.Bound())
	if ahead <= 0 || !s.p.holdsWrites() {
		return
	}
	writable := make(chan struct{})
	s.writable = writable
	time.AfterFunc(ahead, func() { close(writable) })
}

// awaitWritable comes before a request takes its first lock or latch, so that it delays no read. A lock waits too, because its holder
// moves above the reads of the key.
func (s *Leaseholder) awaitWritable(ctx context.Context) error {
	if s.writable == nil {
		return nil
	}
	select {
	case <-s.writable:
		return nil
	default: // fast path without select on ctx
	}
	defer account.Begin(ctx).End(account.Clock)
	select {
	case <-s.writable:
		return nil
	case <-s.ctx.Done():
		return errLeaseEnded
	case <-ctx.Done():
		return fmt.Errorf("txn: shard %d: %w: %w", s.r.Shard(), consensus.ErrRejected, context.Cause(ctx))
	}
}

// needsEarlyLease reports whether maintenance begins the lease of a shard that the node has come to lead. Otherwise the first write would
// begin it, however late that comes, and wait.
func (p *Participant) needsEarlyLease(r *cluster.Replica, term uint64) bool {
	h := r.Header()
	if h.Generation == 0 || h.Frozen != 0 || !p.holdsWrites() { // the shard accepts no commands
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.leaseholders[h.Shard]
	return s == nil || s.term != term || s.generation != h.Generation
}
