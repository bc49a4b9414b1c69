package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A bulk load writes rows into an empty span. The client packs them once, in order of keys. The
// leaseholder checks with one seek for each gap between existing keys that the keys are free, and
// proposes the packed rows unchanged. Only the storage engine of the replicas handles single rows.

// serviceFill commits a transaction that writes packed rows.
const serviceFill = "txn.fill"

var errFills = errors.New("a transaction with Fill writes nothing else")

// A packedRows has the rows of Fill.
type packedRows struct {
	span  meta.Span // from the first key to after the last one
	block []byte    // packed
}

// Fill makes the transaction write rows to unused keys. The keys must ascend. Fill takes the
// leading rows that belong to one shard, up to 4 MiB, and returns their number; the caller writes
// the others in further transactions. It returns 0 if that would be fewer than 16 rows, if their shard is
// unknown, or if the cluster's format is that of an earlier release.
//
// The transaction must write nothing else, and does not see the rows. If a key has a row, a
// tombstone or a lock, or if there is an intent between the first and the last key, Commit writes
// nothing and returns an AbortedError with the Reason Occupied. Put can write there.
func (t *Tx) Fill(rows []Row) (int, error) {
	if err := t.checkOpen("fill"); err != nil {
		return 0, err
	}
	switch v, _ := t.c.n.View(); {
	case t.readOnly:
		return 0, fmt.Errorf("txn: fill in %v: %w", t.id.Key, ErrReadOnly)
	case len(t.buffer.list) > 0 || t.buffer.fill != nil:
		return 0, fmt.Errorf("txn: fill in %v: %w", t.id.Key, errFills)
	case len(rows) < shortcut.GapLatches.Limit(gapKeys) || v.Format < meta.FormatFill || !shortcut.GapLatches.On():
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
	if n < shortcut.GapLatches.Limit(gapKeys) {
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
	for _, sp := range slices.Concat(spans, guardSpans(guards)) {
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
	q := fillRequest{txn: t.id, at: at, read: t.at, block: f.block}
	var err error
	if q.spans, q.fixedTimestamp, err = t.refreshRemoteReads(ctx, f.span.Start, maxGaps, at); err != nil {
		return 0, err
	}
	if guards := t.guardsToValidate(at); len(guards)+len(t.reads.vouched.list) > 0 { // a fillRequest carries none
		if err := t.refreshGuards(ctx, guards, at); err != nil {
			return 0, err
		}
		q.fixedTimestamp = true
	}
	return t.commitInShard(ctx, serviceFill, f.span, q.spans, q.encode())
}

// A fillRequest commits a transaction with Fill. See writeRequest.
type fillRequest struct {
	txn            id.Txn
	at, read       hlc.Timestamp
	fixedTimestamp bool
	spans          []meta.Span
	block          []byte
}

func (f *fillRequest) encode() []byte {
	b := appendTS(appendTS(f.txn.Append(make([]byte, 0, 128+len(f.block))), f.at), f.read)
	return append(appendSpans(codec.AppendBool(b, f.fixedTimestamp), f.spans), f.block...)
}

// parseFill decodes a fillRequest. Its block aliases the rest of b.
func parseFill(b []byte) (f fillRequest, err error) {
	r := newReader(b)
	f = fillRequest{txn: r.txn(), at: r.ts(), read: r.ts(), fixedTimestamp: r.Bool(), spans: r.spans()}
	f.block, r.Rest = r.Rest, nil
	return f, r.finish(serviceFill)
}

// serveFill commits a transaction with Fill, and replies with its commit timestamp or a Refusal. It refuses with DiskFull
// if the disk is nearly full.
func (p *participant) serveFill(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	f, err := parseFill(q.Body)
	if err != nil {
		return nil, err
	}
	block, err := mvcc.ParseBlock(f.block)
	if err != nil {
		return nil, err
	}
	keys := block.Keys()
	if !q.Span.Contains(keys[0]) || !q.Span.Contains(keys[len(keys)-1]) || f.txn.Anchor != keys[0] {
		return nil, errors.New("txn: rows to fill are in another shard")
	}
	if err := p.clockMonitor.observe(f.at); err != nil {
		return nil, err
	}
	if err := s.checkFreeSpace(); err != nil {
		return encodeRefusal(nil, err)
	}
	ts, err := s.fill(ctx, &f, block)
	return encodeRefusal(committedReply{ts: ts}.encode(), err)
}

// checkFreeSpace refuses a part of a bulk write while the node's disk is nearly full. A node stops when it
// cannot write, so a load that is too large would otherwise stop all nodes that have its shards at about the same time.
func (s *leaseholder) checkFreeSpace() error {
	free, enough := s.store.HasFreeSpace()
	if enough {
		return nil
	}
	return &Refusal{Reason: DiskFull, Text: fmt.Sprintf("Node %d has %d MB left.", s.p.node.Load().ID(), free>>20)}
}

// fill commits the packed rows of f with one proposal, and returns the commit timestamp. It latches the gaps that contain keys,
// validates the reads, and retries if the timestamp is too low. If a key is in use or locked, it refuses with Occupied.
func (s *leaseholder) fill(ctx context.Context, f *fillRequest, block *mvcc.Block) (hlc.Timestamp, error) {
	keys := block.Keys()
	guard, gaps, err := s.latchGaps(ctx, keys, true, latch.Write, wantReads(nil, f.spans))
	if err != nil {
		return 0, err
	}
	if gaps == nil {
		return 0, &Refusal{Reason: Occupied, Key: keys[0]}
	}
	h := &requestLocks{s: s, guard: guard, txn: f.txn.Key}
	defer h.release()
	if !s.locks.Unlocked(keys) {
		return 0, &Refusal{Reason: Occupied, Key: keys[0]}
	}
	if err := s.locks.Check(f.txn.Key); err != nil {
		return 0, refusalOf(err)
	}
	for range maxWriteTries {
		l, err := s.evaluate(f.txn, nil, nil, nil) // another transaction may have aborted this one by recovery
		if err != nil {
			return 0, err
		}
		if l.Record.Status == commit.Aborted {
			return 0, &Refusal{Reason: Recovered}
		}
		at := max(f.at, s.store.State().Closed.Next(), s.latestRead(f, keys).Next())
		if f.fixedTimestamp && at > f.at {
			return 0, &Refusal{Reason: pushed, TS: at}
		}
		if err := s.validateReads(f.txn.Key, f.spans, f.read, at); err != nil {
			return 0, err
		}
		a, err := s.proposeFill(ctx, f, block, at, h)
		if err != nil {
			return 0, err
		}
		if a.Verdict != mvcc.TooLow {
			return at, verdictError(a, nil)
		}
		f.at = max(f.at, s.retryTimestamp(a))
		if f.fixedTimestamp {
			return 0, &Refusal{Reason: pushed, TS: f.at}
		}
	}
	return 0, &Refusal{Reason: Conflict, Key: keys[0], TS: f.at}
}

// proposeFill builds this replica's SSTable of the block, and then replicates the rows of f as versions at a timestamp.
func (s *leaseholder) proposeFill(ctx context.Context, f *fillRequest, block *mvcc.Block, at hlc.Timestamp, h *requestLocks) (mvcc.Answer, error) {
	defer s.store.PrepareFill(&mvcc.Header{Writer: f.txn.Key, TS: at}, f.block, block)()
	hd := s.header()
	hd.Writer, hd.TS = f.txn.Key, at
	if len(f.spans) > 0 {
		hd.Reads = s.readToRecord(at)
	}
	c := mvcc.AppendFill(mvcc.AppendHeader(make([]byte, 0, 128+len(f.block)), &hd), f.block)
	return s.proposeFor(ctx, consensus.Command{Data: c, Format: meta.FormatFill}, h)
}

// latestRead returns an upper bound of the timestamps at which the keys were read.
func (s *leaseholder) latestRead(f *fillRequest, keys []string) hlc.Timestamp {
	top := s.reads.Top()
	if !f.fixedTimestamp || top < f.at {
		return top
	}
	top = 0 // a later timestamp costs another round, in which other keys may be read
	for _, key := range keys {
		top = max(top, s.reads.Max(key, f.txn.Key))
	}
	return top
}
