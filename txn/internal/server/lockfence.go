package server

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A lock is in the memory of a leaseholder, so it is lost if that node dies, or if it takes the holder for dead. The fence
// keeps locks exclusive all the same:
//
//  1. The reply to a lock request names the hold (lock.Grant). The commit is refused unless each hold is still there.
//  2. At a written key the leaseholder checks that while it writes the intent or version, which then protects the key.
//  3. A key that is only locked is validated like a read, at the commit timestamp, which the timestamp cache records.
//     The transaction, and its recovery, commit at no other timestamp without another validation.
//  4. The next holder reads above that timestamp. So it sees each write of the commit, or pushes it to a later
//     timestamp, at which step 3 fails.

// markLock names the lock that a request has just acquired name, so that it outlives the lease. It returns the
// protocol.LockGrant for a fenced request.
func (s *Leaseholder) markLock(g *protocol.LockRequest, name lock.Grant) (protocol.LockGrant, error) {
	grant := s.locks.Mark(g.Txn, g.Key, name)
	switch {
	case !g.Fenced:
		return protocol.LockGrant{}, s.CheckActive()
	case grant == 0:
		// An abort can come between the grant and this call. Report it as if it had come while the request waited.
		if reason := s.locks.Check(g.Txn); reason != nil && s.CheckActive() == nil {
			return protocol.LockGrant{}, RefusalOf(reason)
		}
		return protocol.LockGrant{}, s.lockLost(g.Key)
	}
	return protocol.LockGrant{Grant: grant, Floor: s.lastReadOf(g.Key, g.Txn)}, nil
}

// lockLost returns the error for a hold that the lock table does not have. After the lease the next leaseholder may have it.
func (s *Leaseholder) lockLost(key string) error {
	if err := s.CheckActive(); err != nil {
		return err
	}
	sometimes("fence refuses a lost lock")
	return &protocol.Refusal{Reason: protocol.LockLost, Key: key}
}

// validateLocks returns a Refusal unless a transaction has held the locks of keys since grant. Later holders read above at.
func (s *Leaseholder) validateLocks(txn id.Key, keys []meta.Span, grant lock.Grant, at hlc.Timestamp) error {
	for _, key := range keys {
		s.reads.Read(key.Start, at, txn) // first: the lock can be lost right after the check
		if s.locks.GrantOf(txn, key.Start) != grant {
			return s.lockLost(key.Start)
		}
	}
	return nil
}

// validateWriteLocks returns a Refusal unless the transaction has held the locks of the keys that it writes. It skips keys
// that an earlier copy of the request has written. The caller has latches on the keys.
func (s *Leaseholder) validateWriteLocks(w *protocol.WriteRequest) error {
	for i, grant := range w.Grants {
		key := w.Writes[i].Key
		if grant == 0 || s.locks.GrantOf(w.Txn.Key, key) == grant || s.intentOf(w.Txn.Key, key) != nil {
			continue
		}
		p, err := s.store.ProvisionalAt(key)
		if err != nil {
			return err
		}
		if p == nil || p.Txn.Key != w.Txn.Key {
			return s.lockLost(key)
		}
	}
	return nil
}
