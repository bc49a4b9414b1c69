package raftlog

import (
	"cmp"
	"fmt"
	"slices"
)

// gcAndPreallocateLoop garbage collects old segments and preallocates a spare one at each wake-up, until the Disk closes. An error
// stops the Disk.
func (d *Disk) gcAndPreallocateLoop() {
	for {
		select {
		case <-d.prepareWake:
		case <-d.stopPreparer:
			return
		}
		if d.Err() != nil {
			continue
		}
		// Collect first, because a retired segment needs no preallocation.
		if d.needsGC() {
			d.gcLock <- struct{}{}
			d.collectGarbage()
			<-d.gcLock
		}
		if err := d.prepareSpare(); err != nil {
			_ = d.fail(err)
		}
	}
}

// gcSlackSegments is how many segments of garbage a log may have in addition to the size of its
// live records. Without it a small log would be rewritten constantly.
const gcSlackSegments = 2

// needsGC reports whether the oldest segment should be collected: it is almost empty, it precedes a Shrink, or more than
// half of the log is garbage.
func (d *Disk) needsGC() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	oldest := d.segments[0]
	if oldest.num >= d.written.seg || oldest.readers > 0 || d.closed || d.Err() != nil {
		return false
	}
	if oldest.live <= oldest.limit/8 || oldest.num < d.shrunkAt {
		return true
	}
	var total, live int64
	for _, s := range d.segments {
		total += s.limit
		live += s.live
	}
	return total > 2*live+gcSlackSegments*d.opts.MaxSegmentBytes
}

// collectGarbage frees the oldest segments while needsGC: it copies their live records to the end
// of the log, waits until the copies are durable, and retires the files. The caller holds gcLock. It gives up if
// removeOldest refuses or the Disk closes. An error stops the Disk.
func (d *Disk) collectGarbage() {
	for d.needsGC() && !d.stopping() {
		d.mu.Lock()
		s, detaches := d.segments[0], d.detaches
		list := make([]*owner, 0, len(d.owners))
		for _, o := range d.owners {
			list = append(list, o)
		}
		d.mu.Unlock()
		slices.SortFunc(list, func(a, b *owner) int { return cmp.Compare(a.id, b.id) })
		for _, o := range list {
			if err := d.reloadOwner(o); err != nil {
				return
			}
		}
		relocations, err := d.copyLiveRecords(s, list)
		if err != nil {
			_ = d.fail(err)
			return
		}
		// Records that turned the rest of the segment into garbage, such as truncations, must also
		// be durable before it is removed.
		if d.awaitDurable() != nil {
			return
		}
		for _, m := range relocations {
			m.apply()
		}
		if !d.removeOldest(s, detaches) {
			return // the next flush tries again
		}
		if err := d.retireSegment(s); err != nil {
			_ = d.fail(err)
			return
		}
	}
}

// awaitDurable waits until everything appended so far is durable.
func (d *Disk) awaitDurable() error {
	done := make(writeResult, 1)
	d.mu.Lock()
	d.addWaiter(nil, done)
	d.mu.Unlock()
	if d.opts.Inline {
		d.flush(false)
	}
	return <-done
}

// removeOldest removes s, the oldest segment, from the list of segments; retireSegment handles its
// file. It returns false if the segment is being read, or if an owner was closed since detaches was
// read: the copies of its records may be lost with its buffer.
func (d *Disk) removeOldest(s *segment, detaches uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.detaches != detaches || s.readers > 0 {
		return false
	}
	if s.live != 0 || d.segments[0] != s {
		panic(fmt.Sprintf("raftlog: removing segment %d with %d live bytes, the oldest segment is %d", s.num, s.live, d.segments[0].num))
	}
	d.segments = append([]*segment(nil), d.segments[1:]...)
	return true
}

// maxGCBufferBytes bounds the copies in the buffer before garbage collection waits for a flush.
const maxGCBufferBytes = 1 << 20

// A relocation lists the copied entries of a group with their old and new positions.
type relocation struct {
	g       *Group
	entries []relocatedEntry
}

type relocatedEntry struct {
	index    uint64
	from, to position
}

// copyLiveRecords appends the live records in s again. States and metadata of owners refer to their
// copies at once, entries after relocation.apply, which must wait until the copies are durable.
func (d *Disk) copyLiveRecords(s *segment, owners []*owner) ([]relocation, error) {
	var relocations []relocation
	var err error
	for _, o := range owners {
		d.relocateMeta(o, s)
		o.forEachGroup(func(g *Group) {
			if err != nil {
				return
			}
			var entries []uncachedEntry
			entries = g.relocateStateAndListEntries(d, s)
			for len(entries) > 0 && err == nil {
				var m relocation
				if m, entries, err = d.copyEntries(g, s, entries); err == nil && len(m.entries) > 0 {
					relocations = append(relocations, m)
				}
			}
		})
	}
	return relocations, err
}

// relocateStateAndListEntries appends the state record of g again if it is in s, and returns the
// live entries of g that are in s.
func (g *Group) relocateStateAndListEntries(d *Disk, s *segment) []uncachedEntry {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.detached {
		return nil
	}
	if g.stateExtent.at.seg == s.num {
		d.mu.Lock()
		d.appendState(g, 0)
		d.addWaiter(nil, nil)
		d.stats.rewritten.Add(int64(g.stateExtent.length))
		d.mu.Unlock()
	}
	var entries []uncachedEntry
	before := g.truncatedBytes
	for i := g.index.first; i < g.index.end(); i++ {
		e := g.index.get(i)
		if e.pos.seg == s.num {
			entries = append(entries, uncachedEntry{i, e.term, extent{e.pos, uint32(e.cumulativeBytes - before)}})
		}
		before = e.cumulativeBytes
	}
	return entries
}

// copyEntries copies the first of the given entries, as many as one read returns, and returns the
// rest. It reads without a mutex and then skips entries that have moved meanwhile.
func (d *Disk) copyEntries(g *Group, s *segment, uncached []uncachedEntry) (m relocation, rest []uncachedEntry, err error) {
	if d.Buffered() > maxGCBufferBytes {
		if err := d.awaitDurable(); err != nil {
			return m, nil, err
		}
	}
	type body struct {
		rec      record
		uncached uncachedEntry
	}
	var list []body
	_, err = d.readRecords(s, uncached, func(rec *record) error {
		list = append(list, body{*rec, uncached[len(list)]})
		return nil
	})
	if err != nil {
		return m, nil, err
	}
	m.g = g
	g.mu.Lock()
	defer g.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range list {
		if b.uncached.index < g.index.first || b.uncached.index >= g.index.end() || g.index.get(b.uncached.index).pos != b.uncached.at {
			continue // truncated or replaced meanwhile
		}
		b.rec.kind = kindRewrite
		d.appendRecord(d.reserve(int(b.uncached.length)), &b.rec)
		m.entries = append(m.entries, relocatedEntry{b.uncached.index, b.uncached.at, b.rec.at})
		d.stats.rewritten.Add(int64(b.rec.length))
	}
	d.addWaiter(nil, nil)
	return m, uncached[len(list):], nil
}

// apply points the group's index at the copies, and moves their live bytes to the new segments. It skips entries that
// were truncated or replaced meanwhile.
func (m *relocation) apply() {
	g := m.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.detached {
		return
	}
	d := g.log.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, moved := range m.entries {
		if moved.index < g.index.first || moved.index >= g.index.end() {
			continue
		}
		e := g.index.get(moved.index)
		if e.pos != moved.from {
			continue
		}
		length := int64(e.cumulativeBytes - g.cumulativeBytesBefore(moved.index))
		d.segment(moved.from.seg).live -= length
		d.segment(moved.to.seg).live += length
		e.pos = moved.to
	}
}
