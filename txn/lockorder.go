package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// Programs avoid deadlocks by locking in one order. Parallel requests to several shards have no order, and one request
// after the other would cost a round trip per key. So a transaction first tries all keys in parallel without waiting. If one
// is locked, it releases those after it, waits for that one, and tries the rest again.

// firstLockWindow is the number of keys that are tried after a wait. It doubles while none is locked, so that contention
// does not take quadratic time.
const firstLockWindow = 8

// lockInOrder locks keys as if one after the other, and calls visit for each.
func (t *Tx) lockInOrder(ctx context.Context, keys []string, q protocol.LockManyRequest, visit func(protocol.LockResult)) error {
	try := q
	try.NoWait, try.Probe = true, true
	for window := len(keys); len(keys) > 0; {
		some := keys[:min(window, len(keys))]
		found, err := t.lockShards(ctx, some, try)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(found, func(f protocol.LockResult) bool { return f.Busy }) {
			for _, f := range found {
				visit(f)
			}
			keys, window = keys[len(some):], 2*window
			continue
		}
		busy, err := t.keepUntilBusy(ctx, some, found, visit)
		if err == nil {
			found, err = t.lockShards(ctx, some[busy:busy+1], q)
		}
		if err != nil {
			return err
		}
		visit(found[0])
		keys, window = keys[busy+1:], firstLockWindow
	}
	return nil
}

// keepUntilBusy returns the index of the first key that another transaction has locked. It calls visit for the results
// before it, and releases the new locks after it.
func (t *Tx) keepUntilBusy(ctx context.Context, keys []string, found []protocol.LockResult, visit func(protocol.LockResult)) (busy int, err error) {
	byKey := make(map[string]protocol.LockResult, len(found))
	for _, f := range found {
		if !byKey[f.Key].Busy { // a key may be listed twice
			byKey[f.Key] = f
		}
	}
	for ; !byKey[keys[busy]].Busy; busy++ {
		visit(byKey[keys[busy]])
	}
	for _, key := range t.locks.granted { // it had these locks before
		delete(byKey, key)
	}
	later := slices.DeleteFunc(slices.Clone(keys[busy+1:]), func(key string) bool {
		f, isNew := byKey[key]
		return !isNew || f.Busy || t.locks.guards[key].mode != 0
	})
	return busy, t.c.unlockKeys(ctx, t.id.Key, later)
}

// lockFirstAvailable is requestLocks with a limit. The leaseholder goes through the keys: with a round trip for each, a worker at another
// node would never catch up with those that empty a queue there.
func (t *Tx) lockFirstAvailable(ctx context.Context, keys []string, q protocol.LockManyRequest, visit func(protocol.LockResult)) error {
	for wanted := q.Limit; wanted > 0 && len(keys) > 0; {
		route, _ := t.c.n.Locate(keys[0])
		n := 0
		for n < min(len(keys), protocol.MaxKeys) && route.Span.Contains(keys[n]) {
			n++
		}
		var found []protocol.LockResult
		err := cluster.ErrSplit
		if n > wanted && q.Fenced {
			q.Limit = wanted
			found, err = t.lockShard(ctx, meta.Span{Start: slices.Min(keys[:n]), End: slices.Max(keys[:n]) + "\x00"}, keys[:n], q)
		}
		if errors.Is(err, cluster.ErrSplit) { // the next keys are in several shards
			q.Limit = 0
			n = min(wanted, len(keys))
			found, err = t.lockShards(ctx, keys[:n], q)
		}
		if err != nil {
			return err
		}
		for _, f := range found {
			if !f.Busy && f.TS <= t.at {
				wanted--
			}
			visit(f)
		}
		keys = keys[n:]
	}
	for _, key := range keys {
		visit(protocol.LockResult{Key: key, Busy: true})
	}
	return nil
}
