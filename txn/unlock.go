package txn

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/id"
)

// An unlockRequest releases a transaction's locks at keys, except prepared ones.
type unlockRequest struct {
	txn  id.Key
	keys []string
}

func (u *unlockRequest) encode() []byte { return appendKeys(u.txn.Append(nil), u.keys) }

// unlock releases all locks by background requests to their shards, and ignores the responses. Unless
// the transaction is finishing, it also drops it from the node's registry.
func (t *Tx) unlock(context.Context) {
	if !t.finishing {
		t.c.p.registry.drop(t.id.Key)
	}
	if len(t.locked) == 0 {
		return
	}
	byShard := map[uint64][]string{}
	for _, key := range t.locked {
		at, _ := t.c.n.Locate(key)
		byShard[uint64(at.Shard)] = append(byShard[uint64(at.Shard)], key)
	}
	t.locked = nil
	for _, all := range byShard {
		for keys := range slices.Chunk(all, maxKeys) {
			body := (&unlockRequest{txn: t.id.Key, keys: keys}).encode()
			t.c.p.background.Go(func() {
				_, _ = t.c.n.Call(t.c.p.ctx, serviceUnlock, keys[0], body)
			})
		}
	}
}

// serveUnlock releases the locks of a transaction, except those of its intents. The lock table also forgets why the
// transaction lost its locks, if it did.
func (p *Participant) serveUnlock(_ context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	r := newReader(q.Body)
	u := unlockRequest{txn: r.txnKey(), keys: r.keys()}
	if err := r.finish(serviceUnlock); err != nil {
		return nil, err
	}
	for _, key := range u.keys {
		if !s.isLockPrepared(u.txn, key) {
			s.locks.Release(u.txn, key)
		}
	}
	s.locks.Forget(u.txn)
	return []byte{answerOK}, nil
}

// isLockPrepared reports whether a transaction's lock at a key protects an intent.
func (s *leaseholder) isLockPrepared(txn id.Key, key string) bool {
	for _, h := range s.locks.Holders(key) {
		if h.Owner == txn {
			return h.Prepared
		}
	}
	return false
}
