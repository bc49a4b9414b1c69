package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A few rows of a hashed table are in one short range of each bucket. A request for each would cost far more than the rows do.

// maxLocalScanBytes bounds the values that ScanLocal returns.
const maxLocalScanBytes = 256 << 10

// LeadsKeys reports whether one leaseholder on this node serves the keys from first to last, so that reading them needs no request.
func (t *Tx) LeadsKeys(first, last string) bool {
	return !t.readsFollowers && t.localLeaseholder(first, last) != nil
}

// ScanLocal is Scan of several spans in one step. They must be bounded, sorted and disjoint. ok is false, and nothing has joined the
// read set, unless one leaseholder on this node has all spans, no other transaction is committing there, and they have at most
// limit small rows, both with and without the transaction's own writes.
//
// keys may be nil. Otherwise it lists, in order, all keys in the spans that can have a value, which lets the row cache answer.
func (t *Tx) ScanLocal(ctx context.Context, spans []meta.Span, keys []string, limit int) (rows []Row, ok bool, err error) {
	return t.scanLocally(ctx, spans, keys, localRows{limit: limit})
}

// ScanLocalHead is ScanLocal for the first n rows of one span, which may have more. It reads no further, and so gives up if the
// transaction has written in the span.
func (t *Tx) ScanLocalHead(ctx context.Context, span meta.Span, n int) (rows []Row, ok bool, err error) {
	if n <= 0 || t.Wrote(span.Start, span.End) {
		return nil, false, nil
	}
	return t.scanLocally(ctx, []meta.Span{span}, nil, localRows{limit: n, isHead: true})
}

// ScanLocalEdge is ScanLocalHead without a copy of the rows: it calls visit for the first n, or with last for the last n, in ascending
// order. The value is valid during the call, which must not block. Unless ok, the caller must discard what visit has got. It also gives up
// if writes after the read timestamp have changed which rows are the last.
func (t *Tx) ScanLocalEdge(ctx context.Context, span meta.Span, n int, last bool, visit func(key string, value []byte)) (ok bool, err error) {
	if n <= 0 || t.Wrote(span.Start, span.End) {
		return false, nil
	}
	_, ok, err = t.scanLocally(ctx, []meta.Span{span}, nil, localRows{limit: n, isHead: !last, isTail: last, visit: visit})
	return ok, err
}

// scanLocally implements all three. want is empty but for its options. For a head or a tail it shortens the span to what it has read.
func (t *Tx) scanLocally(ctx context.Context, spans []meta.Span, keys []string, want localRows) (rows []Row, ok bool, err error) {
	if err := t.checkOpen("scan"); err != nil || len(spans) == 0 || t.readsFollowers || !shortcut.LocalScan.On() {
		return nil, false, err
	}
	if i := slices.IndexFunc(keys, func(key string) bool { return !inSpans(spans, key) }); i >= 0 {
		return nil, false, fmt.Errorf("txn: scan: key %q is in none of the spans", keys[i])
	}
	s := t.localLeaseholder(spans[0].Start, spans[len(spans)-1].End)
	if s == nil || s.prepareSnapshotRead(&readView{txn: t.id.Key, at: t.at}) != nil {
		return nil, false, nil
	}
	if err := t.observeKeys(ctx, spans[0].Start); err != nil {
		return nil, false, err
	}
	if rows, ok = s.scanSpans(ctx, &readView{txn: t.id.Key, at: t.at, horizon: t.horizon}, spans, keys, want); !ok {
		shortcut.LocalScan.Count(false)
		return nil, false, nil
	}
	var own []*mvcc.Write
	for i := 0; len(t.buffer.list) > 0 && i < len(spans); i++ {
		own = t.buffer.appendWritesIn(own, &spans[i], 0)
	}
	rows = mergeWrites(rows, own)
	if !shortcut.LocalScan.Count(len(rows) <= want.limit) {
		return nil, false, nil
	}
	t.addSpans(spans)
	return rows, true, t.applyAdditions(rows)
}

// inSpans reports whether one of the bounded, sorted and disjoint spans contains a key.
func inSpans(spans []meta.Span, key string) bool {
	i := sort.Search(len(spans), func(i int) bool { return spans[i].End > key })
	return i < len(spans) && spans[i].Start <= key
}

// scanSpans implements ScanLocal. It leaves errors to the routed request that follows when ok is false.
func (s *leaseholder) scanSpans(ctx context.Context, l *readView, spans []meta.Span, keys []string, want localRows) (rows []Row, ok bool) {
	var few [fewLatches]latch.Want
	guard, err := s.latches.Acquire(ctx, wantReads(few[:0], spans))
	if err != nil {
		return nil, false
	}
	if !slices.ContainsFunc(spans, s.hasOpenWrites) {
		rows, ok = s.readSpans(l, spans, keys, want)
	}
	guard.Release()
	return rows, ok && s.confirmLease(ctx) == nil
}

// hasOpenWrites reports whether a span may have intents or provisional versions.
func (s *leaseholder) hasOpenWrites(sp meta.Span) (some bool) {
	s.store.ProvisionalsIn(sp.Start, sp.End, func(*mvcc.Provisional) bool {
		some = true
		return false
	})
	s.store.IntentsIn(sp.Start, sp.End, func(*mvcc.Intent) bool {
		some = true
		return false
	})
	return some
}

// readSpans returns the rows of spans, and records the reads in the timestamp cache. The caller has latches on them.
func (s *leaseholder) readSpans(l *readView, spans []meta.Span, keys []string, want localRows) (rows []Row, ok bool) {
	found := want
	if !s.readCached(l, spans, keys, &found) {
		found = want
		r, err := s.readerAs(l.txn, l.at)
		if err != nil {
			return nil, false
		}
		complete, err := found.scan(r, l, spans)
		if errors.Join(err, r.Close()) != nil || !complete {
			return nil, false
		}
		if keys == nil && found.count == 0 && s.store.LearnEmpty(spans) != nil {
			return nil, false
		}
	}
	if found.hasHead() {
		spans[0].End = found.last + "\x00"
	}
	for _, sp := range spans {
		s.noteRead(sp, l.at, l.txn)
	}
	return found.rows, true
}

// maxCacheMisses is how many keys readCached may search in the store. That fills the cache for later reads, and wastes little where
// the cache is too small.
const maxCacheMisses = 2

// readCached adds the rows of keys from the row cache. It returns false if that lacks too many, or has one that is too new. Without keys
// it returns false unless the spans are known to be empty.
func (s *leaseholder) readCached(l *readView, spans []meta.Span, keys []string, found *localRows) bool {
	if keys == nil && !s.store.KnowsEmpty(spans) || s.store.Provisional(l.txn) != nil { // see readerAs
		return false
	}
	found.expected = min(len(keys), found.limit)
	found.rows = make([]Row, 0, found.expected)
	var buf [512]byte
	misses := 0
	for _, key := range keys {
		v, ok := s.store.Cached(key, buf[:0])
		if !ok {
			var err error
			if misses++; misses > maxCacheMisses {
				return false
			}
			if v, ok, err = s.store.Newest(key, buf[:0]); err != nil || !ok {
				return false
			}
		}
		if v.TS > l.at || v.Exists() && !found.add(key, &v) {
			return false
		}
	}
	return l.at >= s.store.State().Threshold
}

// localRows collects the result of ScanLocal.
type localRows struct {
	visit       func(key string, value []byte) // gets the rows instead; may be nil
	count       int
	last        string // the key of the last row
	rows        []Row
	values      []byte // shared by several rows
	limit, size int
	expected    int  // rows; 0: unknown
	full        bool // a row was left out
	isHead      bool // the rows after the first limit are not wanted
	isTail      bool // likewise those before the last limit
}

// scan adds the rows of spans, and reports whether they are all that is wanted. For a tail it shortens the span.
func (f *localRows) scan(r *mvcc.Reader, l *readView, spans []meta.Span) (complete bool, err error) {
	start := spans[0].Start
	if f.isTail {
		if spans[0].Start, err = r.TailStart(start, spans[0].End, f.limit); err != nil {
			return false, err
		}
	}
	above, err := r.ScanSpans(spans, l.at, l.horizon, f.add)
	return !f.full && above <= l.at && (spans[0].Start == start || f.count == f.limit), err
}

func (f *localRows) hasHead() bool { return f.isHead && f.count == f.limit }

// add adds a copy of a row, and returns false if there is no room for it, or the head is complete.
func (f *localRows) add(key string, v *mvcc.Version) bool {
	n := len(v.Value)
	f.size += n
	if f.full = f.count >= f.limit || f.size > shortcut.LocalScan.LimitBytes(maxLocalScanBytes); f.full {
		return false
	}
	if f.count, f.last = f.count+1, key; f.visit != nil {
		f.visit(key, v.Value)
		return !f.hasHead()
	}
	if f.values == nil || cap(f.values)-len(f.values) < n {
		room := 2 * f.size
		if f.expected >= f.count { // for the others, if they are of the mean size so far
			room = min(n+f.size/f.count*(f.expected-f.count), shortcut.LocalScan.LimitBytes(maxLocalScanBytes))
		}
		f.values = make([]byte, 0, room)
	}
	f.values = append(f.values, v.Value...)
	end := len(f.values)
	if f.isHead && f.rows == nil {
		f.rows = make([]Row, 0, f.limit)
	}
	f.rows = appendFew(f.rows, Row{Key: key, Value: f.values[end-n : end : end], TS: v.TS})
	return !f.hasHead()
}
