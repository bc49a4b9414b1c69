package raftlog

import "fmt"

// A replay rebuilds the groups from the records in log order. Garbage collection has removed the
// oldest segments and appended their live records again, so the index of a group may have gaps
// until the end.
type replay struct {
	disk    *Disk
	only    *owner // nil: all owners
	records int64
	// maxGap bounds the memory that a single record can allocate. Entries missing in a gap follow
	// later in the log, so their number is limited by its size.
	maxGap uint64

	// Owner and group of the last record, which the next one mostly shares.
	owner *owner
	group *Group
}

// newReplay returns a replay of segs for one owner, or for all if only is nil.
func newReplay(d *Disk, only *owner, segs []*segment) *replay {
	rp := &replay{disk: d, only: only}
	for _, s := range segs {
		rp.maxGap += uint64(s.limit) / recordHeaderBytes
	}
	return rp
}

// apply replays one record into its owner or group. It ignores skip records and, if only is set, those of other owners.
func (rp *replay) apply(r *record) error {
	rp.records++
	if r.kind == kindSkip || rp.only != nil && r.owner != rp.only.id {
		return nil
	}
	o := rp.findOwner(r)
	if r.kind == kindOwner {
		o.replayMeta(r)
		return nil
	}
	g := rp.findGroup(r)
	switch r.kind {
	case kindEntry:
		return g.replayEntry(r, rp.maxGap)
	case kindRewrite:
		return g.replayRewrite(r, rp.maxGap)
	case kindHardState:
		g.hardState = r.hard
	case kindTruncate:
		g.replayTruncate(r.index, r.term)
	case kindState:
		g.replayState(r)
	}
	return nil
}

// findOwner returns the owner of a record, and creates it for its first record.
func (rp *replay) findOwner(r *record) *owner {
	if rp.owner == nil || rp.owner.id != r.owner {
		rp.owner, rp.group = rp.disk.owners[r.owner], nil
		if rp.owner == nil {
			rp.owner = rp.disk.newOwner(r.owner)
		}
	}
	return rp.owner
}

// findGroup returns the group of r in rp.owner, and creates it if necessary.
func (rp *replay) findGroup(r *record) *Group {
	if rp.group != nil && rp.group.id == r.group {
		return rp.group
	}
	g := rp.owner.groups[r.group]
	if g == nil {
		g = &Group{log: rp.owner.closedLog, id: r.group}
		rp.owner.groups[r.group] = g
	}
	rp.group = g
	return g
}

// During a replay indexEntry.cumulativeBytes is the length of the one record, and 0 marks a gap.

// replayEntry adds an appended entry to the index. Like Raft's append, it removes all entries from
// its index on. It may leave a gap of up to maxGap entries, which later rewrite records fill.
func (g *Group) replayEntry(r *record, maxGap uint64) error {
	if r.index <= g.truncatedIndex {
		return fmt.Errorf("group %d: entry %d of a log that begins at %d", g.id, r.index, g.truncatedIndex+1)
	}
	switch {
	case g.index.n == 0 || r.index < g.index.first:
		g.index.dropBack(g.index.n)
		g.index.first = r.index
	case r.index < g.index.end():
		g.index.dropBack(int(g.index.end() - r.index))
	case r.index-g.index.end() > maxGap:
		return fmt.Errorf("group %d: entry %d of a log that ends at %d", g.id, r.index, g.index.end()-1)
	}
	for g.index.end() < r.index {
		g.index.append(indexEntry{})
	}
	g.index.append(indexEntry{term: r.term, cumulativeBytes: uint64(r.length), pos: r.at})
	return nil
}

// replayRewrite replays the copy of an entry that garbage collection has moved to a newer segment. Unlike
// replayEntry, it keeps the entries after it. It ignores the copy of a truncated entry.
func (g *Group) replayRewrite(r *record, maxGap uint64) error {
	e := indexEntry{term: r.term, cumulativeBytes: uint64(r.length), pos: r.at}
	switch {
	case r.index <= g.truncatedIndex:
		return nil // truncated after the copy was written
	case g.index.n == 0:
		g.index.first = r.index
		g.index.append(e)
	case r.index < g.index.first:
		if g.index.first-r.index > maxGap {
			return fmt.Errorf("group %d: copy of entry %d of a log that begins at %d", g.id, r.index, g.index.first)
		}
		g.index.prepend(int(g.index.first - r.index))
		*g.index.get(r.index) = e
	case r.index < g.index.end():
		*g.index.get(r.index) = e
	default:
		if r.index-g.index.end() > maxGap {
			return fmt.Errorf("group %d: copy of entry %d of a log that ends at %d", g.id, r.index, g.index.end()-1)
		}
		for g.index.end() < r.index {
			g.index.append(indexEntry{})
		}
		g.index.append(e)
	}
	return nil
}

// replayTruncate discards the entries up to index.
func (g *Group) replayTruncate(index, term uint64) {
	g.truncatedIndex, g.truncatedTerm = index, term
	if g.index.n > 0 && g.index.first <= index {
		g.index.dropFront(int(min(index+1-g.index.first, uint64(g.index.n))))
	}
}

// replayState replaces the HardState and the metadata of the group, and truncates its log.
func (g *Group) replayState(r *record) {
	g.hasState = true
	g.replica, g.hardState = r.replica, r.hard
	g.destroyed = r.flags&flagDestroyed != 0
	g.meta = append([]byte(nil), r.data...)
	g.stateExtent = extent{r.at, r.length}
	if r.flags&flagEmptyLog != 0 {
		g.index = entryIndex{}
	}
	g.replayTruncate(r.index, r.term)
}

// finish checks that all groups are complete, and counts the live records.
func (rp *replay) finish() error {
	d := rp.disk
	for _, o := range d.owners {
		if rp.only != nil && o != rp.only {
			continue
		}
		d.countMetaLive(o)
		for _, g := range o.groups {
			if err := g.finishReplay(); err != nil {
				return err
			}
		}
	}
	return nil
}

// finishReplay checks that the log has no gaps, and computes the sizes of entries and the live bytes of
// segments.
func (g *Group) finishReplay() error {
	d, index := g.log.disk, &g.index
	if !g.hasState {
		return &CorruptionError{Segment: d.segments[0].num, Detail: fmt.Sprintf("group %d of owner %d has records but no state", g.id, g.log.owner)}
	}
	if index.n == 0 {
		index.first = g.truncatedIndex + 1
	}
	if index.first != g.truncatedIndex+1 {
		return &CorruptionError{Segment: d.segments[0].num, Detail: fmt.Sprintf("group %d of owner %d: entries %d to %d are missing", g.id, g.log.owner, g.truncatedIndex+1, index.first-1)}
	}
	d.liveEntries += int64(index.n)
	var total uint64
	for i := index.first; i < index.end(); i++ {
		e := index.get(i)
		if e.cumulativeBytes == 0 {
			return &CorruptionError{Segment: d.segments[0].num, Detail: fmt.Sprintf("group %d of owner %d: entry %d is missing", g.id, g.log.owner, i)}
		}
		total += e.cumulativeBytes
		d.segment(e.pos.seg).live += int64(e.cumulativeBytes)
		e.cumulativeBytes = total
	}
	d.segment(g.stateExtent.at.seg).live += int64(g.stateExtent.length)
	return nil
}

// reloadOwner flushes the log and reads the groups of a closed or crashed owner back from the segments, if they are
// stale. A read error fails the disk. The caller holds gcLock, so that no segment is recycled.
func (d *Disk) reloadOwner(o *owner) error {
	d.mu.Lock()
	stale := o.stale
	d.mu.Unlock()
	if !stale {
		return nil
	}
	// Flush first: nothing of the owner may remain in the buffer, and what it finds must be
	// durable, because it will acknowledge it to other nodes.
	d.flush(true)
	if err := d.Err(); err != nil {
		return err
	}
	d.mu.Lock()
	end := d.written
	segs := append([]*segment(nil), d.segments...)
	d.mu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.groups, o.meta = make(map[GroupID]*Group), nil
	rp, sc := newReplay(d, o, segs), newScanner(d.storeID, segs)
	for _, s := range segs {
		if end.seg < s.num {
			break
		}
		size := s.limit
		if s.num == end.seg {
			size = int64(end.off)
		}
		if err := sc.loadSegment(s, size); err != nil {
			return d.fail(err)
		}
		off, err := sc.scanFrames(segmentHeaderBytes, rp.apply)
		if err != nil {
			return d.fail(err)
		}
		if s.num == end.seg && off != end.off {
			return d.fail(&CorruptionError{Segment: s.num, Offset: int64(off), Detail: fmt.Sprintf("no valid frame, but the log was written up to offset %d", end.off)})
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := rp.finish(); err != nil {
		return d.fail(err)
	}
	o.stale = false
	return nil
}
