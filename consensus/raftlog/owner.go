package raftlog

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
)

// An owner is the Disk's state of one logical log, open or not.
type owner struct {
	id uint64
	// closedLog takes the place of the Log while none is open, so that garbage collection can move
	// the owner's records.
	closedLog *Log

	// Guarded by Disk.mu.
	openLog *Log // nil unless open
	// stale reports that groups is empty and must be read from the segments. It is set by Close and
	// Crash, and cleared under gcLock.
	stale bool

	mu         sync.Mutex
	groups     map[GroupID]*Group // guarded by mu; includes destroyed groups
	meta       []byte             // guarded by mu; the argument of SetMeta
	metaExtent extent             // guarded by mu; its latest record, length 0 if there is none
}

// newOwner adds an owner without groups. The caller holds d.mu, or d is not yet shared.
func (d *Disk) newOwner(id uint64) *owner {
	o := &owner{id: id, groups: make(map[GroupID]*Group)}
	o.closedLog = &Log{disk: d, owner: id, ownerState: o}
	o.closedLog.closed.Store(true)
	d.owners[id] = o
	return o
}

// forEachGroup calls f for each group in the order of ids.
func (o *owner) forEachGroup(f func(*Group)) {
	o.mu.Lock()
	list := make([]*Group, 0, len(o.groups))
	for _, g := range o.groups {
		list = append(list, g)
	}
	o.mu.Unlock()
	slices.SortFunc(list, func(a, b *Group) int { return cmp.Compare(a.id, b.id) })
	for _, g := range list {
		f(g)
	}
}

// maxOwnerMeta bounds the metadata of an owner, in bytes. It is a few numbers, and garbage
// collection copies it.
const maxOwnerMeta = 1 << 10

// Meta returns the latest argument of SetMeta, durable or not. It returns nil if there is none, or
// after Close.
func (l *Log) Meta() []byte {
	l.ownerState.mu.Lock()
	defer l.ownerState.mu.Unlock()
	if l.closed.Load() {
		return nil
	}
	return slices.Clone(l.ownerState.meta)
}

// SetMeta stores up to 1 KiB of metadata for the owner in place of the previous metadata. It never
// blocks. done is called when the metadata is durable; a nil done requests no sync. After a crash
// Meta returns the latest durable metadata or a later version. If meta is too large or the log is
// closed, SetMeta returns an error and does not call done.
func (l *Log) SetMeta(meta []byte, done Completion) error {
	if len(meta) > maxOwnerMeta {
		return fmt.Errorf("raftlog: owner %d: meta of %d bytes, expected at most %d", l.owner, len(meta), maxOwnerMeta)
	}
	d, o := l.disk, l.ownerState
	o.mu.Lock()
	defer o.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if l.closed.Load() || d.closed {
		return fmt.Errorf("raftlog: owner %d: set meta: %w", l.owner, ErrClosed)
	}
	o.meta = slices.Clone(meta)
	d.appendOwnerMeta(o)
	d.addWaiter(l, done)
	return nil
}

// appendOwnerMeta appends the owner's metadata. The caller holds o.mu and d.mu.
func (d *Disk) appendOwnerMeta(o *owner) {
	rec := record{kind: kindOwner, owner: o.id, data: o.meta}
	d.appendRecord(d.reserve(len(o.meta)+stateOverhead), &rec)
	d.moveExtent(&o.metaExtent, extent{rec.at, rec.length})
}

// relocateMeta appends the owner's metadata again if it is in s. An owner that was closed since it
// was listed has no metaExtent, and no segment has the number 0.
func (d *Disk) relocateMeta(o *owner, s *segment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.metaExtent.at.seg != s.num {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.appendOwnerMeta(o)
	d.addWaiter(nil, nil)
	d.stats.rewritten.Add(int64(o.metaExtent.length))
}

// replayMeta replays an owner's metadata.
func (o *owner) replayMeta(r *record) {
	o.meta, o.metaExtent = slices.Clone(r.data), extent{r.at, r.length}
}

// countMetaLive counts the owner's metadata as live after a replay. The caller holds d.mu, or d is
// not yet shared.
func (d *Disk) countMetaLive(o *owner) {
	if o.metaExtent.length > 0 {
		d.segment(o.metaExtent.at.seg).live += int64(o.metaExtent.length)
	}
}
