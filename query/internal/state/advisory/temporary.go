package advisory

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// A session holds a lock for as long as it has temporary tables. If its node dies, other nodes find the lock free, and drop the tables.

// temporaryLocks replaces the database name in the keys of these locks. No database can have the name.
const temporaryLocks = "\x00temporary"

// LockTemporary acquires the lock of the temporary tables with a token, until the session ends.
func (l *Locks) LockTemporary(ctx context.Context, token int64) error {
	name := NameOf(temporaryLocks, Exclusive, token)
	granted, err := l.request(ctx, name, false)
	if err == nil && !granted {
		err = errors.New("query: the lock of new temporary tables is in use")
	}
	if err != nil {
		l.releaseUnused(ctx)
		return err
	}
	l.held[name] = &lockCount{temporary: true}
	return nil
}

// IsTemporaryLocked reports whether a session still holds the lock of the temporary tables with a token. It first removes the sessions
// of dead nodes from that lock.
func (a *Manager) IsTemporaryLocked(ctx context.Context, token int64) (locked bool, err error) {
	err = a.changeLock(ctx, catalog.AdvisoryKey(temporaryLocks, token), false, func(l *Lock) { locked = len(l.Holders) > 0 })
	return locked, err
}
