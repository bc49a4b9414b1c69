package mvcc

import (
	"sync"
)

// Limits of the buffers that an applier keeps for the next batch, and of the appliers that an engine keeps.
const (
	keptBytes    = 64 << 10
	keptOps      = 4096
	keptAppliers = 32
)

// idleAppliers are shared by the stores of an engine: with its own, each shard would keep the buffers of its largest batch. It is safe for
// concurrent use.
type idleAppliers struct {
	mu   sync.Mutex
	list []*applier // guarded by mu
}

func (p *idleAppliers) take() (a *applier) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.list) - 1
	if last < 0 {
		return new(applier)
	}
	a, p.list = p.list[last], p.list[:last]
	return a
}

func (p *idleAppliers) put(a *applier) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) < keptAppliers {
		p.list = append(p.list, a)
	}
}

// beginBatch returns an applier with a new Pebble batch and a copy of the store's state. The caller holds mu until it has called release.
func (s *Store) beginBatch() *applier {
	a := s.e.appliers.take()
	a.s, a.batch, a.state, a.changed = s, dbOf(s.e).pebble.NewBatch(), *s.state.Load(), false
	a.staged, a.changes, a.observerVisits, a.absorbed, a.cleared = a.staged[:0], nil, 0, false, nil
	a.tableCopied, a.dropped, a.deletesRange = false, a.dropped[:0], false
	a.isLazy, a.index = true, s.applied.Load()
	a.space = s.claim.Load().space
	return a
}

// release ends the use of an applier. It drops references to the batch and buffers that are too large, because the next batch may not
// come for long.
func (a *applier) release() {
	clear(a.ops)
	clear(a.staged)
	clear(a.fills)
	clear(a.provisionals)
	clear(a.blocks)
	for _, o := range a.due { // also if the batch has failed
		o.due = false
	}
	clear(a.due)
	a.due = a.due[:0]
	a.batch, a.changes, a.fills, a.provisionals, a.blocks = nil, nil, a.fills[:0], a.provisionals[:0], a.blocks[:0]
	if cap(a.ops) > keptOps {
		a.ops = nil
	}
	if cap(a.staged) > keptOps {
		a.staged = nil
	}
	if cap(a.dropped) > keptOps {
		a.dropped = nil
	}
	if cap(a.value) > keptBytes {
		a.value = nil
	}
	idle := &a.s.e.appliers
	a.s, a.ops = nil, a.ops[:0]
	idle.put(a)
}
