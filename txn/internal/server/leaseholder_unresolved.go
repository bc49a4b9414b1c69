package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Resolving the intents of a large committed transaction takes several commands, and may take
// seconds. Scans do not wait: they merge the intents with the versions.

// unresolved is a list of committed writes that are still intents, sorted by key.
type unresolved []unresolvedWrite

type unresolvedWrite struct {
	intent *mvcc.Intent // not an addition to a counter
	ts     hlc.Timestamp
}

// version returns the version that the write will become.
func (w unresolvedWrite) version() mvcc.Version {
	return mvcc.Version{TS: w.ts, Writer: w.intent.Txn.Key, Deleted: w.intent.Write.Kind == mvcc.Delete, Value: w.intent.Write.Value}
}

// resolveWait is how long Compute waits for intents to be resolved before it merges them.
const resolveWait = 50 * time.Millisecond

// awaitVersions pushes a committed transaction and waits until its intents are resolved, at most for
// resolveWait. It fails if the request or the lease ends.
func (s *Leaseholder) awaitVersions(ctx context.Context, txn id.Txn) error {
	defer account.Begin(ctx).End(account.Locks)
	t := time.NewTimer(resolveWait)
	defer t.Stop()
	select {
	case <-s.pushTxn(txn, id.Key{}).resolved:
	case <-t.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.ctx.Done():
	}
	return s.CheckActive()
}

// find returns the index of the first write at or after a key, and whether that write is at the key.
func (u unresolved) find(key string) (int, bool) {
	return slices.BinarySearchFunc(u, key, func(w unresolvedWrite, key string) int { return strings.Compare(w.intent.Write.Key, key) })
}

// versionAt returns the write at a key as a version, or the zero Version.
func (u *unresolved) versionAt(key string) (v mvcc.Version) {
	if u == nil {
		return v
	}
	if i, found := u.find(key); found {
		return (*u)[i].version()
	}
	return v
}

// scan is mvcc.Reader.Scan with the writes merged in. The reader must be at least as new as the
// writes; some may have become versions since. A write has precedence over a version of the same
// timestamp, which its transaction has streamed before.
func (u *unresolved) scan(
	r *mvcc.Reader, l *protocol.ReadView, start, end string, visit func(key string, v *mvcc.Version) bool,
) (above hlc.Timestamp, err error) {
	if u == nil || len(*u) == 0 {
		return r.Scan(start, end, l.At, l.Horizon, visit)
	}
	list := *u
	i, _ := list.find(start)
	late, goOn := hlc.Timestamp(0), true
	// upTo visits the writes below a key, or all remaining ones if key is empty.
	upTo := func(key string) {
		for ; goOn && i < len(list); i++ {
			if at := list[i].intent.Write.Key; cmp.Or(key, end) != "" && at >= cmp.Or(key, end) {
				return
			}
			v := list[i].version()
			if v.TS > l.At {
				late = max(late, v.TS)
			} else if !v.Deleted && !r.Skips(list[i].intent.Write.Key) {
				goOn = visit(list[i].intent.Write.Key, &v)
			}
		}
	}
	above, err = r.Scan(start, end, l.At, l.Horizon, func(key string, v *mvcc.Version) bool {
		if upTo(key); !goOn {
			return false
		}
		if i < len(list) && list[i].intent.Write.Key == key {
			w := list[i].version()
			i++
			switch {
			case w.TS > l.At:
				late = max(late, w.TS)
			case w.TS >= v.TS && w.Deleted:
				return true
			case w.TS >= v.TS:
				v = &w
			}
		}
		goOn = visit(key, v)
		return goOn
	})
	if err == nil {
		upTo("")
	}
	return max(above, late), err
}
