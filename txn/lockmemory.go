package txn

import (
	"fmt"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/txn/id"
)

// Locks are in memory, at the coordinator and at the leaseholder. A coordinator's caller bounds those of its own transactions by
// Tx.MemoryBytes. A leaseholder serves all coordinators, and so has a limit too.

const (
	// heldLockBytes is the memory of a lock without its key, in the transaction and at the leaseholder together.
	heldLockBytes = 416
	// listedKeyBytes is that of an entry in a list of keys, and readBytes that of a key or a span in the read set.
	listedKeyBytes, readBytes = 24, 64
)

// MemoryBytes estimates the memory of the transaction: its buffered writes, its read set, and its locks with the leaseholders' part. It takes
// constant time, and returns 0 once the transaction has ended.
func (t *Tx) MemoryBytes() int64 {
	if t.ended != nil {
		return 0
	}
	bytes := t.buffer.bytes + len(t.buffer.list)*bufferedWriteBytes + len(t.locks.guards)*heldLockBytes
	if n := len(t.locks.requested); n > 0 {
		bytes += n*listedKeyBytes + (n+len(t.locks.guards))*len(t.locks.requested[n/2])
	}
	if points := &t.reads.points; points.count > 0 {
		bytes += points.len() * (readBytes + len(points.few[points.count-1]))
	}
	if n := len(t.reads.spans); n > 0 {
		bytes += n * (readBytes + 2*len(t.reads.spans[n/2].Start))
	}
	return int64(bytes + (len(t.reads.held)+len(t.reads.heldSpans))*readBytes)
}

const (
	// censusInterval is the number of requested locks after which a node counts its locks again.
	censusInterval = 4096
	// exemptLocks is how many locks a transaction gets at a node in any case.
	exemptLocks = 256
)

// A lockCensus enforces Options.MaxLocks. It counts only now and then, unless the node is full.
type lockCensus struct {
	requested atomic.Int64 // since the last count that has found room
}

// admitLocks refuses a transaction n more locks if the node has too many. It spares a small transaction, and one that has nearly all.
func (p *participant) admitLocks(txn id.Key, n int) error {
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
	return &Refusal{Reason: TooManyLocks, Text: fmt.Sprintf("Open transactions have %d locks at node %d, which has room for %d.", all-n, p.node.Load().ID(), limit)}
}
