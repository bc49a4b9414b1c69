package raftlog

import (
	"math"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A Window is a sequence of entries that was read from disk before it is needed. It is immutable.
// InMemory checks whether its entries are still those of the log.
type Window struct {
	first   uint64
	entries []*pb.Entry
	bytes   int64
}

// First returns the lowest index of the window.
func (w *Window) First() uint64 { return w.first }

// End returns one above the window's last index.
func (w *Window) End() uint64 { return w.first + uint64(len(w.entries)) }

// Bytes returns the approximate memory of the window.
func (w *Window) Bytes() int64 { return w.bytes }

// lookup returns the entry at index i if the window has it with this term. Equal index and term
// mean equal entries (Raft paper, section 5.3); with another term the entry was replaced meanwhile.
func (w *Window) lookup(i, term uint64) *pb.Entry {
	if i < w.first || i >= w.End() {
		return nil
	}
	if e := w.entries[i-w.first]; e.GetTerm() == term {
		return e
	}
	return nil
}

// ReadAhead reads entries from lo on that take at most maxBytes in memory, but at least one. It may
// wait for the disk, and may run while the log is written, truncated or reset. Its errors are those
// of Entries.
func (g *Group) ReadAhead(lo uint64, maxBytes int64) (*Window, error) {
	n, err := g.countForMemory(lo, maxBytes)
	if err != nil {
		return nil, err
	}
	entries, err := g.Entries(lo, lo+n, uint64(maxBytes))
	if err != nil {
		return nil, err
	}
	w := &Window{first: lo, entries: entries}
	for _, e := range entries {
		w.bytes += int64(len(e.GetData())) + cachedOverhead
	}
	return w, nil
}

// countForMemory counts the entries from lo on that take at most maxBytes in memory, but at least
// one. Small entries take several times their size in the log.
func (g *Group) countForMemory(lo uint64, maxBytes int64) (n uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var bytes int64
	return g.countEntries(lo, max(lo+1, g.index.end()), math.MaxUint64, func(i uint64, e *indexEntry) bool {
		bytes += int64(e.cumulativeBytes-g.cumulativeBytesBefore(i)) + cachedOverhead
		return i == lo || bytes <= maxBytes
	})
}

// InMemory returns the result of Entries as far as it is in the cache or in windows, which may be
// empty. It never waits for the disk.
func (g *Group) InMemory(lo, hi, maxSize uint64, windows []*Window) ([]*pb.Entry, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n, err := g.countEntries(lo, hi, maxSize, func(i uint64, e *indexEntry) bool {
		return e.cached != nil || findInWindows(windows, i, e.term) != nil
	})
	if n == 0 || err != nil {
		return nil, err
	}
	list := make([]*pb.Entry, n)
	for i := range n {
		e := g.index.get(lo + i)
		if list[i] = e.cached; e.cached == nil {
			list[i] = findInWindows(windows, lo+i, e.term)
		}
	}
	return list, nil
}

// findInWindows returns the entry with an index and a term from the first window that has it, nil if none
// does.
func findInWindows(windows []*Window, i, term uint64) *pb.Entry {
	for _, w := range windows {
		if e := w.lookup(i, term); e != nil {
			return e
		}
	}
	return nil
}

// Cached reports whether the log has an entry at index i and it is in the cache.
func (g *Group) Cached(i uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return i > g.truncatedIndex && i < g.index.end() && g.index.get(i).cached != nil
}
