package server

import (
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A lock outlives its transaction if the coordinator dies or its unlock request is lost. Leaseholders ask about the holders that
// block a request at once, and about the others now and then.

// allLeaseholders returns the node's leaseholders.
func (p *Participant) allLeaseholders() []*Leaseholder {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.leaseholders))
}

// abortAbandonedBlockers aborts the lock holders that block a waiter, if their coordinators do not answer or do not
// know them as open. It skips prepared locks: the requests that wait for those push their holders.
func (p *Participant) abortAbandonedBlockers() {
	type blockedWait struct {
		s   *Leaseholder
		key string
		by  id.Key
	}
	holders := map[id.Key][]blockedWait{}
	for _, s := range p.used.all() {
		for _, w := range s.locks.Waits() {
			s.noteUse()
			for _, h := range s.locks.Holders(w.Key) {
				if !h.Prepared && h.Owner != w.Owner {
					holders[h.Owner] = append(holders[h.Owner], blockedWait{s, w.Key, w.Owner})
				}
			}
		}
	}
	list := slices.Collect(maps.Keys(holders))
	p.parallel.ForEach(len(list), func(i int) {
		if st, err := p.askHolder(p.ctx, list[i]); err == nil && st.Open() || p.ctx.Err() != nil {
			return
		}
		for _, at := range holders[list[i]] {
			at.s.locks.Abort(list[i], &lock.WoundedError{Owner: list[i], By: at.by, Key: at.key})
		}
	})
}

// orphanInterval is the interval of the search for locks of ended transactions.
const orphanInterval = 10 * time.Second

// An orphanSearch releases the locks of ended transactions for which no request waits. They would fill the lock table,
// and pass from one leaseholder to the next.
type orphanSearch struct {
	last time.Time
	seen map[id.Key]bool // owners of locks in the last search; only these are asked about
}

// run searches if that is due. An owner keeps its locks if its node does not answer and is not dead.
func (o *orphanSearch) run(p *Participant) {
	if time.Since(o.last) < orphanInterval {
		return
	}
	before := o.seen
	o.last, o.seen = time.Now(), map[id.Key]bool{}
	suspects := map[id.Key][]*Leaseholder{}
	for _, s := range p.allLeaseholders() {
		for _, owner := range s.locks.PendingOwners() {
			s.noteUse() // a request may have begun to wait for the lock long after its arrival
			if o.seen[owner] = true; before[owner] {
				suspects[owner] = append(suspects[owner], s)
			}
		}
	}
	view, _ := p.node.Load().View()
	list := slices.Collect(maps.Keys(suspects))
	p.parallel.ForEach(len(list), func(i int) {
		owner := list[i]
		if !(nodeEpoch{owner.Node, owner.Epoch}).isDead(view) {
			if st, err := p.askStatus(p.ctx, owner, 0); err != nil || st.Open() {
				return
			}
		}
		for _, s := range suspects[owner] {
			s.locks.Abort(owner, &lock.WoundedError{Owner: owner})
		}
	})
}
