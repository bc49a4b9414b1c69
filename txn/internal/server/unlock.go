package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// serveUnlock releases the locks of a transaction, except those of its intents. The lock table also forgets why the
// transaction lost its locks, if it did.
func (p *Participant) serveUnlock(_ context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	u, err := protocol.ParseUnlock(q.Body)
	if err != nil {
		return nil, err
	}
	if u.Keep == 0 {
		return protocol.Ack{}.Encode(), s.Unlock(u.Txn, u.Keys)
	}
	for _, key := range u.Keys {
		s.locks.Downgrade(u.Txn, key, u.Keep)
	}
	return protocol.Ack{}.Encode(), s.CheckActive()
}

// Unlock implements serveUnlock. It fails after the lease, when the next leaseholder has the locks.
func (s *Leaseholder) Unlock(txn id.Key, keys []string) error {
	s.pushed.release(txn)
	for _, key := range keys {
		if !s.isLockPrepared(txn, key) {
			s.locks.Release(txn, key)
		}
	}
	s.locks.Forget(txn)
	return s.CheckActive()
}

// isLockPrepared reports whether a transaction's lock at a key protects an intent.
func (s *Leaseholder) isLockPrepared(txn id.Key, key string) bool {
	for _, h := range s.locks.Holders(key) {
		if h.Owner == txn {
			return h.Prepared
		}
	}
	return false
}
