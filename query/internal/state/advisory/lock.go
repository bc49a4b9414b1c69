package advisory

import "slices"

// A Mode is how a session holds a lock.
type Mode byte

// Shared and Exclusive are the lock modes. Holders conflict unless all of them share the lock.
const (
	Shared Mode = 1 + iota
	Exclusive
)

// An Owner identifies a session: its node, the epoch of that node in which it began, and its number.
type Owner struct {
	Node, Epoch, Session uint64
}

// A Claim is a session that holds a lock in a mode, or waits for it.
type Claim struct {
	Owner
	Mode Mode
}

// A Lock is the state of an advisory lock. The zero Lock is free.
type Lock struct {
	Holders []Claim `json:",omitempty"`
	Waiters []Claim `json:",omitempty"`
}

// Free reports whether no session holds the lock or waits for it.
func (l *Lock) Free() bool { return len(l.Holders)+len(l.Waiters) == 0 }

// Holds reports whether a claim was granted.
func (l *Lock) Holds(c Claim) bool { return slices.Contains(l.Holders, c) }

// Acquire grants a claim if no holder conflicts and no other session waits. Otherwise it queues the claim, if wait is
// set. A session that holds the lock already goes before the waiters. Repeating a call changes nothing.
func (l *Lock) Acquire(c Claim, wait bool) (granted bool) {
	switch {
	case l.Holds(c):
		return true
	case slices.Contains(l.Waiters, c):
		return false
	case l.admits(c) && (len(l.Waiters) == 0 || l.isHeldBy(c.Owner)):
		l.Holders = append(l.Holders, c)
		return true
	case wait && l.isHeldBy(c.Owner): // others wait for the session
		l.Waiters = append([]Claim{c}, l.Waiters...)
	case wait:
		l.Waiters = append(l.Waiters, c)
	}
	return false
}

// Remove removes a claim, whether it was granted or waits, and grants the lock to the next ones.
func (l *Lock) Remove(c Claim) {
	l.RemoveAll(func(o Claim) bool { return o == c })
}

// RemoveAll is Remove for several claims. It reports whether there were any.
func (l *Lock) RemoveAll(remove func(Claim) bool) bool {
	before := len(l.Holders) + len(l.Waiters)
	l.Holders, l.Waiters = slices.DeleteFunc(l.Holders, remove), slices.DeleteFunc(l.Waiters, remove)
	for len(l.Waiters) > 0 && l.admits(l.Waiters[0]) {
		l.Holders, l.Waiters = append(l.Holders, l.Waiters[0]), l.Waiters[1:]
	}
	return len(l.Holders)+len(l.Waiters) < before
}

// Blockers returns the sessions for which a waiting claim waits.
func (l *Lock) Blockers(c Claim) (list []Owner) {
	for _, o := range l.Holders {
		if conflict(o, c) {
			list = append(list, o.Owner)
		}
	}
	for _, o := range l.Waiters {
		if o == c {
			break
		}
		if conflict(o, c) {
			list = append(list, o.Owner)
		}
	}
	return list
}

func (l *Lock) isHeldBy(o Owner) bool {
	return slices.ContainsFunc(l.Holders, func(h Claim) bool { return h.Owner == o })
}

// admits reports whether no holder conflicts with a claim.
func (l *Lock) admits(c Claim) bool {
	return !slices.ContainsFunc(l.Holders, func(h Claim) bool { return conflict(h, c) })
}

// conflict reports whether two claims belong to different sessions and one of them is exclusive.
func conflict(a, b Claim) bool {
	return a.Owner != b.Owner && (a.Mode == Exclusive || b.Mode == Exclusive)
}

// LockType returns the name of the mode in pg_locks and in messages.
func (m Mode) LockType() string {
	if m == Shared {
		return "ShareLock"
	}
	return "ExclusiveLock"
}
