package server

import (
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// idleCheckInterval is how often maintenance visits all replicas and leaseholders, for the work that only time makes due.
	idleCheckInterval = 5 * time.Second
	// lingerRounds is for how many rounds a change counts. A new leader gets its lease after it has applied an entry, and a node creates a
	// replica after it has learned of it.
	lingerRounds = 5
)

// A replicaSchedule chooses the replicas of a round of maintenance. An idle one costs it an atomic load, and applying a command costs
// nothing more, as it would with a queue of changed replicas.
type replicaSchedule struct {
	replicas []scheduledReplica
	checked  time.Time // when all were last visited
	placed   uint64    // see meta.State
	relists  int       // rounds left in which the node's replicas may change
}

type scheduledReplica struct {
	r       *cluster.Replica
	store   *mvcc.Store
	applied uint64
	rounds  int // in which it is still visited
}

// forEachDue calls visit for the replicas that have applied something lately, or for which visit has last reported more work. Now and then
// it visits all.
func (s *replicaSchedule) forEachDue(p *Participant, visit func(*cluster.Replica, *mvcc.Store) (hasWork bool)) {
	if view, _ := p.node.Load().View(); view.Placed != s.placed {
		s.placed = view.Placed
		s.relists = lingerRounds
	}
	checksAll := time.Since(s.checked) >= min(idleCheckInterval, p.o.Retention/4)
	if checksAll {
		s.checked = time.Now()
	}
	if checksAll || s.relists > 0 {
		s.relists = max(0, s.relists-1)
		s.relist(p)
	}
	for i := range s.replicas {
		e := &s.replicas[i]
		if applied := e.store.Applied(); applied != e.applied {
			e.applied = applied
			e.rounds = lingerRounds
			p.activeLeaseholder(e.r.Shard()) // supervise must see it: the entry may be a split, or another leader's
		}
		if (e.rounds == 0 && !checksAll) || e.applied == 0 || p.ctx.Err() != nil {
			continue // a store that was closed has applied nothing
		}
		e.rounds = max(0, e.rounds-1)
		if visit(e.r, e.store) {
			e.rounds = max(1, e.rounds)
		}
	}
}

// relist adds the node's new replicas, and drops the removed ones. Both lists are sorted by shard.
func (s *replicaSchedule) relist(p *Participant) {
	old := s.replicas
	s.replicas = make([]scheduledReplica, 0, len(old))
	p.ForEachReplica(func(r *cluster.Replica, store *mvcc.Store) {
		for len(old) > 0 && old[0].r.Shard() < r.Shard() {
			old = old[1:]
		}
		if len(old) > 0 && old[0].store == store {
			s.replicas = append(s.replicas, old[0])
		} else {
			s.replicas = append(s.replicas, scheduledReplica{r: r, store: store})
		}
	})
}
