package txn

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction's writes are in its buffer, where a program on another node does not see them. Without help, a query would have to fetch
// all rows of each span with a write, one span after the other. So a call can carry the writes of its span.

// serviceComputeOverWrites is serviceComputeLogged whose request begins with such writes.
const serviceComputeOverWrites = "txn.compute.written"

// maxSentWrites and maxSentBytes bound the writes of a call. A loop of writes and queries sends them again and again.
const maxSentWrites, maxSentBytes = 1 << 10, 256 << 10

// CanSendWrites reports whether ComputeOverWrites can send the transaction's writes in [start, end), which is in one shard. It cannot if
// these are many, include additions or have been streamed, or before format 4. It need not if the shard is on this node, where a Scan
// costs less.
func (t *Tx) CanSendWrites(start, end string) bool {
	if !t.isRemote(start) {
		return false
	}
	writes, ok := t.writesToSend(start, end)
	return shortcut.SentWrites.Take(ok && len(writes) <= shortcut.SentWrites.Limit(maxSentWrites))
}

// ComputeOverWrites is Compute whose programs see the transaction's writes, as Get does. It fails unless each span has none, or
// CanSendWrites.
func (t *Tx) ComputeOverWrites(ctx context.Context, program string, calls []Call) ([][]byte, error) {
	var own [][]byte // by call
	for i, c := range calls {
		if t.readOnly || !t.Wrote(c.Start, c.End) {
			continue
		}
		writes, ok := t.writesToSend(c.Start, c.End)
		if !ok {
			return nil, fmt.Errorf("txn: compute in %v: its writes in [%q, %q) cannot be sent", t.id.Key, c.Start, c.End)
		}
		if len(writes) == 0 { // ReadBefore hides them, so the program can use its caches
			continue
		}
		if own == nil {
			own = make([][]byte, len(calls))
		}
		own[i] = encodeOwnWrites(writes, t.at)
	}
	return t.computeWith(ctx, program, calls, own)
}

// writesToSend returns the visible writes in a span, and whether a call can carry them.
func (t *Tx) writesToSend(start, end string) (writes []*mvcc.Write, ok bool) {
	span, size := meta.Span{Start: start, End: end}, 0
	if !t.readsBatches() || t.buffer.wroteBlock(span) {
		return nil, false
	}
	writes = t.buffer.appendWritesIn(nil, &span, maxSentWrites+1)
	return writes, len(writes) <= maxSentWrites && !slices.ContainsFunc(writes, func(w *mvcc.Write) bool {
		size += len(w.Key) + len(w.Value)
		return w.Kind == mvcc.Add || size > maxSentBytes
	})
}

// serveComputeOverWrites runs a program on the rows of a span as the transaction sees them.
func (p *participant) serveComputeOverWrites(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	own, body, err := cutOwnWrites(q.Body, q.Span)
	if err != nil {
		return nil, err
	}
	return p.runProgram(ctx, s, q.Span, body, true, own)
}

// encodeOwnWrites encodes sorted puts and deletions, with which a request to serviceComputeOverWrites begins.
func encodeOwnWrites(writes []*mvcc.Write, at hlc.Timestamp) []byte {
	b := binary.AppendUvarint(nil, uint64(len(writes)))
	for _, w := range writes {
		b = appendVersion(codec.AppendText(b, w.Key), &mvcc.Version{TS: at, Deleted: w.Kind == mvcc.Delete, Value: w.Value})
	}
	return b
}

// cutOwnWrites decodes the writes in a span with which a request begins.
func cutOwnWrites(request []byte, span meta.Span) (own []mvcc.Intent, rest []byte, err error) {
	r := newReader(request)
	own = make([]mvcc.Intent, r.Count(maxSentWrites))
	for i := range own {
		w, there := &own[i].Write, false
		w.Key, w.Kind = r.key(), mvcc.Delete
		if w.Value, _, there = r.version(); there {
			w.Kind = mvcc.Put
		}
		if !span.Contains(w.Key) || i > 0 && w.Key <= own[i-1].Write.Key {
			r.Fail()
		}
	}
	rest, r.Rest = r.Rest, nil
	return own, rest, r.finish(serviceComputeOverWrites)
}

// with returns the list with some writes of the reader in place of others at their keys. At its read timestamp they have precedence
// over each version that it sees.
func (u *unresolved) with(own []mvcc.Intent, at hlc.Timestamp) *unresolved {
	if len(own) == 0 {
		return u
	}
	all := make(unresolved, len(own))
	for i := range own {
		all[i] = unresolvedWrite{&own[i], at}
	}
	if u != nil {
		key := func(w unresolvedWrite) string { return w.intent.Write.Key }
		all = append(all, *u...)
		slices.SortStableFunc(all, func(a, b unresolvedWrite) int { return strings.Compare(key(a), key(b)) })
		all = slices.CompactFunc(all, func(a, b unresolvedWrite) bool { return key(a) == key(b) })
	}
	return &all
}
