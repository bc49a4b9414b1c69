package txn

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A few rows of a hashed table are in one short range of each bucket. A request for each would cost far more than the rows do.

// LeadsKeys reports whether one leaseholder on this node serves the keys from first to last, so that reading them needs no request.
func (t *Tx) LeadsKeys(first, last string) bool {
	if t.hasCursorFor(first) && t.hasCursorFor(last) {
		return true
	}
	return !t.readsFollowers && t.localLeaseholder(first, last) != nil
}

// ScanLocal is Scan of several spans in one step. They must be bounded, sorted and disjoint. ok is false, and nothing has joined the
// read set, unless one leaseholder on this node has all spans, no other transaction is committing there, and they have at most
// limit small rows, both with and without the transaction's own writes.
//
// keys may be nil. They must be in the spans, and have no other effect.
func (t *Tx) ScanLocal(ctx context.Context, spans []meta.Span, keys []string, limit int) (rows []Row, ok bool, err error) {
	return t.scanLocally(ctx, spans, keys, server.LocalRows{Limit: limit})
}

// ScanLocalHead is ScanLocal for the first n rows of one span, which may have more. It reads no further, and so gives up if the
// transaction has written in the span.
func (t *Tx) ScanLocalHead(ctx context.Context, span meta.Span, n int) (rows []Row, ok bool, err error) {
	if n <= 0 || t.Wrote(span.Start, span.End) {
		return nil, false, nil
	}
	return t.scanLocally(ctx, []meta.Span{span}, nil, server.LocalRows{Limit: n, IsHead: true})
}

// ScanLocalEdge is ScanLocalHead without a copy of the rows: it calls visit for the first n, or with last for the last n, in ascending
// order. The value is valid during the call, which must not block. Unless ok, the caller must discard what visit has got. It also gives up
// if writes after the read timestamp have changed which rows are the last. With own writes in the span it needs the row cache.
func (t *Tx) ScanLocalEdge(ctx context.Context, span meta.Span, n int, last bool, visit func(key string, value []byte)) (ok bool, err error) {
	if n <= 0 {
		return false, nil
	}
	wrote := t.Wrote(span.Start, span.End)
	if t.checkOpen("scan") == nil && span.End != "" && t.openCursor(ctx, span.Start) {
		if err := t.observeKeys(ctx, span.Start); err != nil {
			return false, err
		}
		if wrote {
			return t.scanEdgeWithWrites(ctx, span, n, last, visit)
		}
		if read, ok := t.cursor.Scan(ctx, span, n, last, func(key string, value []byte, _ hlc.Timestamp) { visit(key, value) }); ok {
			t.addSpans([]meta.Span{read})
			return true, nil
		}
	}
	if wrote {
		return false, nil
	}
	_, ok, err = t.scanLocally(ctx, []meta.Span{span}, nil, server.LocalRows{Limit: n, IsHead: !last, IsTail: last, Visit: visit})
	return ok, err
}

// maxEdgeDeletes is how many of its own deletions a transaction passes in the row cache. The general scan skips runs of them.
const maxEdgeDeletes = 64

// scanEdgeWithWrites is ScanLocalEdge by the open cursor, for a span in which the transaction has written.
func (t *Tx) scanEdgeWithWrites(ctx context.Context, span meta.Span, n int, last bool, visit func(key string, value []byte)) (bool, error) {
	// No wanted row is beyond the first n values that the transaction has written itself.
	limit := n
	if last {
		span.Start, limit = t.TailOfWrites(span.Start, span.End, n), 0
	}
	own, deletes := t.buffer.appendWritesIn(nil, &span, limit, false), 0
	for _, w := range own {
		if w.Kind == mvcc.Delete {
			deletes++
		}
	}
	if deletes > shortcut.Cursor.Limit(maxEdgeDeletes) {
		return false, nil
	}
	rows, span, ok := t.cursor.appendRows(ctx, nil, span, n+deletes, last)
	if !ok {
		return false, nil
	}
	rows = mergeWrites(rows, slices.DeleteFunc(own, func(w *mvcc.Write) bool { return !span.Contains(w.Key) }))
	switch {
	case len(rows) < n:
	case last:
		rows = rows[len(rows)-n:]
		span.Start = rows[0].Key
	default:
		rows = rows[:n]
		span.End = rows[n-1].Key + "\x00"
	}
	t.addSpans([]meta.Span{span})
	if err := t.applyAdditions(rows); err != nil {
		return false, err
	}
	for _, row := range rows {
		visit(row.Key, row.Value)
	}
	return true, nil
}

// scanLocally implements all three. want is empty but for its options. For a head or a tail it shortens the span to what it has read.
func (t *Tx) scanLocally(ctx context.Context, spans []meta.Span, keys []string, want server.LocalRows) (rows []Row, ok bool, err error) {
	if err := t.checkOpen("scan"); err != nil || len(spans) == 0 || t.readsFollowers || !shortcut.LocalScan.On() {
		return nil, false, err
	}
	if i := slices.IndexFunc(keys, func(key string) bool { return !inSpans(spans, key) }); i >= 0 {
		return nil, false, fmt.Errorf("txn: scan: key %q is in none of the spans", keys[i])
	}
	if rows, ok, err = t.readLocalSpans(ctx, spans, want); !ok {
		shortcut.LocalScan.Count(false)
		return nil, false, err
	}
	var own []*mvcc.Write
	for i := 0; len(t.buffer.list) > 0 && i < len(spans); i++ {
		own = t.buffer.appendWritesIn(own, &spans[i], 0, false)
	}
	rows = mergeWrites(rows, own)
	if !shortcut.LocalScan.Count(len(rows) <= want.Limit) {
		return nil, false, nil
	}
	t.addSpans(spans)
	return rows, true, t.applyAdditions(rows)
}

// readLocalSpans returns the stored rows for scanLocally.
func (t *Tx) readLocalSpans(ctx context.Context, spans []meta.Span, want server.LocalRows) (rows []Row, ok bool, err error) {
	s, view := t.leaseholderOf(spans[0].Start), protocol.ReadView{Txn: t.id.Key, At: t.at}
	if s == nil || !s.AdmitsSpans(t.clientNode(), spans) || s.PrepareSnapshotRead(ctx, &view) != nil {
		return nil, false, nil
	}
	if err := t.observeKeys(ctx, spans[0].Start); err != nil {
		return nil, false, err
	}
	if !want.IsHead && !want.IsTail && t.openCursor(ctx, spans[0].Start) {
		if rows, ok = t.cursor.scan(ctx, spans, want.Limit); ok {
			return rows, len(rows) <= want.Limit, nil
		}
	}
	view.Horizon = t.horizon
	rows, ok = s.ScanSpans(ctx, &view, spans, want)
	return rows, ok, nil
}

// inSpans reports whether one of the bounded, sorted and disjoint spans contains a key.
func inSpans(spans []meta.Span, key string) bool {
	i := sort.Search(len(spans), func(i int) bool { return spans[i].End > key })
	return i < len(spans) && spans[i].Start <= key
}
