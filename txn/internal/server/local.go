package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// GetNewest implements GetLocal. It leaves errors to the Get that follows.
func (s *Leaseholder) GetNewest(ctx context.Context, l *protocol.ReadView, keys []string, visit func(key string, value []byte) bool) (n int) {
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Keys(keys, latch.Read)})
	if err != nil {
		return 0
	}
	buf := make([]byte, 0, 512)
	for more := !s.store.HasOpenProvisional(); more && n < len(keys) && len(s.store.Intents(keys[n])) == 0; n++ {
		v, ok, err := s.store.NewestFor(ctx, keys[n], buf)
		if err != nil || !ok || v.TS > l.At {
			break
		}
		s.reads.Read(keys[n], l.At, l.Txn)
		more = !v.Exists() || visit(keys[n], v.Value)
	}
	guard.Release()
	if l.At < s.store.State().Threshold || s.confirmLease(ctx) != nil {
		return 0
	}
	return n
}

// Serves reports whether the shard has a key, and the lease has not ended. s may be nil.
func (s *Leaseholder) Serves(key string) bool {
	return s != nil && s.span.Contains(key) && s.ctx.Err() == nil
}

// AdmitsLocal makes the checks of a routed request for a plain call with the keys from first to last, and counts it as load from a node.
// False is always safe: the caller then routes the request, which waits for the lease or finds the next leaseholder.
func (s *Leaseholder) AdmitsLocal(from consensus.NodeID, first, last string) bool {
	// Without the Raft lease of its own term, this leaseholder may have a successor. A clock in doubt needs no wait here: the transaction
	// has checked the clock's drift for each of its timestamps.
	if lease, holds := s.r.Holds(); !holds || lease.Term != s.term || s.p.monitor.IsFenced() || !shortcut.LocalCall.On() {
		return false
	}
	s.noteUse()
	return shortcut.LocalCall.Count(s.r.AdmitFor(from, s.generation, first, last)) // refuses after a split or a merge
}

// LeaseholderOf returns this node's leaseholder of the shard with a key, if its lease has begun and not ended.
func (p *Participant) LeaseholderOf(key string) *Leaseholder {
	route, _ := p.node.Load().Locate(key)
	return p.activeLeaseholder(route.Shard)
}

// activeLeaseholder is LeaseholderOf for a shard.
func (p *Participant) activeLeaseholder(shard meta.ShardID) *Leaseholder {
	p.mu.Lock()
	s := p.leaseholders[shard]
	p.mu.Unlock()
	if s == nil || !s.began.Load() || s.CheckActive() != nil {
		return nil
	}
	s.noteUse()
	return s
}
