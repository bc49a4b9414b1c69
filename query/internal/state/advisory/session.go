package advisory

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Locks are the advisory locks of one session. Only the field lost and the method Lose may be used by other goroutines.
type Locks struct {
	manager *Manager
	id      uint64 // identifies the session on its node
	onLost  func() // may be nil
	isGuest bool   // see guest.go

	held          map[Name]*lockCount // nil before the first request
	inTransaction []Name              // the acquisitions ForTransaction, in their order
	term          *leaseTerm          // the lease term in which the session acquired its locks
	lost          atomic.Bool         // other sessions may have the locks
	hasSpares     bool                // see ReleaseSpares
}

// NewLocks returns the empty set of locks of a new session. Another goroutine calls onLost if the node could not keep them; it may
// be nil, and must not block. The set must not be copied after its first use.
func (a *Manager) NewLocks(onLost func()) Locks {
	return Locks{manager: a, id: rand.Uint64(), onLost: onLost}
}

// LocksFor is NewLocks for the work that a session of another node has forwarded.
func (a *Manager) LocksFor(session uint64) Locks {
	return Locks{manager: a, id: session, isGuest: true}
}

// HoldsAny reports whether the session has a lock.
func (l *Locks) HoldsAny() bool { return len(l.held) > 0 }

// SessionID returns the Owner.Session of the session's claims.
func (l *Locks) SessionID() uint64 { return l.id }

// A Name identifies a lock and the mode in which a session wants it.
type Name struct {
	database, key string
	mode          Mode
}

// NameOf returns the name of the lock with one or two numbers in a database, which is "" for the first one.
func NameOf(database string, mode Mode, numbers ...int64) Name {
	return Name{database, catalog.AdvisoryKey(database, numbers...), mode}
}

// Key returns the key of the lock's row.
func (n Name) Key() string { return n.key }

// A Scope determines how long a session holds a lock.
type Scope byte

// The scopes, as in PostgreSQL.
const (
	ForSession     Scope = iota // until it is unlocked as often as it was acquired
	ForTransaction              // until the transaction ends
)

// A lockCount counts how often a session has acquired a lock in each scope.
type lockCount struct {
	session, transaction int
	temporary            bool // the lock guards the session's temporary tables, which it keeps until its end
	spare                bool // a failed attempt has acquired it: see UndoForRetry
	pins                 int  // see Save
}

// Acquire acquires a lock, or counts it again if the session holds it. It reports whether the lock was granted. With wait it blocks
// until then, or until a deadlock, lock_timeout or the end of ctx.
func (l *Locks) Acquire(ctx context.Context, name Name, scope Scope, wait bool) (granted bool, err error) {
	n := l.held[name]
	if n == nil {
		err := lockwait.Watch(ctx, func(ctx context.Context) (err error) {
			granted, err = l.request(ctx, name, wait)
			return err
		})
		if err != nil || !granted {
			l.releaseUnused(ctx)
			return false, err
		}
		n = new(lockCount)
		l.held[name] = n
	}
	n.spare = false
	if scope == ForTransaction {
		n.transaction++
		l.inTransaction = append(l.inTransaction, name)
	} else {
		n.session++
	}
	return true, nil
}

// claim returns the entry that represents this session among the holders or waiters of a lock.
func (l *Locks) claim(name Name) Claim {
	node := l.manager.runner.Node
	return Claim{Owner: Owner{Node: uint64(node.ID()), Epoch: node.Epoch(), Session: l.id}, Mode: name.mode}
}

// Unlock undoes one acquisition for the session, and releases the lock if it was the last one in either scope. It returns false if
// there was none.
func (l *Locks) Unlock(ctx context.Context, name Name) bool {
	n := l.held[name]
	if n == nil || n.session == 0 {
		return false
	}
	if n.session--; n.session == 0 {
		l.releaseUnused(ctx)
	}
	return true
}

// UnlockAll undoes all acquisitions for the session.
func (l *Locks) UnlockAll(ctx context.Context) {
	for _, n := range l.held {
		n.session = 0
	}
	l.releaseUnused(ctx)
}

// Mark returns a mark for RollbackTo.
func (l *Locks) Mark() int { return len(l.inTransaction) }

// RollbackTo undoes the acquisitions for the transaction since a mark.
func (l *Locks) RollbackTo(ctx context.Context, mark int) {
	if len(l.inTransaction) <= mark {
		return
	}
	for _, name := range l.inTransaction[mark:] {
		l.held[name].transaction--
	}
	l.inTransaction = slices.Clip(l.inTransaction[:mark])
	l.releaseUnused(ctx)
}

// EndTransaction undoes all acquisitions for the transaction.
func (l *Locks) EndTransaction(ctx context.Context) { l.RollbackTo(ctx, 0) }

// Close releases all locks, including that of the temporary tables.
func (l *Locks) Close(ctx context.Context) {
	for _, n := range l.held {
		*n = lockCount{}
	}
	l.inTransaction = nil
	l.releaseUnused(ctx)
}

// releaseUnused releases the locks whose counts are zero, and unregisters a session that has none left.
func (l *Locks) releaseUnused(ctx context.Context) {
	if l.held == nil {
		return
	}
	for name, n := range l.held {
		if *n != (lockCount{}) {
			continue
		}
		delete(l.held, name)
		if c := (abandonedClaim{name.key, l.claim(name)}); l.lost.Load() {
			l.manager.removeLater(c) // the node cannot reach a quorum now
		} else {
			l.manager.removeClaim(ctx, c)
		}
	}
	if len(l.held) == 0 {
		l.manager.unregister(l)
	}
}

// Lose records that other sessions may have the locks, and ends the session. Any goroutine may call it.
func (l *Locks) Lose() {
	if l.lost.Store(true); l.onLost != nil {
		l.onLost()
	}
}

// Check returns the error that ends a session whose locks have expired, and otherwise nil.
func (l *Locks) Check() error {
	if !l.lost.Load() {
		return nil
	}
	return sqlstate.New(sqlstate.AdminShutdown, "terminating connection because its advisory locks have expired").
		With("The node could not reach a majority for several seconds, so other sessions may now hold the locks.", "Connect to another node.")
}
