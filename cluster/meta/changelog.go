package meta

import (
	"sync"
)

// A changeLog holds the latest changes of the records, for followers of the State.
type changeLog struct {
	mu      sync.Mutex
	since   uint64 // Invariant: entries has all changes of (since, index].
	index   uint64
	bytes   int
	entries []indexedChanges // by ascending index
}

// indexedChanges are the changes of one batch.
type indexedChanges struct {
	index   uint64
	changes []change
}

// A change is the new value of a record, nil if it was deleted.
type change struct{ key, value []byte }

// maxLogBytes bounds the size of a changeLog in memory.
const maxLogBytes = 1 << 20

// restart empties the log after a snapshot was loaded.
func (l *changeLog) restart(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since, l.index, l.bytes, l.entries = index, index, 0, nil
}

// advance records that nothing changed up to index.
func (l *changeLog) advance(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index = index
}

// add appends the changes of a batch, and drops the oldest ones while the log is too large.
func (l *changeLog) add(index uint64, list []change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index = index
	l.entries = append(l.entries, indexedChanges{index, list})
	for l.bytes += sizeInMemory(list); l.bytes > maxLogBytes && len(l.entries) > 0; {
		l.since = l.entries[0].index
		l.bytes -= sizeInMemory(l.entries[0].changes)
		l.entries[0] = indexedChanges{}
		l.entries = l.entries[1:]
	}
}

// sizeInMemory estimates the memory that changes take, with an overhead of 64 bytes each.
func sizeInMemory(list []change) (n int) {
	for _, c := range list {
		n += len(c.key) + len(c.value) + 64
	}
	return n
}

// changesSince returns the changes after index. It returns false if they are no longer in the log, or if index is 0 or
// ahead of the log.
func (l *changeLog) changesSince(index uint64) (Delta, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if index < l.since || index > l.index || index == 0 {
		return Delta{}, false
	}
	d := Delta{Since: index, Index: l.index}
	for _, at := range l.entries {
		if at.index > index {
			d.changes = append(d.changes, at.changes...)
		}
	}
	return d, true
}
