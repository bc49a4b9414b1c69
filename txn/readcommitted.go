package txn

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction at ReadCommitted reads each statement from a snapshot of its own. Commit does not validate these reads.
// It validates what must not have changed since an earlier statement, each key from a timestamp of its own:
//
//   - written keys: since they were locked, or since the snapshot of the statement that has written them without a lock
//   - locked keys: since they were locked
//   - reads of Hold and HoldReads
//
// Locks are in the memory of leaseholders. If one is lost, another transaction can write the key, and Commit fails.

// ErrStatementStale reports that a row was changed after the snapshot of the statement that has read it, and before the
// statement has locked it. The transaction is at ReadCommitted, and remains open: call NextSnapshot, and run the statement again.
// Locks remain, so that each row can cause this once.
var ErrStatementStale = errors.New("a row has changed since the snapshot of the statement")

// formatReadCommitted is the cluster format in which all nodes validate keys from timestamps of their own. Until then
// ReadCommitted is Serializable.
const formatReadCommitted = 2

// A guard says since when a key must not have changed. mode is 0 if the transaction has no lock there.
type guard struct {
	since hlc.Timestamp
	mode  lock.Mode
}

// A guardedSpans lists spans that must not have changed since a timestamp.
type guardedSpans struct {
	since hlc.Timestamp
	spans []meta.Span
}

// unguarded is the timestamp for a written key that others may have written at any time before the commit.
const unguarded = hlc.Max

// PerStatement reports whether each statement can read from a snapshot of its own: see NextSnapshot.
func (t *Tx) PerStatement() bool { return t.level == ReadCommitted }

// NextSnapshot begins a statement of a transaction at ReadCommitted: it moves the read timestamp to the present, and clears the
// read set. It does nothing on other levels, or if the timestamp is fixed.
func (t *Tx) NextSnapshot(ctx context.Context) error {
	if !t.PerStatement() {
		return nil
	}
	if err := t.checkOpen("next snapshot"); err != nil {
		return err
	}
	if t.fixedTimestamp {
		return nil
	}
	now, err := t.c.now(ctx)
	if err != nil {
		return err
	}
	t.at = max(t.at, now)
	t.points, t.spans = keySet{}, nil
	clear(t.absent)
	return nil
}

// KeepSnapshot makes a transaction at ReadCommitted serializable from here on: its later reads must not have changed at its
// commit.
func (t *Tx) KeepSnapshot() {
	if t.level == ReadCommitted {
		t.level = Serializable
	}
}

// staleStatement converts a Conflict of a refresh to the timestamp at into ErrStatementStale at ReadCommitted,
// where the statement can run again above at. It returns other errors unchanged.
func (t *Tx) staleStatement(err error, at hlc.Timestamp) error {
	var refusal *Refusal
	if !t.PerStatement() || !errors.As(err, &refusal) || refusal.Reason != Conflict {
		return err
	}
	t.c.observe(at)
	return ErrStatementStale
}

// addGuard makes the commit validate that key has not changed after since. mode is the transaction's lock on it, 0 for
// none. The earliest guard of a key counts, because the transaction may depend on what it has read then.
func (t *Tx) addGuard(key string, since hlc.Timestamp, mode lock.Mode) {
	if t.guards == nil {
		t.guards = map[string]guard{}
	}
	if g, known := t.guards[key]; known {
		since, mode = min(since, g.since), max(mode, g.mode)
	}
	t.guards[key] = guard{since, mode}
}

// notePoint adds a key to the read set, unless the transaction began at ReadCommitted and has locked it: its guard
// is validated instead.
func (t *Tx) notePoint(key string) {
	if t.guards[key].mode == 0 {
		t.points.add(key)
	}
}

// hasRead reports whether the statement has read a key.
func (t *Tx) hasRead(key string) bool {
	return t.points.has(key) || slices.ContainsFunc(slices.Concat(t.spans, t.otherReads), func(sp meta.Span) bool { return sp.Contains(key) })
}

// writeSince returns since when no other transaction may have written a key that this one writes now.
func (t *Tx) writeSince(w *mvcc.Write) hlc.Timestamp {
	if i, again := t.writes[w.Key]; again && t.writtenSince[i] != unguarded {
		return t.writtenSince[i]
	}
	g, guarded := t.guards[w.Key]
	switch {
	case w.Kind == mvcc.Add:
		return unguarded
	case guarded:
		return g.since
	case t.level == ReadCommitted:
		return t.at
	}
	return unguarded // MakeStrict was called; the read set says what must not have changed
}

// sinceOf returns, for each of the buffered writes, the timestamp since which no other transaction may have written
// its key: see writeSince. It is nil if the transaction did not begin at ReadCommitted.
func (t *Tx) sinceOf(writes []mvcc.Write) []hlc.Timestamp {
	if !t.guarding {
		return nil
	}
	list := make([]hlc.Timestamp, len(writes))
	for i := range writes {
		list[i] = unguarded
		if at, ok := t.writes[writes[i].Key]; ok {
			list[i] = t.writtenSince[at]
		}
	}
	return list
}

// guardsToValidate returns the spans that must not have changed at the commit, grouped by timestamp, except for the
// written keys. If there are too many, it merges them into fewer spans under the earliest timestamp.
func (t *Tx) guardsToValidate() (list []guardedSpans) {
	bySince := map[hlc.Timestamp][]meta.Span{}
	count := 0
	for key, g := range t.guards {
		if _, writes := t.writes[key]; !writes {
			bySince[g.since] = append(bySince[g.since], point(key))
			count++
		}
	}
	for _, g := range t.guardedReads {
		bySince[g.since] = append(bySince[g.since], g.spans...)
		count += len(g.spans)
	}
	for since, spans := range bySince {
		list = append(list, guardedSpans{since, spans})
	}
	if count > t.c.o.MaxReads/2 {
		all := guardedSpans{since: hlc.Max}
		for _, g := range list {
			all.since, all.spans = min(all.since, g.since), append(all.spans, g.spans...)
		}
		all.spans = mergeSpans(all.spans, max(1, t.c.o.MaxReads/4))
		return []guardedSpans{all}
	}
	slices.SortFunc(list, func(a, b guardedSpans) int { return int(a.since.Sub(b.since)) })
	return list
}

// guardSpans returns the spans of all guards.
func guardSpans(guards []guardedSpans) (list []meta.Span) {
	for _, g := range guards {
		list = append(list, g.spans...)
	}
	return list
}

// clipGuards splits guards into the parts inside and outside of bounds. Each part keeps its timestamp.
func clipGuards(bounds meta.Span, guards []guardedSpans) (in, out []guardedSpans) {
	for _, g := range guards {
		with, without := clip(bounds, g.spans)
		if len(with) > 0 {
			in = append(in, guardedSpans{g.since, with})
		}
		if len(without) > 0 {
			out = append(out, guardedSpans{g.since, without})
		}
	}
	return in, out
}

// refreshGuards makes the shards validate guards up to a timestamp, as refreshReads does for the read set, with one
// request per shard.
func (t *Tx) refreshGuards(ctx context.Context, guards []guardedSpans, to hlc.Timestamp) error {
	for len(guards) > 0 {
		var parts []*shardSpans
		requests := map[meta.ShardID]*refreshRequest{}
		for _, g := range guards {
			for _, p := range t.groupByShard(g.spans) {
				c := requests[p.shard]
				if c == nil {
					c = &refreshRequest{txn: t.id.Key, after: t.at, at: to}
					requests[p.shard] = c
					parts = append(parts, p)
				}
				c.guards = append(c.guards, guardedSpans{g.since, p.spans})
			}
		}
		guards = nil
		errs := make([]error, len(parts))
		inParallel(len(parts), func(i int) {
			c := requests[parts[i].shard]
			span := parts[i].span
			for _, sp := range guardSpans(c.guards) {
				span = union(span, sp)
			}
			b, err := t.c.callRead(ctx, serviceRefresh, span, c.encode())
			if err == nil {
				err = newReader(b).checkAnswer(serviceRefresh)
			}
			errs[i] = err
		})
		for i, err := range errs {
			if errors.Is(err, cluster.ErrSplit) {
				guards = append(guards, requests[parts[i].shard].guards...)
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// limitGuards keeps the guards of a request, with, if they and its other latches number at most maxLatches. Otherwise
// it moves all of them to before, the guards that are validated before the request.
func limitGuards(with, before []guardedSpans, others int) (in, rest []guardedSpans) {
	if others+len(guardSpans(with)) > maxLatches {
		return nil, append(before, with...)
	}
	return with, before
}

// guardWrite adds the guards to a request that commits in one shard. It validates those in other shards now; the commit
// timestamp is then fixed.
func (t *Tx) guardWrite(ctx context.Context, w *writeRequest) error {
	w.since = t.sinceOf(w.writes)
	route, _ := t.c.n.Locate(w.writes[0].Key)
	guards, away := clipGuards(route.Span, t.guardsToValidate())
	if w.guards, away = limitGuards(guards, away, len(w.writes)+len(w.spans)); len(away) == 0 {
		return nil
	}
	w.fixedTimestamp = true
	return t.refreshGuards(ctx, away, w.at)
}

// dropStreamedGuards removes the guards of the written keys after Stream has sent all buffered writes except for rest:
// these keys were validated, and cannot change.
func (t *Tx) dropStreamedGuards(rest []mvcc.Write) {
	if !t.guarding {
		return
	}
	since := t.sinceOf(rest)
	for key := range t.writes {
		delete(t.guards, key)
	}
	t.writtenSince = since
}

// LockNew locks keys at which a transaction at ReadCommitted is about to insert rows, with one request per shard.
// It returns for each key whether it has a value now, which can be later than the statement's snapshot; the
// snapshot does not move. The result omits keys that the transaction has written itself. A later Get of an absent
// key needs no request.
func (t *Tx) LockNew(ctx context.Context, keys []string) (exists map[string]bool, err error) {
	todo := make([]string, 0, len(keys))
	for _, key := range keys {
		if _, wrote := t.writes[key]; !wrote && !t.wroteBlock(point(key)) {
			todo = append(todo, key)
		}
	}
	slices.SortFunc(todo, strings.Compare)
	todo = slices.Compact(todo)
	exists = map[string]bool{}
	_, err = t.lockMany(ctx, todo, LockOptions{}, func(key string, there bool) {
		if exists[key] = there; there {
			return
		}
		if t.absent == nil {
			t.absent = map[string]bool{}
		}
		t.absent[key] = true
	})
	return exists, err
}

// Locks returns how many keys a transaction at ReadCommitted has locked or passed to Hold.
func (t *Tx) Locks() int { return len(t.guards) }

// A StatementMark is where a statement of a transaction at ReadCommitted began.
type StatementMark struct {
	writes, bytes, blocks int
}

// MarkStatement returns a mark for RestartStatement. Unlike a Savepoint it lets Stream send what is written after it.
func (t *Tx) MarkStatement() StatementMark {
	return StatementMark{len(t.list), t.bytes, len(t.streamed)}
}

// RestartStatement undoes the writes since a mark, after ErrStatementStale. Locks remain. The transaction is aborted if
// Stream has sent some of the writes.
func (t *Tx) RestartStatement(ctx context.Context, m StatementMark) error {
	if err := t.checkOpen("restart a statement"); err != nil {
		return err
	}
	if len(t.streamed) != m.blocks || len(t.list) < m.writes {
		return t.abortIfRefused(ctx, &Refusal{Reason: Conflict})
	}
	t.truncateWrites(m.writes, m.bytes)
	return nil
}
