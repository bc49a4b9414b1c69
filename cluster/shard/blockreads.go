package shard

import (
	"sync"
)

// BlockReads rejects reads of key and the keys above it until the header changes or every caller has called undo. The
// leader calls it before it proposes a split at key, because the new shard may serve writes before this replica has
// applied the split. undo is only called when the split is known never to be applied. BlockReads returns a *StaleError if
// the shard has another generation, accepts no commands, or blocks reads from another key on.
func (m *Machine) BlockReads(generation uint64, key string) (undo func(), err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for {
		h := m.header.Load()
		if h.Generation != generation || !h.acceptsCommands() || h.readLimit != "" && h.readLimit != key {
			return nil, &StaleError{h}
		}
		if h.readLimit == "" {
			next := *h
			next.readLimit = key
			if !m.header.CompareAndSwap(h, &next) {
				continue
			}
			m.readBlocks = 0
		}
		m.readBlocks++
		return sync.OnceFunc(func() { m.unblockReads(generation, key) }), nil
	}
}

// unblockReads undoes one call of BlockReads.
func (m *Machine) unblockReads(generation uint64, key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.header.Load()
	if h.Generation != generation || h.readLimit != key {
		return
	}
	if m.readBlocks--; m.readBlocks > 0 {
		return
	}
	next := *h
	next.readLimit = ""
	m.header.CompareAndSwap(h, &next) // no effect if the header has just changed
}
