package server

import (
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// usedLeaseholders are those at which a request may wait. Each round of maintenance visits only them, so that idle shards cost nothing.
type usedLeaseholders struct {
	mu   sync.Mutex
	list []*Leaseholder // guarded by mu; each has a use other than unused
}

// The values of Leaseholder.use.
const (
	unused      = iota
	usedEarlier // before the last call of age
	usedLately
)

// noteUse keeps s among the usedLeaseholders for at least one idleCheckInterval.
func (s *Leaseholder) noteUse() {
	if s.use.Load() == usedLately {
		return
	}
	u := &s.p.used
	u.mu.Lock()
	defer u.mu.Unlock()
	if s.use.Swap(usedLately) == unused {
		u.list = append(u.list, s)
	}
}

// age forgets the leaseholders that were not used since the last call.
func (u *usedLeaseholders) age() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.list = slices.DeleteFunc(u.list, func(s *Leaseholder) bool { return s.use.Add(-1) == unused })
}

func (u *usedLeaseholders) all() []*Leaseholder {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.list)
}

// supervise periodically shuts down stale leaseholders and revokes forwarded work. It runs beside maintain, which may wait
// for a proposal: without a quorum, a proposal returns only when its leaseholder is shut down.
func (p *Participant) supervise() {
	var forwarded workSupervisor
	for round := 1; p.ctx.Err() == nil; round++ {
		if round%int(idleCheckInterval/MaintenanceInterval) == 0 {
			p.used.age()
			p.shutDownStaleLeaseholders(p.allLeaseholders())
		} else {
			p.shutDownStaleLeaseholders(p.used.all())
		}
		forwarded.run(p)
		tasks.Sleep(p.ctx, consensus.UntilPulse(MaintenanceInterval))
	}
}

// shutDownStaleLeaseholders shuts down the leaseholders of shards that have another leader or another span,
// and those of a stalled node. Otherwise their requests could wait forever. It removes those of
// deleted replicas, and keeps the others: a later leaseholder of the same term must not reuse the
// lease number.
func (p *Participant) shutDownStaleLeaseholders(list []*Leaseholder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range list {
		id := s.r.Shard()
		if p.leaseholders[id] != s {
			continue // its successor has shut it down
		}
		l, ok := s.r.Holds()
		_, err := p.node.Load().Replica(id)
		deposed := err != nil || !ok && (!s.r.Leads() || isStalled(s.r)) || l.Term != 0 && l.Term != s.term
		if deposed || s.r.Header().Generation != s.generation || rarely("end a lease") {
			s.shutDown(errLeaseEnded)
		}
		if !deposed {
			s.deposedAt = time.Time{}
		} else if s.deposedAt.IsZero() {
			s.deposedAt = time.Now()
			s.noteUse() // the next round ends its leadership
		}
		// A leader that has just handed over its shard learns the results of its last proposals within moments.
		if deposed && (err != nil || isStalled(s.r) || time.Since(s.deposedAt) >= MaintenanceInterval/2) {
			s.endLeadership(errLeaseEnded)
		}
		if err != nil {
			delete(p.leaseholders, id)
		}
	}
}
