package txn

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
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
	t.points.add(key)
	t.addHeld(key)
	t.limitHeldReads()
	return nil
}

// HoldReads calls fn. Commit fails if something that fn has read has changed since the read timestamp, on any isolation
// level. This also holds for keys that did not exist, in the spans that fn has scanned. As with Hold, a transaction
// without writes commits without this check.
func (t *Tx) HoldReads(fn func() error) (err error) {
	outer := t.setReadsAside()
	defer func() {
		perStatement, inner := t.PerStatement(), readSet{t.points, t.spans}
		t.restoreReads(outer)
		for _, key := range inner.points.list() {
			if t.points.add(key); !perStatement {
				t.addHeld(key)
			} else if err == nil { // otherwise the statement runs again, or the transaction ends
				t.addGuard(key, guard{since: t.at})
			}
		}
		if perStatement && err == nil && len(inner.spans) > 0 {
			t.guardedReads = append(t.guardedReads, guardedSpans{since: t.at, spans: inner.spans})
		} else if !perStatement {
			t.heldSpans = append(t.heldSpans, inner.spans...)
		}
		t.spans = append(t.spans, inner.spans...)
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
func (t *Tx) addHeld(key string) {
	switch {
	case t.heldIndex != nil:
		if t.heldIndex[key] {
			return
		}
		t.heldIndex[key] = true
	case slices.Contains(t.held, key):
		return
	case len(t.held) == maxUnindexedHeld:
		t.heldIndex = map[string]bool{key: true}
		for _, k := range t.held {
			t.heldIndex[k] = true
		}
	}
	t.held = append(t.held, key)
}

// heldReads returns what Commit validates on any isolation level.
func (t *Tx) heldReads() (list []meta.Span) {
	for _, key := range t.held {
		list = append(list, point(key))
	}
	return append(list, t.heldSpans...)
}

// limitHeldReads merges the held keys and spans into fewer, wider spans once there are MaxReads of them, as limitReadSet does
// for all reads.
func (t *Tx) limitHeldReads() {
	if len(t.held)+len(t.heldSpans) >= t.c.o.MaxReads {
		t.heldSpans, t.held, t.heldIndex = mergeSpans(t.heldReads(), max(1, t.c.o.MaxReads/2)), nil, nil
	}
}
