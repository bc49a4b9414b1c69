package raftlog

import (
	"fmt"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A Completion is notified of the result of a write. Written is called once: with nil when the
// write and everything before it in its group is durable (Append describes the exception), else
// with the error that stopped the Disk. The caller is the flusher or Flush, or the write itself if
// the Log or Disk is closed or there is nothing to wait for. Written must not block, call Flush or
// write to the log. The writes to a Group succeed in their order, as Raft requires of its storage.
//
// If it has a method CallsFlush() bool that returns true, its write does not wake the flusher, and the writer must call Flush.
type Completion interface{ Written(err error) }

// A Group is the log of one replica. It implements raft.Storage except InitialState and Snapshot.
// Writes must come from one goroutine at a time; reads may come from any. Entries passed in and out
// are shared with the cache and must not be changed.
type Group struct {
	id      GroupID
	replica ReplicaID

	// mu guards all fields below. Its holder waits for nothing but Disk.mu.
	mu             sync.Mutex
	log            *Log
	meta           []byte
	destroyed      bool
	hasState       bool // replay has found a state record
	detached       bool // replaced by a later replica, or the owner was closed
	hardState      hardState
	truncatedIndex uint64 // the log starts after this index
	truncatedTerm  uint64
	truncatedBytes uint64     // indexEntry.cumulativeBytes at truncatedIndex
	index          entryIndex // Invariant: index.first == truncatedIndex+1, except during replay.
	stateExtent    extent     // the latest state record
	// lastMustSync is the latest record that must be durable before an acknowledgement or vote
	// leaves, as in raft.MustSync: any record except a truncation or a commit index alone. It is
	// zero when the owner opens, because everything is durable then.
	lastMustSync position
	// reportingFlush is the number of the flush that calls the latest Completion.
	reportingFlush uint64
}

// An extent is the position and length of a record.
type extent struct {
	at     position
	length uint32
}

// Meta returns the metadata passed to Create. It must not be changed.
func (g *Group) Meta() []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.meta
}

// Replica returns the replica's id.
func (g *Group) Replica() ReplicaID { return g.replica }

// closedError returns ErrClosed if writes have no effect any more. The caller holds d.mu.
func (g *Group) closedError() error {
	if g.detached || g.log.closed.Load() || g.log.disk.closed {
		return ErrClosed
	}
	return nil
}

// failWrite reports err, the reason why a write had no effect, to done. It does nothing if err or
// done is nil, or if the owner has crashed.
func (g *Group) failWrite(done Completion, err error) {
	if done != nil && err != nil && !g.log.crashed.Load() {
		done.Written(err)
	}
}

// Append appends entries and sets the HardState; a nil hs leaves it unchanged. The entries must be
// consecutive and start at most one above LastIndex. The first one with an existing index replaces
// that entry and all after it. Append never blocks: the entries are visible to reads at once, and
// done is called when they are durable. A nil done requests no sync. Append panics on a gap, and on
// entries below FirstIndex.
//
// A new commit index alone is not worth a sync, because a replica that loses it learns it again; it
// is not part of the persistent state in figure 2 of the Raft paper. done is then called when the
// earlier entries, terms and votes are durable.
func (g *Group) Append(hs *pb.HardState, entries []*pb.Entry, done Completion) {
	g.mu.Lock()
	if broken := g.checkEntries(entries); broken != "" {
		g.mu.Unlock()
		panic(broken)
	}
	d := g.log.disk
	d.mu.Lock()
	closed, stable := g.closedError(), false
	if closed == nil {
		mustSyncBefore := g.lastMustSync
		g.appendEntries(d, hs, entries)
		if g.lastMustSync != mustSyncBefore || done == nil {
			d.addGroupWaiter(g, done)
		} else {
			stable = d.addRecordWaiter(g, done)
		}
	}
	d.mu.Unlock()
	g.mu.Unlock()
	if stable && !g.log.crashed.Load() {
		done.Written(nil)
	}
	g.failWrite(done, closed)
}

// checkEntries describes how entries violate the contract of Append, or returns "".
func (g *Group) checkEntries(entries []*pb.Entry) string {
	if len(entries) == 0 {
		return ""
	}
	first := entries[0].GetIndex()
	if first > g.index.end() || first <= g.truncatedIndex {
		return fmt.Sprintf("raftlog: group %d: append at index %d to a log from %d to %d", g.id, first, g.truncatedIndex+1, g.index.end()-1)
	}
	for i, e := range entries {
		if e.GetIndex() != first+uint64(i) {
			return fmt.Sprintf("raftlog: group %d: entry %d of an append at index %d has index %d", g.id, i, first, e.GetIndex())
		}
		if len(e.GetData()) > maxSegmentLimit {
			return fmt.Sprintf("raftlog: group %d: entry %d of %d bytes, expected at most %d", g.id, e.GetIndex(), len(e.GetData()), maxSegmentLimit)
		}
	}
	return ""
}

// appendEntries writes the entries in one frame if they fit into a segment. Otherwise the new term
// and vote go into the first frame and the commit index into the last, because the HardState must
// not commit entries that a crash may lose.
func (g *Group) appendEntries(d *Disk, hs *pb.HardState, entries []*pb.Entry) {
	next := g.hardState
	if hs != nil {
		next = hardState{hs.GetTerm(), hs.GetVote(), hs.GetCommit()}
	}
	for {
		n, size := 0, entryOverhead
		for n < len(entries) {
			more := len(entries[n].GetData()) + entryOverhead
			if n > 0 && int64(size+more) > d.opts.MaxSegmentBytes-segmentHeaderBytes-2*frameAlign {
				break
			}
			size, n = size+more, n+1
		}
		hard := next
		if n < len(entries) {
			hard.commit = g.hardState.commit
		}
		g.appendFrame(d, d.reserve(size), hard, entries[:n])
		if entries = entries[n:]; len(entries) == 0 {
			return
		}
	}
}

// appendFrame appends entries, and the HardState if it has changed, to w, which has space reserved
// for them. It adds the entries to the index and the cache in place of those they overwrite.
func (g *Group) appendFrame(d *Disk, w *segmentWrite, hard hardState, entries []*pb.Entry) {
	rec := record{owner: g.log.owner, group: g.id}
	if len(entries) > 0 {
		first := entries[0].GetIndex()
		if cut := int(g.index.end() - first); cut > 0 {
			g.releaseEntries(d, g.index.n-cut, g.index.n)
			g.index.dropBack(cut)
		}
		total, bytes := g.cumulativeBytes(), int64(0)
		rec.kind = kindEntry
		for _, e := range entries {
			rec.index, rec.term, rec.typ, rec.data = e.GetIndex(), e.GetTerm(), uint64(e.GetType()), e.GetData()
			d.appendRecord(w, &rec)
			total += uint64(rec.length)
			bytes += int64(rec.length) + cachedOverhead
			g.index.append(indexEntry{term: rec.term, cumulativeBytes: total, pos: rec.at, cached: e})
		}
		d.segments[len(d.segments)-1].live += int64(total - g.cumulativeBytesBefore(first))
		d.liveEntries += int64(len(entries))
		d.cache.push(cachedBatch{g: g, first: first, n: len(entries), bytes: bytes, last: rec.at})
		rec.data = nil
		g.lastMustSync = rec.at
	}
	if hard != g.hardState {
		mustSync := hard.term != g.hardState.term || hard.vote != g.hardState.vote
		g.hardState = hard
		rec.kind, rec.hard = kindHardState, hard
		d.appendRecord(w, &rec)
		if mustSync {
			g.lastMustSync = rec.at
		}
	}
}

// cumulativeBytes returns the running total of record bytes at the end of the log.
func (g *Group) cumulativeBytes() uint64 { return g.cumulativeBytesBefore(g.index.end()) }

// cumulativeBytesBefore returns the running total of record bytes before the entry at index i.
func (g *Group) cumulativeBytesBefore(i uint64) uint64 {
	if i == g.index.first {
		return g.truncatedBytes
	}
	return g.index.get(i - 1).cumulativeBytes
}

// releaseEntries subtracts entries from the live bytes of their segments, and leaves the index
// unchanged. [from, to) counts from the first entry of the log. The caller holds d.mu.
func (g *Group) releaseEntries(d *Disk, from, to int) {
	d.liveEntries -= int64(to - from)
	var s *segment
	before := g.cumulativeBytesBefore(g.index.first + uint64(from))
	for i := from; i < to; i++ {
		e := g.index.get(g.index.first + uint64(i))
		if s == nil || s.num != e.pos.seg {
			s = d.segment(e.pos.seg)
		}
		s.live -= int64(e.cumulativeBytes - before)
		before = e.cumulativeBytes
	}
}

// Truncate discards the entries up to and including index. The term of index stays available. It
// requests no sync. An index below FirstIndex has no effect; one above LastIndex panics. After the Log or Disk is closed it
// discards nothing.
func (g *Group) Truncate(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if index <= g.truncatedIndex {
		return
	}
	if index >= g.index.end() {
		panic(fmt.Sprintf("raftlog: group %d: truncate up to index %d of a log from %d to %d", g.id, index, g.truncatedIndex+1, g.index.end()-1))
	}
	d := g.log.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if g.closedError() != nil {
		return
	}
	n := int(index - g.truncatedIndex)
	last := g.index.get(index)
	rec := record{kind: kindTruncate, owner: g.log.owner, group: g.id, index: index, term: last.term}
	d.appendRecord(d.reserve(entryOverhead), &rec)
	g.truncatedIndex, g.truncatedTerm = index, last.term
	total := last.cumulativeBytes
	g.releaseEntries(d, 0, n)
	g.truncatedBytes = total
	g.index.dropFront(n)
	d.addWaiter(g.log, nil)
}

// Reset discards all entries and starts the log after (index, term), as after a snapshot. A nil hs
// leaves the HardState unchanged.
func (g *Group) Reset(hs *pb.HardState, index, term uint64, done Completion) {
	g.resetState(done, func() uint64 {
		if hs != nil {
			g.hardState = hardState{hs.GetTerm(), hs.GetVote(), hs.GetCommit()}
		}
		g.truncatedIndex, g.truncatedTerm = index, term
		return flagEmptyLog
	})
}

// Destroy writes a tombstone: Create then rejects replicas of the group with the same or a lower
// id. The Group must not be used afterwards.
func (g *Group) Destroy(done Completion) {
	g.resetState(done, func() uint64 {
		g.destroyed, g.meta = true, nil
		g.hardState, g.truncatedIndex, g.truncatedTerm = hardState{}, 0, 0
		return flagEmptyLog | flagDestroyed
	})
}

// resetState discards all entries, calls change, and appends a state record with the flags that
// change returns. If the log is closed, it changes nothing and done gets ErrClosed.
func (g *Group) resetState(done Completion, change func() (flags uint64)) {
	g.mu.Lock()
	d := g.log.disk
	d.mu.Lock()
	closed := g.closedError()
	if closed == nil {
		g.releaseEntries(d, 0, g.index.n)
		g.index = entryIndex{}
		flags := change()
		g.index.first, g.truncatedBytes = g.truncatedIndex+1, 0
		d.appendState(g, flags)
		g.lastMustSync = g.stateExtent.at
		d.addGroupWaiter(g, done)
	}
	d.mu.Unlock()
	g.mu.Unlock()
	g.failWrite(done, closed)
}

// appendState appends the state of g. The caller holds d.mu and g.mu.
func (d *Disk) appendState(g *Group, flags uint64) {
	if g.destroyed {
		flags |= flagDestroyed
	}
	rec := record{
		kind: kindState, owner: g.log.owner, group: g.id, flags: flags, replica: g.replica,
		index: g.truncatedIndex, term: g.truncatedTerm, hard: g.hardState, data: g.meta,
	}
	d.appendRecord(d.reserve(len(g.meta)+stateOverhead), &rec)
	d.moveExtent(&g.stateExtent, extent{rec.at, rec.length})
}

// moveExtent sets *s to the new extent of a live record, and updates the live bytes of both
// segments. Either extent may be empty. The caller holds d.mu.
func (d *Disk) moveExtent(s *extent, to extent) {
	if s.length > 0 {
		d.segment(s.at.seg).live -= int64(s.length)
	}
	if to.length > 0 {
		d.segment(to.at.seg).live += int64(to.length)
	}
	*s = to
}

// releaseAll subtracts all records of g from the live bytes of their segments. The caller holds
// d.mu.
func (g *Group) releaseAll() {
	d := g.log.disk
	g.releaseEntries(d, 0, g.index.n)
	d.moveExtent(&g.stateExtent, extent{})
}
