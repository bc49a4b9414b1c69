package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction's writes are in its buffer, where a program on another node does not see them. Without help, a query would have to fetch
// all rows of each span with a write, one span after the other. So a call can carry the writes of its span.

// CanSendWrites reports whether ComputeOverWrites can send the transaction's writes in [start, end), which is in one shard. It cannot if
// these are many, include additions or have been streamed. It need not if the shard is on this node, where a Scan
// costs less.
func (t *Tx) CanSendWrites(start, end string) bool {
	if !t.isRemote(start) {
		return false
	}
	writes, ok := t.writesToSend(start, end)
	return shortcut.SentWrites.Take(ok && len(writes) <= shortcut.SentWrites.Limit(protocol.MaxSentWrites))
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
		own[i] = protocol.EncodeOwnWrites(writes, t.at)
	}
	return t.computeWith(ctx, program, calls, own)
}

// writesToSend returns the visible writes in a span, and whether a call can carry them.
func (t *Tx) writesToSend(start, end string) (writes []*mvcc.Write, ok bool) {
	span, size := meta.Span{Start: start, End: end}, 0
	if t.readsFollowers || t.buffer.wroteBlock(span) {
		return nil, false
	}
	writes = t.buffer.appendWritesIn(nil, &span, protocol.MaxSentWrites+1, true)
	return writes, len(writes) <= protocol.MaxSentWrites && !slices.ContainsFunc(writes, func(w *mvcc.Write) bool {
		size += len(w.Key) + len(w.Value)
		return w.Kind == mvcc.Add || size > protocol.MaxSentBytes
	})
}
