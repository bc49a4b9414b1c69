package txn

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A few rows of a hashed table are in one short range of each bucket. A request for each would cost far more than the rows do.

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
// if writes after the read timestamp have changed which rows are the last.
func (t *Tx) ScanLocalEdge(ctx context.Context, span meta.Span, n int, last bool, visit func(key string, value []byte)) (ok bool, err error) {
	if n <= 0 || t.Wrote(span.Start, span.End) {
		return false, nil
	}
	_, ok, err = t.scanLocally(ctx, []meta.Span{span}, nil, server.LocalRows{Limit: n, IsHead: !last, IsTail: last, Visit: visit})
	return ok, err
}

// scanLocally implements all three. want is empty but for its options. For a head or a tail it shortens the span to what it has read.
func (t *Tx) scanLocally(ctx context.Context, spans []meta.Span, keys []string, want server.LocalRows) (rows []Row, ok bool, err error) {
	if err := t.checkOpen("scan"); err != nil || len(spans) == 0 || t.readsFollowers || !shortcut.LocalScan.On() {
		return nil, false, err
	}
	if i := slices.IndexFunc(keys, func(key string) bool { return !inSpans(spans, key) }); i >= 0 {
		return nil, false, fmt.Errorf("txn: scan: key %q is in none of the spans", keys[i])
	}
	s := t.leaseholderOf(spans[0].Start)
	if s == nil || !s.AdmitsSpans(t.clientNode(), spans) || s.PrepareSnapshotRead(ctx, &protocol.ReadView{Txn: t.id.Key, At: t.at}) != nil {
		return nil, false, nil
	}
	if err := t.observeKeys(ctx, spans[0].Start); err != nil {
		return nil, false, err
	}
	if rows, ok = s.ScanSpans(ctx, &protocol.ReadView{Txn: t.id.Key, At: t.at, Horizon: t.horizon}, spans, keys, want); !ok {
		shortcut.LocalScan.Count(false)
		return nil, false, nil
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

// inSpans reports whether one of the bounded, sorted and disjoint spans contains a key.
func inSpans(spans []meta.Span, key string) bool {
	i := sort.Search(len(spans), func(i int) bool { return spans[i].End > key })
	return i < len(spans) && spans[i].Start <= key
}
