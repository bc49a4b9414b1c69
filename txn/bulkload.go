package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

var errFills = errors.New("a transaction with Fill writes nothing else")

// A packedRows has the rows of Fill.
type packedRows struct {
	span  meta.Span // from the first key to after the last one
	block []byte    // packed
}

// Fill makes the transaction write rows to unused keys. The keys must ascend. Fill takes the
// leading rows that belong to one shard, up to 4 MiB, and returns their number; the caller writes
// the others in further transactions. It returns 0 if that would be fewer than 16 rows, or if their shard is
// unknown.
//
// The transaction must write nothing else, and does not see the rows. If a key has a row, a
// tombstone or a lock, or if there is an intent between the first and the last key, Commit writes
// nothing and returns an AbortedError with the Reason Occupied. Put can write there.
func (t *Tx) Fill(rows []Row) (int, error) {
	if err := t.checkOpen("fill"); err != nil {
		return 0, err
	}
	switch {
	case t.readOnly:
		return 0, fmt.Errorf("txn: fill in %v: %w", t.id.Key, ErrReadOnly)
	case len(t.buffer.list) > 0 || t.buffer.fill != nil:
		return 0, fmt.Errorf("txn: fill in %v: %w", t.id.Key, errFills)
	case len(rows) < shortcut.GapLatches.Limit(server.GapKeys) || !shortcut.GapLatches.On():
		return 0, nil
	}
	route, known := t.c.n.Locate(rows[0].Key)
	if !known {
		return 0, nil
	}
	var p mvcc.Packer
	n, bytes := 0, 0
	for i := 0; i < len(rows) && bytes < mvcc.MaxBlockBytes; i++ {
		bytes += len(rows[i].Key) + len(rows[i].Value) + 4 // lengths have two bytes as a rule
	}
	p.Grow(bytes)
	for ; n < len(rows) && route.Span.Contains(rows[n].Key); n++ {
		r := &rows[n]
		if err := checkKey(r.Key); err != nil {
			return 0, err
		}
		if n > 0 && r.Key <= rows[n-1].Key {
			return 0, fmt.Errorf("txn: fill in %v: key %q after %q, expected ascending keys", t.id.Key, r.Key, rows[n-1].Key)
		}
		if p.Bytes()+mvcc.RowBytes(r.Key, r.Value) > mvcc.MaxBlockBytes {
			break
		}
		p.Add(r.Key, r.Value)
	}
	if n < shortcut.GapLatches.Limit(server.GapKeys) {
		return 0, nil
	}
	t.buffer.fill = &packedRows{span: meta.Span{Start: rows[0].Key, End: rows[n-1].Key + "\x00"}, block: p.Pack()}
	return n, nil
}

// DependOn makes the commit of t fail if a key that another transaction has read changes before it.
// The other transaction must be read-only. If a key has changed already, DependOn aborts the other
// transaction and returns its *AbortedError. The keys join the read set of t, so t must be Serializable or Strict.
func (t *Tx) DependOn(ctx context.Context, other *Tx) error {
	if err := errors.Join(t.checkOpen("depend"), other.checkOpen("be depended on")); err != nil {
		return err
	}
	if t.at < other.at {
		if err := t.advanceReadTimestamp(ctx, other.at); err != nil {
			return t.abortIfRefused(ctx, err)
		}
	}
	spans, guards := other.spansToValidate(), other.guardsToValidate(hlc.Max)
	err := other.refreshReads(ctx, spans, t.at)
	if err == nil {
		err = other.refreshGuards(ctx, guards, t.at)
	}
	if err != nil {
		return other.abortIfRefused(ctx, err)
	}
	for _, sp := range slices.Concat(spans, protocol.GuardSpans(guards)) {
		t.limitReadSet()
		t.reads.spans = append(t.reads.spans, sp)
	}
	return nil
}

// commitFill tries once to commit a transaction with Fill, by one request to its shard, at a timestamp of at least at.
// It returns the commit timestamp, or a Refusal if the shard has been split.
func (t *Tx) commitFill(ctx context.Context, at hlc.Timestamp) (hlc.Timestamp, error) {
	if err := t.confirmEarlyReads(ctx); err != nil {
		return 0, err
	}
	f := t.buffer.fill
	if len(t.c.n.Parts(f.span)) > 1 { // the shard was split; Run calls Fill again
		return 0, &Refusal{Reason: Conflict, Key: f.span.Start}
	}
	q := protocol.FillRequest{Txn: t.id, At: at, Read: t.at, Block: f.block}
	var err error
	if q.Spans, q.FixedTimestamp, err = t.refreshRemoteReads(ctx, f.span.Start, server.MaxGaps, at); err != nil {
		return 0, err
	}
	if guards := t.guardsToValidate(at); len(guards)+len(t.reads.vouched.list) > 0 { // a protocol.FillRequest carries none
		if err := t.refreshGuards(ctx, guards, at); err != nil {
			return 0, err
		}
		q.FixedTimestamp = true
	}
	return t.commitInShard(ctx, protocol.ServiceFill, f.span, q.Spans, q.Encode())
}
