package server

import (
	"fmt"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// Locks are in memory, at the coordinator and at the leaseholder. A coordinator's caller bounds those of its own transactions by
// txn.Tx.MemoryBytes. A leaseholder serves all coordinators, and so has a limit too.

const (
	// censusInterval is the number of requested locks after which a node counts its locks again.
	censusInterval = 4096
	// exemptLocks is how many locks a transaction gets at a node in any case.
	exemptLocks = 256
)

// A lockCensus enforces Config.MaxLocks. It counts only now and then, unless the node is full.
type lockCensus struct {
	requested atomic.Int64 // since the last count that has found room
}

// admitLocks refuses a transaction n more locks if the node has too many. It spares a small transaction, and one that has nearly all.
func (p *Participant) admitLocks(txn id.Key, n int) error {
	limit := p.o.MaxLocks
	if limit == 0 || p.census.requested.Add(int64(n)) < int64(min(censusInterval, limit/8)) {
		return nil
	}
	own, all := n, n
	p.mu.Lock()
	for _, s := range p.leaseholders {
		if s.locks != nil {
			own += s.locks.LocksOf(txn)
			all += s.locks.Stats().Locks
		}
	}
	p.mu.Unlock()
	if all <= limit {
		p.census.requested.Store(0)
		return nil
	}
	if own <= exemptLocks || all-own <= limit/4 {
		return nil
	}
	return &protocol.Refusal{Reason: protocol.TooManyLocks, Text: fmt.Sprintf("Open transactions have %d locks at node %d, which has room for %d.", all-n, p.node.Load().ID(), limit)}
}
