package txn

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// Hold makes Commit fail if the key has changed since the read timestamp. Levels above Snapshot do so for all keys that
// were read. A transaction without writes commits without this check.
func (t *Tx) Hold(key string) error {
	if err := errors.Join(t.checkOpen("hold"), checkKey(key)); err != nil {
		return err
	}
	if t.PerStatement() {
		t.addGuard(key, guard{since: t.at})
		return nil
	}
	t.limitReadSet()
	t.reads.points.add(key)
	t.reads.addHeld(key)
	t.limitHeldReads()
	return nil
}

// HoldReads calls fn. Commit fails if something that fn has read has changed since the read timestamp, on any isolation
// level. This also holds for keys that did not exist, in the spans that fn has scanned. As with Hold, a transaction
// without writes commits without this check.
func (t *Tx) HoldReads(fn func() error) (err error) {
	outer := t.reads.setAside()
	defer func() {
		perStatement, inner := t.PerStatement(), readKeys{t.reads.points, t.reads.spans}
		t.reads.restore(outer)
		for _, key := range inner.points.list() {
			if t.reads.points.add(key); !perStatement {
				t.reads.addHeld(key)
			} else if err == nil { // otherwise the statement runs again, or the transaction ends
				t.addGuard(key, guard{since: t.at})
			}
		}
		if perStatement && err == nil && len(inner.spans) > 0 {
			t.reads.guarded = append(t.reads.guarded, protocol.GuardedSpans{Since: t.at, Spans: inner.spans})
		} else if !perStatement {
			t.reads.heldSpans = append(t.reads.heldSpans, inner.spans...)
		}
		t.reads.spans = append(t.reads.spans, inner.spans...)
		t.limitReadSet()
		t.limitHeldReads()
	}()
	return fn()
}

// HoldSince is Hold for a key that must not have changed since an earlier timestamp than the read timestamp. The
// transaction is at ReadCommitted.
func (t *Tx) HoldSince(key string, since hlc.Timestamp) error {
	if err := errors.Join(t.checkOpen("hold"), checkKey(key)); err != nil {
		return err
	}
	t.addGuard(key, guard{since: min(since, t.at)})
	return nil
}

// maxUnindexedHeld is up to how many held keys a search is faster than a map. Nearly all transactions hold two.
const maxUnindexedHeld = 16

// addHeld adds a key that must not change before the commit: see Hold. It builds an index once there are many
// keys.
func (rs *readSet) addHeld(key string) {
	switch {
	case rs.heldIndex != nil:
		if rs.heldIndex[key] {
			return
		}
		rs.heldIndex[key] = true
	case slices.Contains(rs.held, key):
		return
	case len(rs.held) == maxUnindexedHeld:
		rs.heldIndex = map[string]bool{key: true}
		for _, k := range rs.held {
			rs.heldIndex[k] = true
		}
	}
	rs.held = append(rs.held, key)
}

// heldReads returns what Commit validates on any isolation level.
func (rs *readSet) heldReads() (list []meta.Span) {
	for _, key := range rs.held {
		list = append(list, protocol.Point(key))
	}
	return append(list, rs.heldSpans...)
}

// limitHeldReads merges the held keys and spans into fewer, wider spans once there are MaxReads of them, as limitReadSet does
// for all reads.
func (t *Tx) limitHeldReads() {
	if len(t.reads.held)+len(t.reads.heldSpans) >= t.c.o.MaxReads {
		t.reads.heldSpans, t.reads.held, t.reads.heldIndex = protocol.MergeSpans(t.reads.heldReads(), max(1, t.c.o.MaxReads/2)), nil, nil
	}
}

// A Voucher knows without a request that some keys do not change, for example because their writers first revoke a lease. Keys
// that every transaction depends on would otherwise make their shard the bottleneck of the cluster.
type Voucher interface {
	// Vouches reports whether no transaction has written the keys, or ever will, at a timestamp in (from, to].
	Vouches(from, to hlc.Timestamp) bool
}

// vouchedKeys are the keys of Tx.HoldVouched.
type vouchedKeys struct {
	by   Voucher
	list []vouchedKey // the earliest first
}

type vouchedKey struct {
	key   string
	since hlc.Timestamp
}

// HoldVouched is Hold for a key that is validated only if a voucher cannot vouch for it.
func (t *Tx) HoldVouched(key string, by Voucher) error {
	v := &t.reads.vouched
	if slices.ContainsFunc(v.list, func(k vouchedKey) bool { return k.key == key && k.since <= t.at }) {
		return nil
	}
	if len(v.list) == 0 {
		v.by, v.list = by, make([]vouchedKey, 0, 6)
	}
	// The read timestamp can fall when Nest returns.
	if n := len(v.list); v.by != by || n == maxUnindexedHeld || n > 0 && t.at < v.list[0].since {
		return t.Hold(key)
	}
	if err := errors.Join(t.checkOpen("hold"), checkKey(key)); err != nil {
		return err
	}
	v.list = append(v.list, vouchedKey{key, t.at})
	return nil
}

// unvouched returns guards for the keys, unless the voucher vouches for them up to a timestamp.
func (v *vouchedKeys) unvouched(to hlc.Timestamp) (list []protocol.GuardedSpans) {
	if len(v.list) == 0 || shortcut.VouchedKeys.Take(to != hlc.Max && v.by.Vouches(v.list[0].since, to)) {
		return nil
	}
	for _, k := range v.list {
		list = append(list, protocol.GuardedSpans{Since: k.since, Spans: []meta.Span{protocol.Point(k.key)}})
	}
	return list
}
