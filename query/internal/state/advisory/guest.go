package advisory

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// A guest runs forwarded work, and claims locks under its own node and the number of its client's session. If that node fails, the claims
// would stay until its lease expires. The session need not wait for that: once it knows the outcome of the work, the guest commits nothing
// more. So it removes such claims when the work ends, and whenever it finds one at a lock that it requests.

// ErrClaimedElsewhere is the error of a guest whose session has a claim of the lock at another node. The guest cannot tell whether that
// claim is outdated or it is itself, so it must decline the work.
var ErrClaimedElsewhere = errors.New("advisory: the session has claimed the lock at another node")

// guestReleaseTimeout bounds ReleaseGuests, for which the client waits.
const guestReleaseTimeout = time.Second

// DisownGuests gives the session, which must hold no lock, a new SessionID. It is for forwarded work with an unknown outcome, which may still
// commit under its locks. They are then like those of any other session.
func (l *Locks) DisownGuests() { l.id = rand.Uint64() }

func (l *Locks) isOwnElsewhere(c Claim) bool {
	return c.Session == l.id && c.Node != uint64(l.manager.runner.Node.ID())
}

func (l *Locks) hasClaimElsewhere(lock *Lock) bool {
	return slices.ContainsFunc(lock.Holders, l.isOwnElsewhere) || slices.ContainsFunc(lock.Waiters, l.isOwnElsewhere)
}

// claimLock is Lock.Acquire for a session that may have a claim at another node.
func (l *Locks) claimLock(lock *Lock, c Claim, wait bool) (granted bool, err error) {
	if l.hasClaimElsewhere(lock) {
		if l.isGuest {
			return false, ErrClaimedElsewhere
		}
		lock.RemoveAll(l.isOwnElsewhere)
	}
	return lock.Acquire(c, wait), nil
}

// ReleaseGuests removes the claims that the session's guests have left in a database. If that fails, they end with their node's lease.
func (l *Locks) ReleaseGuests(ctx context.Context, database string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), guestReleaseTimeout)
	defer cancel()
	list, _ := l.manager.List(ctx, database)
	for _, stored := range list {
		if l.hasClaimElsewhere(&stored.Lock) {
			_ = l.manager.changeLock(ctx, catalog.AdvisoryLocks(database)+stored.Numbers, false, func(lock *Lock) { lock.RemoveAll(l.isOwnElsewhere) })
		}
	}
}
