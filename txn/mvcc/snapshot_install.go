package mvcc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/stream"
)

// Stage implements consensus.StateMachine. It writes the stream to files that Pebble can ingest. In memory it
// needs one chunk and the rows that are no versions.
func (s *Store) Stage(r io.Reader) (consensus.Staged, error) {
	if err := s.e.enter(); err != nil {
		return nil, err
	}
	defer s.e.leave()
	c, err := stream.NewReader(r, magic)
	if err != nil {
		return nil, fmt.Errorf("mvcc: stage for shard %d: %w", s.id, err)
	}
	st := newStagedSnapshot(s)
	if err := st.read(c); err != nil {
		return nil, errors.Join(fmt.Errorf("mvcc: stage for shard %d: %w", s.id, err), st.Discard())
	}
	return st, nil
}

// A stagedSnapshot is a consensus.Staged. Its methods must not be called concurrently.
type stagedSnapshot struct {
	s           *Store
	files       *stagedTables
	state       consensus.State
	ownState    State // the store's own rows
	hasPosition bool  // the stream has a position
	// isInPlace says that the files replace all keys of the shard. Otherwise other stores may have versions there. The files then fill a
	// fresh space, and rows has all else.
	isInPlace bool
	rows      []consensus.Row
}

func newStagedSnapshot(s *Store) *stagedSnapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.claim.Load().isStored {
		return &stagedSnapshot{s: s, files: newStagedTables(s.e, s.e.claims.lastSpace.Add(1))}
	}
	s.stagedInPlace++
	return &stagedSnapshot{s: s, files: newStagedTables(s.e, s.shard), isInPlace: true}
}

// read decodes and checks the entries of a snapshot stream, and writes them to the staged SSTables.
func (st *stagedSnapshot) read(c *stream.Reader) error {
	var last, key, value []byte
	for {
		n, err := c.Length("key", MaxKeyBytes+64)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if key, err = c.Append(appendShard(key[:0], st.files.space), n, true); err != nil {
			return err
		}
		if n, err = c.Length("value", maxRowBytes); err != nil {
			return err
		}
		if value, err = c.Append(value[:0], n, true); err != nil {
			return err
		}
		if err := st.addEntry(last, key, value); err != nil {
			return err
		}
		last = append(last[:0], key...)
	}
	if err := c.End(); err != nil {
		return err
	}
	if !st.hasPosition {
		return fmt.Errorf("%w: there is no position", stream.ErrDamaged)
	}
	return st.files.finish()
}

// addEntry checks an entry and adds it to the files. last is the key before it.
func (st *stagedSnapshot) addEntry(last, key, value []byte) error {
	t, name, _, err := cutKey(key)
	switch {
	case err != nil || t < tableRows || t >= tableEnd:
		return fmt.Errorf("%w: key %x", stream.ErrDamaged, key)
	case len(last) > 0 && comparer.Compare(last, key) >= 0:
		return fmt.Errorf("%w: key %x after %x, expected ascending keys", stream.ErrDamaged, key, last)
	}
	switch t {
	case tableRows:
		err = st.addRow(name, value)
	case tableIntents:
		_, err = parseIntent(value)
	case tableRecords:
		_, err = parseRecord(value)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", stream.ErrDamaged, err)
	}
	if !st.isInPlace && !t.hasVersions() {
		st.rows = append(st.rows, st.s.ownRow(key, value))
		return nil
	}
	return st.files.add(key, value)
}

// addRow decodes a row of tableRows into st: a row of the Host, the position, or a part of the store's own state.
func (st *stagedSnapshot) addRow(name string, value []byte) error {
	switch {
	case name == "":
		return errMalformed
	case name[0] == rowHost:
		st.state.Rows = append(st.state.Rows, consensus.Row{Key: []byte(name[1:]), Value: append([]byte{}, value...)})
		return nil
	case name[0] == rowPosition:
		p, err := parsePosition(value)
		st.state.Index, st.state.Term, st.hasPosition = p.index, p.term, err == nil
		return err
	case name == rowSize:
		return new(logicalSize).loadRow(value)
	}
	return st.ownState.loadRow(name, value)
}

// State implements consensus.Staged.
func (st *stagedSnapshot) State() consensus.State { return st.state }

// Discard implements consensus.Staged.
func (st *stagedSnapshot) Discard() error {
	st.s.mu.Lock()
	if st.isInPlace {
		st.s.stagedInPlace--
	}
	st.isInPlace = false
	st.s.mu.Unlock()
	return st.files.discard()
}

// Install implements consensus.Staged. It replaces the store's contents by the snapshot, flushes the engine, and discards
// the staged files. If the snapshot is not ahead of the store, it is refused and stays staged. After any other error the
// store must be closed.
func (st *stagedSnapshot) Install(ctx context.Context) error {
	s := st.s
	if err := s.e.enter(); err != nil {
		return err
	}
	defer s.e.leave()
	if err := st.install(ctx); err != nil {
		return fmt.Errorf("mvcc: shard %d: install of index %d: %w", s.id, st.state.Index, err)
	}
	// If the files overlap unflushed rows, Pebble keeps them in its queue of memtables until the next flush.
	if err := s.Flush(ctx, st.state.Index); err != nil {
		return err
	}
	return st.Discard()
}

// install ingests the files of the snapshot, reloads the state in memory, and resets the observers. It fails if the store
// is closed or the snapshot is not ahead of it.
func (st *stagedSnapshot) install(ctx context.Context) error {
	s := st.s
	s.mu.Lock()
	defer s.mu.Unlock()
	switch applied := s.applied.Load(); {
	case !s.open:
		return ErrClosed
	case st.state.Index <= applied:
		return fmt.Errorf("index %d is applied, expected less", applied)
	case len(st.files.names) == 0:
		return errors.New("the snapshot was discarded")
	}
	if err := dbOf(s.e).pebble.Ingest(ctx, st.files.names); err != nil {
		return err
	}
	if !st.isInPlace {
		sometimes("snapshot fills a fresh space")
		if err := s.e.changeClaims(func(b batch) { s.stageReplacement(b, wholeClaim(st.files.space), st.rows) }); err != nil {
			return err
		}
	}
	return s.reload()
}

// ownRow returns a copy of a Pebble entry under the store's shard.
func (s *Store) ownRow(key, value []byte) consensus.Row {
	return consensus.Row{Key: append(appendShard(nil, s.shard), key[8:]...), Value: slices.Clone(value)}
}

// stageReplacement stages new contents of the store: the versions of a claim, and its other Pebble entries. The caller holds mu, and
// follows the rules of stageClaim.
func (s *Store) stageReplacement(b batch, versions *claim, rows []consensus.Row) {
	// Writes fail only on a committed batch.
	_ = asBatch(b).DeleteRange(appendKey(nil, s.shard, tableLocal, ""), appendKey(nil, s.shard, tableVersions, ""), nil)
	for _, row := range rows {
		_ = asBatch(b).Set(row.Key, row.Value, nil)
	}
	s.garbage.ranges = append(s.garbage.ranges, s.stageClaim(b, versions)...)
}

// reload follows a replacement of the store's contents. After an error the store is closed. The caller holds mu.
func (s *Store) reload() error {
	s.resetMemory()
	if err := s.e.Err(); err != nil {
		return err
	}
	if _, err := s.loadMemory(); err != nil {
		s.resetMemory()
		return err
	}
	s.open = true
	s.resetObservers(meta.Span{}, s.applied.Load())
	return nil
}
