package raftlog

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// HardState returns the present HardState, never nil.
func (g *Group) HardState() *pb.HardState {
	g.mu.Lock()
	h := g.hardState
	g.mu.Unlock()
	return &pb.HardState{Term: &h.term, Vote: &h.vote, Commit: &h.commit}
}

// FirstIndex returns the lowest index that Entries can return. The error is always nil.
func (g *Group) FirstIndex() (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.truncatedIndex + 1, nil
}

// LastIndex returns the highest index, or FirstIndex-1 if the log is empty. The error is always
// nil.
func (g *Group) LastIndex() (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.index.end() - 1, nil
}

// Term returns the term of the entry at index i, which may be FirstIndex-1. Below that it returns
// raft.ErrCompacted, above LastIndex raft.ErrUnavailable.
func (g *Group) Term(i uint64) (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case i < g.truncatedIndex:
		return 0, raft.ErrCompacted
	case i == g.truncatedIndex:
		return g.truncatedTerm, nil
	case i >= g.index.end():
		return 0, raft.ErrUnavailable
	}
	return g.index.get(i).term, nil
}

// Bytes returns the encoded size of the entries in the log.
func (g *Group) Bytes() int64 {
	bytes, _ := g.Size()
	return bytes
}

// Size returns the encoded size and the number of the entries in the log.
func (g *Group) Size() (bytes, entries int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return int64(g.cumulativeBytes() - g.truncatedBytes), int64(g.index.n)
}

// SizeTo returns the encoded size of the entries up to and including index. An index outside the
// log counts as the nearest one inside.
func (g *Group) SizeTo(index uint64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := min(max(index+1, g.index.first), g.index.end())
	if index == ^uint64(0) {
		i = g.index.end()
	}
	return int64(g.cumulativeBytesBefore(i) - g.truncatedBytes)
}

// Entries returns the entries in [lo, hi), limited to maxSize bytes in Raft's encoding, but at
// least one. The caller owns the slice; the entries are shared. Below FirstIndex it returns
// raft.ErrCompacted, above LastIndex raft.ErrUnavailable. Entries that are not in the cache are
// read from disk; an error of that read stops the Disk.
func (g *Group) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	for {
		list, missing, err := g.lookupEntries(lo, hi, maxSize)
		if err != nil || len(missing) == 0 {
			return list, err
		}
		ok, err := g.readUncached(list, missing, lo)
		if err != nil {
			return nil, err
		}
		if ok {
			return list, nil
		}
		// Garbage collection moved an entry before its segment was pinned. Try again.
	}
}

// An uncachedEntry must be read from a segment.
type uncachedEntry struct {
	index, term uint64
	extent
}

// lookupEntries returns the result of Entries with nil for each entry that is not cached, and lists those in missing.
func (g *Group) lookupEntries(lo, hi, maxSize uint64) (list []*pb.Entry, missing []uncachedEntry, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n, err := g.countEntries(lo, hi, maxSize, nil)
	if n == 0 || err != nil {
		return nil, nil, err
	}
	list = make([]*pb.Entry, n)
	for i := range n {
		e := g.index.get(lo + i)
		if list[i] = e.cached; e.cached == nil {
			missing = append(missing, uncachedEntry{lo + i, e.term, extent{e.pos, uint32(e.cumulativeBytes - g.cumulativeBytesBefore(lo+i))}})
		}
	}
	if len(missing) > 0 && g.detached {
		return nil, nil, ErrClosed
	}
	return list, missing, nil
}

// countEntries counts the entries in [lo, hi), limited to maxSize bytes in Raft's encoding, but at
// least one. It stops at the first one for which ok returns false; ok may be nil. The caller holds
// g.mu.
func (g *Group) countEntries(lo, hi, maxSize uint64, ok func(i uint64, e *indexEntry) bool) (n uint64, err error) {
	switch {
	case lo <= g.truncatedIndex:
		return 0, raft.ErrCompacted
	case hi > g.index.end():
		return 0, raft.ErrUnavailable
	}
	overhead := recordHeaderBytes + 1 + codec.UvarintLen(g.log.owner) + codec.UvarintLen(uint64(g.id))
	var size uint64
	for i := lo; i < hi; i++ {
		// Raft encodes the same fields, with a tag before each one and a length before the data.
		e := g.index.get(i)
		data := e.cumulativeBytes - g.cumulativeBytesBefore(i) - uint64(overhead)
		size += data + 4 + uint64(codec.UvarintLen(data))
		if n > 0 && size > maxSize || ok != nil && !ok(i, e) {
			break
		}
		n++
	}
	return n, nil
}
