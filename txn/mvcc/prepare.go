package mvcc

import (
	"bytes"
	"sync"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// preparedTables are the blocks and SSTables that PrepareFill keeps for commands that are not applied yet.
type preparedTables struct {
	mu       sync.Mutex
	byWriter map[id.Key]*preparedTable // guarded by mu
}

// A preparedTable is a staged SSTable with the rows of a block as versions at ts.
type preparedTable struct {
	name   string // empty if there is no file, and Apply only saves parsing the block
	packed []byte
	block  *Block
	ts     hlc.Timestamp
	space  uint64
}

// PrepareFill builds the SSTable for a command with AppendFill that the caller is about to propose. b is the parsed form of packed.
// Apply then only links the file, so several blocks are built in parallel, and the shard serves other requests meanwhile. If the block
// will not be ingested, Apply only saves parsing it. The caller must call release once the proposal has returned.
//
// The result of the command does not depend on it: without the file, Apply writes the rows itself.
func (s *Store) PrepareFill(h *Header, packed []byte, b *Block) (release func()) {
	space := s.claim.Load().space
	name := s.tableToIngest(space, h, b)
	writer, table := h.Writer, &preparedTable{name, bytes.Clone(packed), b, h.TS, space}
	if !s.prepared.add(writer, table) && name != "" { // the request was repeated
		s.e.removeStaged(name)
	}
	return func() {
		if s.prepared.take(writer, func(t *preparedTable) bool { return t == table }) != "" {
			s.e.removeStaged(name)
		}
	}
}

// tableToIngest builds the SSTable of a block if Apply is likely to ingest it, and returns its name, or else "".
func (s *Store) tableToIngest(space uint64, h *Header, b *Block) (name string) {
	if !b.isLarge() || s.e.enter() != nil {
		return ""
	}
	defer s.e.leave()
	s.mu.RLock()
	replays := s.mayReplayAddition()
	s.mu.RUnlock()
	t, _ := b.mainTable()
	if empty, _ := s.isEmpty(t, b.span()); empty && !replays { // Apply reports an error that lasts
		name, _ = s.buildTable(space, h, b)
	}
	return name
}

// add adds the table of a transaction, unless that has one.
func (p *preparedTables) add(writer id.Key, t *preparedTable) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byWriter[writer] != nil {
		return false
	}
	if p.byWriter == nil {
		p.byWriter = map[id.Key]*preparedTable{}
	}
	p.byWriter[writer] = t
	return true
}

// take removes the table of a transaction if it matches, and returns its name, or else "". The caller then owns the file.
func (p *preparedTables) take(writer id.Key, matches func(*preparedTable) bool) (name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byWriter[writer]
	if t == nil || !matches(t) {
		return ""
	}
	delete(p.byWriter, writer)
	return t.name
}

// parseBlock is ParseBlock for a command of writer. It returns the prepared block if that is the same.
func (p *preparedTables) parseBlock(writer id.Key, packed []byte) (*Block, error) {
	p.mu.Lock()
	t := p.byWriter[writer]
	p.mu.Unlock()
	if t != nil && bytes.Equal(t.packed, packed) {
		return t.block, nil
	}
	return ParseBlock(packed)
}

// tableFor returns the name of a staged SSTable with the versions of a block: the prepared one, or a new one.
func (s *Store) tableFor(h *Header, b *Block) (name string, err error) {
	space := s.claim.Load().space
	name = s.prepared.take(h.Writer, func(t *preparedTable) bool { return t.ts == h.TS && t.block == b && t.space == space })
	if name != "" {
		return name, nil
	}
	return s.buildTable(space, h, b)
}
