package raftlog

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
)

// A Log is the logical log of one owner. It is safe for concurrent use.
type Log struct {
	disk       *Disk
	owner      uint64
	ownerState *owner
	crashed    atomic.Bool // no Completion is called any more
	closed     atomic.Bool // closed or crashed: writes have no effect
}

// Info describes a group of a Log.
type Info struct {
	Group     GroupID
	Replica   ReplicaID
	Meta      []byte // the argument of Create
	Destroyed bool   // the replica was destroyed
}

// Disk returns the physical log.
func (l *Log) Disk() *Disk { return l.disk }

// Groups returns the groups, including destroyed ones, ordered by id. After Disk.Log these are the
// recovered ones.
func (l *Log) Groups() []Info {
	var list []Info
	l.ownerState.forEachGroup(func(g *Group) {
		g.mu.Lock()
		list = append(list, Info{Group: g.id, Replica: g.replica, Meta: slices.Clone(g.meta), Destroyed: g.destroyed})
		g.mu.Unlock()
	})
	slices.SortFunc(list, func(a, b Info) int { return cmp.Compare(a.Group, b.Group) })
	return list
}

// Group returns a group. The error wraps ErrNoGroup if it does not exist or was destroyed, or if the Log is closed.
func (l *Log) Group(id GroupID) (*Group, error) {
	l.ownerState.mu.Lock()
	defer l.ownerState.mu.Unlock()
	g := l.ownerState.groups[id]
	if g == nil || l.closed.Load() {
		return nil, fmt.Errorf("%w: group %d of owner %d", ErrNoGroup, id, l.owner)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.destroyed {
		return nil, fmt.Errorf("%w: group %d of owner %d: replica %d was destroyed", ErrNoGroup, id, l.owner, g.replica)
	}
	return g, nil
}

// Create creates the log of replica r of a group. The log starts after (index, term), which is
// committed: the HardState is {Term: term, Commit: index}. Index 0 creates an empty log for a
// replica that joins a group. meta is stored for the lifetime of the replica. Create returns an
// *ExistsError if the group exists, or had a replica with the same or a higher id. done may be nil.
func (l *Log) Create(id GroupID, r ReplicaID, index, term uint64, meta []byte, done Completion) (*Group, error) {
	if limit := l.disk.opts.MaxSegmentBytes / 2; int64(len(meta)) > limit {
		return nil, fmt.Errorf("raftlog: group %d: create replica %d: meta of %d bytes, expected at most %d", id, r, len(meta), limit)
	}
	l.ownerState.mu.Lock()
	defer l.ownerState.mu.Unlock()
	if l.closed.Load() {
		return nil, fmt.Errorf("raftlog: group %d: create replica %d: %w", id, r, ErrClosed)
	}
	old := l.ownerState.groups[id]
	if old != nil {
		old.mu.Lock()
		defer old.mu.Unlock()
		if !old.destroyed || r <= old.replica {
			return nil, &ExistsError{Group: id, Replica: r, Existing: old.replica, Destroyed: old.destroyed}
		}
	}
	g := &Group{log: l, id: id, replica: r, meta: slices.Clone(meta)}
	g.hardState = hardState{term: term, commit: index}
	g.truncatedIndex, g.truncatedTerm, g.index.first = index, term, index+1
	d := l.disk
	d.mu.Lock()
	closed := g.closedError()
	if closed == nil {
		if old != nil {
			old.detached = true
			d.moveExtent(&old.stateExtent, extent{})
		}
		d.appendState(g, flagEmptyLog)
		g.lastMustSync = g.stateExtent.at
		l.ownerState.groups[id] = g
		d.addWaiter(l, done)
	}
	d.mu.Unlock()
	if closed != nil {
		return nil, fmt.Errorf("raftlog: group %d: create replica %d: %w", id, r, closed)
	}
	return g, nil
}

// Close writes and syncs the owner's buffered writes, waits for that, and closes the log. The owner can then be opened again.
func (l *Log) Close() error {
	if l.closed.Load() {
		return nil
	}
	d := l.disk
	done := make(writeResult, 1)
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		l.detach(false)
		return d.Err()
	}
	d.addWaiter(nil, done)
	d.mu.Unlock()
	if d.opts.Inline {
		_ = d.Flush() // done gets the error
	}
	err := <-done
	l.detach(false)
	if err != nil {
		return fmt.Errorf("raftlog: close owner %d: %w", l.owner, err)
	}
	return nil
}

// Crash ends the logical log like a killed process: writes still in the buffer are lost, and no
// Completion is called any more, except one that is already running. The owner can be opened again.
// Other owners are not affected.
func (l *Log) Crash() { l.detach(true) }

// detach closes the log and drops its groups from memory. From then on only the segments hold them. With crash it also
// discards the owner's buffered writes, and no Completion is called any more.
func (l *Log) detach(crash bool) {
	d, o := l.disk, l.ownerState
	o.mu.Lock()
	defer o.mu.Unlock()
	d.mu.Lock()
	again := l.closed.Swap(true)
	if !again {
		l.crashed.Store(crash)
		if crash && !d.closed {
			d.eraseBuffered(l)
		}
		// Under the same lock: garbage collection may have buffered copies for this owner, which
		// are lost, so it must start over.
		d.detaches++
		o.stale, o.openLog = true, nil
	}
	d.mu.Unlock()
	if again {
		return
	}
	for _, g := range o.groups {
		g.mu.Lock()
		d.mu.Lock()
		g.detached = true
		g.releaseAll()
		d.mu.Unlock()
		g.mu.Unlock()
	}
	o.groups = make(map[GroupID]*Group)
	d.mu.Lock()
	d.moveExtent(&o.metaExtent, extent{})
	d.mu.Unlock()
}

// writeResult is a Completion that sends the result to a channel.
type writeResult chan error

func (w writeResult) Written(err error) { w <- err }
