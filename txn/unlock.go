package txn

import (
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// An unlockRequest releases a transaction's locks at keys, except prepared ones.
type unlockRequest struct {
	txn  id.Key
	keys []string
	keep lock.Mode // if not 0, the locks are only weakened to it; needs meta.FormatLockModes
}

func (u *unlockRequest) encode() []byte {
	b := appendKeys(u.txn.Append(nil), u.keys)
	if u.keep != 0 {
		b = append(b, byte(u.keep))
	}
	return b
}

func parseUnlock(b []byte) (u unlockRequest, err error) {
	r := newReader(b)
	u = unlockRequest{txn: r.txnKey(), keys: r.keys()}
	if len(r.Rest) > 0 {
		u.keep = lock.Mode(r.Byte())
		if !isMode(u.keep) {
			r.Fail()
		}
	}
	return u, r.finish(serviceUnlock)
}

// unlock releases all locks by background requests to their shards, and ignores the responses. Unless
// the transaction is finishing, it also drops it from the node's registry.
func (t *Tx) unlock(context.Context) {
	if !t.finishing {
		t.c.p.registry.drop(t.id.Key)
	}
	if len(t.locks.requested) == 0 {
		return
	}
	c, txn, keys := t.c, t.id.Key, t.locks.requested
	if t.locks.requested = nil; t.unlockLocally(keys) {
		return
	}
	c.p.background.Go(func() { _ = c.unlockKeys(c.p.ctx, txn, keys) }) // otherwise the next waiter finds out that it has ended
}

// forgetWriteLocks spares a committed transaction the requests to unlock the keys that it has written.
func (t *Tx) forgetWriteLocks() {
	t.locks.requested = slices.DeleteFunc(t.locks.requested, func(key string) bool {
		_, wrote := t.buffer.latest[key]
		return wrote
	})
}

// unlockKeys releases the locks of a transaction at keys, with parallel requests to their shards. It sorts keys.
func (c *Client) unlockKeys(ctx context.Context, txn id.Key, keys []string) error {
	return c.weakenLocks(ctx, txn, keys, 0)
}

// weakenLocks is unlockKeys that keeps the locks in a mode, unless that is 0.
func (c *Client) weakenLocks(ctx context.Context, txn id.Key, keys []string, keep lock.Mode) error {
	slices.Sort(keys)
	if keys = slices.Compact(keys); len(keys) == 0 {
		return nil
	}
	if len(keys) <= maxKeys {
		span := meta.Span{Start: keys[0], End: keys[len(keys)-1] + "\x00"}
		if _, err := c.callRead(ctx, serviceUnlock, span, (&unlockRequest{txn, keys, keep}).encode()); !errors.Is(err, cluster.ErrSplit) {
			return err
		}
	}
	var parts [][]string
	for len(keys) > 0 {
		route, _ := c.n.Locate(keys[0])
		n := sort.Search(min(len(keys), maxKeys), func(i int) bool { return !route.Span.Contains(keys[i]) })
		parts, keys = append(parts, keys[:max(n, 1)]), keys[max(n, 1):]
	}
	errs := make([]error, len(parts))
	c.p.parallel.forEach(len(parts), func(i int) { errs[i] = c.weakenLocks(ctx, txn, parts[i], keep) })
	return errors.Join(errs...)
}

// serveUnlock releases the locks of a transaction, except those of its intents. The lock table also forgets why the
// transaction lost its locks, if it did.
func (p *participant) serveUnlock(_ context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	u, err := parseUnlock(q.Body)
	if err != nil {
		return nil, err
	}
	if u.keep == 0 {
		return ack{}.encode(), s.unlock(u.txn, u.keys)
	}
	for _, key := range u.keys {
		s.locks.Downgrade(u.txn, key, u.keep)
	}
	return ack{}.encode(), s.checkActive()
}

// unlock implements serveUnlock. It fails after the lease, when the next leaseholder has the locks.
func (s *leaseholder) unlock(txn id.Key, keys []string) error {
	for _, key := range keys {
		if !s.isLockPrepared(txn, key) {
			s.locks.Release(txn, key)
		}
	}
	s.locks.Forget(txn)
	return s.checkActive()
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
