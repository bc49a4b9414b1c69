package mvcc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A recount reads a snapshot of the store, and holds no lock meanwhile. It skips the garbage at the GC threshold, so its result does not
// depend on how much of that the replica has collected. The writes since the snapshot are the growth of logicalSize.written, and stay in the size.

const (
	// A recount is due when the size may be off by 1/errorDivisor, and by minErrorBytes. So it reads at most errorDivisor bytes for each one
	// that was removed. The gap between the sizes at which shards merge and split allows for that error.
	errorDivisor  = 8
	minErrorBytes = 4 << 10
	// maxWeighedBytes bounds the versions that noteClear reads.
	maxWeighedBytes = 64 << 10
)

// removals tell a replica when a recount is due. They are not replicated. A follower does not know which of them the leader's recounts
// have seen, so it may recount in vain once when it becomes the leader.
type removals struct {
	// total estimates the bytes of the removed versions, and counted is its value at the snapshot of this replica's last recount.
	total, counted int64
	// countedThreshold is the GC threshold of that recount. The size has none of the garbage up to it.
	countedThreshold hlc.Timestamp
}

func (r *removals) uncounted() int64 { return r.total - r.counted }

// NeedsRecount reports whether the size of a shard with this span may be far off. Without further commands it stays false after a Recount,
// once the garbage is collected.
func (s *Store) NeedsRecount(span meta.Span) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	z := &s.size
	isOff := z.doubt+s.removals.uncounted() > max(z.bytes()/errorDivisor, minErrorBytes)
	// The caller learns of a split or a merge shortly after the store, and may have counted the old span in between.
	return s.open && (!z.isKnown || z.end != span.End || isOff)
}

// Recount reads all versions in the shard's span, and corrects the size. If that is replicated, the correction is a command, and propose must
// report whether it was Done. ok is false if a split, a merge or another recount came first.
func (s *Store) Recount(ctx context.Context, span meta.Span, propose func(command []byte) (isDone bool)) (ok bool, err error) {
	if err := s.e.enter(); err != nil {
		return false, err
	}
	defer s.e.leave()
	c, err := s.beginRecount(span)
	if err == nil {
		err = errors.Join(c.scan(ctx, span.Start), c.rows.Close(), c.attachments.Close())
	}
	if err != nil {
		return false, fmt.Errorf("mvcc: shard %d: recount: %w", s.id, err)
	}
	if c.size.isReplicated {
		size := c.size.append(nil)
		command := binary.AppendUvarint(append(AppendHeader(nil, &Header{}), opRecount), uint64(len(size)))
		if !propose(append(command, size...)) {
			return false, nil
		}
	}
	return s.endRecount(c)
}

// A recount has a snapshot of a store.
type recount struct {
	rows, attachments iterator
	state             *State
	generation        uint64
	removed           int64       // removals.total
	size              logicalSize // the result
	versions          int         // read so far
}

func (s *Store) beginRecount(span meta.Span) (*recount, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.open {
		return nil, ErrClosed
	}
	claim := s.claim.Load()
	lower, upper := claim.bounds(span.Start, span.End)
	rows, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return nil, err
	}
	lower, upper = claim.boundsIn(tableAttachments, span.Start, span.End)
	attachments, err := cloneIterator(rows, lower, upper)
	if err != nil {
		return nil, errors.Join(err, rows.Close())
	}
	return &recount{
		rows: rows, attachments: attachments, state: s.State(), generation: s.generation, removed: s.removals.total,
		size: logicalSize{base: s.size.written, end: span.End, revision: s.size.revision + 1, isKnown: true, isReplicated: s.size.isReplicated},
	}, nil
}

// scan fills the cells of the size. It visits the keys of both tables in their common order. start is that of the shard.
func (c *recount) scan(ctx context.Context, start string) error {
	rows, attachments := asIterator(c.rows), asIterator(c.attachments)
	rows.First()
	attachments.First()
	var h histogram
	var key, owner []byte
	var row, lastKey []byte // of the row that is being added up
	var rowBytes int64
	for rows.Valid() || attachments.Valid() {
		// 1. Find the next key, and the lowest owner of the keys from there on.
		it := rows
		if !rows.Valid() || (attachments.Valid() && bytes.Compare(userKeyAt(attachments), userKeyAt(rows)) < 0) {
			it = attachments
		}
		key = append(key[:0], userKeyAt(it)...)
		lowest := key
		if attachments.Valid() {
			next := userKeyAt(attachments)
			next = next[:max(0, len(next)-attachmentSuffixBytes)]
			if bytes.Compare(next, lowest) < 0 {
				lowest = next
			}
		}
		owner = append(owner[:0], lowest[:min(len(lowest), maxCellKeyBytes)]...)

		// 2. Add up its versions.
		keyBytes, err := c.weighKey(ctx, it, key)
		if err != nil {
			return err
		}
		if keyBytes == 0 {
			continue
		}

		// 3. A new row begins if a split at the owner would leave all earlier keys on the left.
		if rowBytes > 0 && bytes.Compare(owner, lastKey) > 0 {
			h.addRow(row, rowBytes)
			rowBytes = 0
		}
		if rowBytes == 0 {
			row, owner = owner, row
		}
		rowBytes += keyBytes
		lastKey, key = key, lastKey
	}
	if rowBytes > 0 {
		h.addRow(row, rowBytes)
		if first := &h.cells[0]; first.start < start { // the owner is truncated, or a split has parted it from its attachments
			first.start, first.isOneRow = start, false
		}
	}
	c.size.cells, c.size.counted = h.cells, h.bytes
	return errors.Join(rows.Error(), attachments.Error())
}

// userKeyAt returns the key at an iterator's position. It is valid until the iterator moves.
func userKeyAt(it *pebble.Iterator) []byte {
	key := it.Key()
	return key[prefixBytes : suffixOffset(key)-1]
}

// versionsPerCheck is how often a recount checks its context.
const versionsPerCheck = 1 << 10

// weighKey moves an iterator past the versions of a key, and returns the bytes of the versions that collectKey would leave.
func (c *recount) weighKey(ctx context.Context, at iterator, key []byte) (total int64, err error) {
	var v Version
	it := asIterator(at)
	for isHidden := false; it.Valid() && bytes.Equal(userKeyAt(it), key); it.Next() {
		c.versions++
		if c.versions%versionsPerCheck == 0 && ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if err := decodeVersionAt(&v, it); err != nil {
			return 0, err
		}
		isCommitted := !v.provisional || c.state.table.resolveTimestamp(string(key), &v, id.Key{})
		isOld := isCommitted && v.TS <= c.state.Threshold
		if !isOld || (!isHidden && !v.Deleted) {
			total += versionBytes(len(key), len(v.Value))
		}
		isHidden = isHidden || isOld
	}
	return total, nil
}

// endRecount sets a size that is not replicated, and notes which removals the recount has seen.
func (s *Store) endRecount(c *recount) (ok bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.generation != c.generation {
		return false, nil
	}
	if !c.size.isReplicated {
		if s.size.isReplicated || s.size.revision+1 != c.size.revision {
			return false, nil
		}
		c.size.written = s.size.written
		s.size = c.size
		s.publishSize()
		s.stats.savedIndex = 0
	}
	s.removals.counted, s.removals.countedThreshold = max(s.removals.counted, c.removed), c.state.Threshold
	if err := s.e.Err(); err != nil {
		return false, err
	}
	row := s.uncountedRow(s.removals.uncounted())
	return true, dbOf(s.e).pebble.Set(row.Key, row.Value, pebble.NoSync)
}

// applyRecount applies the result of a recount, whose revision was checked.
func (a *applier) applyRecount(encoded []byte) error {
	size := a.s.size
	if err := size.decode(encoded); err != nil {
		return err
	}
	a.setSize(size)
	return nil
}

// noteClear adds a span to the removals before it is cleared. It reads a small one, so that dropping a small table does not cost a recount of
// its neighbours. For any other it assumes the most that the span can have.
func (a *applier) noteClear(start, end string) (err error) {
	var removed int64
	for _, t := range versionTables {
		err = errors.Join(err, a.s.eachVersion(t, start, end, func(key string, v *Version) bool {
			removed += versionBytes(len(key), len(v.Value))
			return removed < maxWeighedBytes
		}))
	}
	if z := &a.s.size; removed >= maxWeighedBytes {
		removed = max(removed, sumOf(overlappingCells(z.cells, start, end))+z.unplaced())
	}
	a.s.stageRemoved(a.batch, removed)
	return err
}

// stageRemoved adds to the removals, and stages their row in the batch that removes the versions. The caller holds mu.
func (s *Store) stageRemoved(b batch, removedBytes int64) {
	s.removals.total += removedBytes
	row := s.uncountedRow(s.removals.uncounted())
	_ = asBatch(b).Set(row.Key, row.Value, nil) // fails only on a committed batch
}

// uncountedRow returns the Pebble entry that stores removals.uncounted.
func (s *Store) uncountedRow(uncounted int64) consensus.Row {
	return consensus.Row{Key: appendKey(nil, s.shard, tableLocal, "removed"), Value: binary.AppendVarint(nil, uncounted)}
}

func (s *Store) localSizeKey() []byte { return appendKey(nil, s.shard, tableLocal, "size") }

// saveLocalSize stores a size that is not replicated, so that a restart need not recount an idle shard. The caller holds mu.
func (s *Store) saveLocalSize(index uint64) error {
	if s.size.isReplicated || !s.size.isKnown {
		return nil
	}
	b := binary.AppendVarint(binary.AppendUvarint(nil, index), s.size.written)
	return dbOf(s.e).pebble.Set(s.localSizeKey(), s.size.append(b), pebble.NoSync)
}

// loadLocalSize reads the removals and a size that is not replicated, after the rest of the store's state.
func (s *Store) loadLocalSize() error {
	saved, errSaved := s.get(s.localSizeKey())
	uncounted, errUncounted := s.get(s.uncountedRow(0).Key)
	if err := errors.Join(errSaved, errUncounted); err != nil {
		return err
	}
	if r := read(saved); saved != nil && !s.size.isReplicated && r.Uvarint() == s.applied.Load() {
		s.size.written = r.Varint()
		if err := s.size.decode(r.Rest); err != nil {
			return err
		}
	}
	if uncounted == nil { // a snapshot does not say how much its sender had removed
		s.removals.total = s.size.bytes()
	} else {
		s.removals.total, _ = binary.Varint(uncounted)
	}
	s.publishSize()
	return nil
}
