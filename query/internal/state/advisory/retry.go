package advisory

import (
	"context"
	"iter"
	"maps"
)

// A statement that is retried must find the counts of its locks as they were. The locks of the failed attempt stay with the session as
// spares, though: the statement keeps its row locks, so taking them again would reverse its lock order.

// A Saved is the number of session-level acquisitions of a lock at the start of an attempt.
type Saved struct {
	locks  *Locks
	name   Name
	count  int
	pinned *lockCount // nil if count is 0
}

// Names returns the locks that the session holds.
func (l *Locks) Names() iter.Seq[Name] { return maps.Keys(l.held) }

// Save returns the state of a lock. If the session holds it, other sessions do not get it before Release or CompleteUnlocks.
func (l *Locks) Save(name Name) Saved {
	s := Saved{locks: l, name: name}
	if n := l.held[name]; n != nil && n.session > 0 {
		s.count, s.pinned = n.session, n
		n.pins++
	}
	return s
}

// Restore undoes the session-level acquisitions and unlocks since Save. It must not follow CompleteUnlocks.
func (s Saved) Restore() {
	if n := s.locks.held[s.name]; n != nil {
		n.spare = n.spare || (s.count == 0 && n.session > 0)
		n.session = s.count
		s.locks.hasSpares = s.locks.hasSpares || n.spare
	}
}

// Release completes an unlock that Save has deferred.
func (s Saved) Release(ctx context.Context) {
	if s.pinned == nil || s.pinned != s.locks.held[s.name] { // CompleteUnlocks has released it
		return
	}
	s.pinned.pins--
	if *s.pinned == (lockCount{}) {
		s.locks.releaseUnused(ctx)
	}
}

func (n *lockCount) isUnlockDeferred() bool {
	return n.pins > 0 && n.session == 0 && n.transaction == 0
}

// HasDeferredUnlocks reports whether the session holds a lock only because of Save.
func (l *Locks) HasDeferredUnlocks() bool {
	for _, n := range l.held {
		if n.isUnlockDeferred() {
			return true
		}
	}
	return false
}

// CompleteUnlocks releases the locks that the session holds only because of Save.
func (l *Locks) CompleteUnlocks(ctx context.Context) {
	for _, n := range l.held {
		if n.isUnlockDeferred() {
			*n = lockCount{}
		}
	}
	l.releaseUnused(ctx)
}

// UndoForRetry is RollbackTo that keeps the locks as spares.
func (l *Locks) UndoForRetry(mark int) {
	for _, name := range l.inTransaction[mark:] {
		n := l.held[name]
		n.transaction--
		n.spare, l.hasSpares = true, true
	}
	l.inTransaction = l.inTransaction[:mark]
}

// ReleaseSpares releases the locks of failed attempts that the session has not acquired again.
func (l *Locks) ReleaseSpares(ctx context.Context) {
	if !l.hasSpares {
		return
	}
	l.hasSpares = false
	for _, n := range l.held {
		n.spare = false
	}
	l.releaseUnused(ctx)
}
