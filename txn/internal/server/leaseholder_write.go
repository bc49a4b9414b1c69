package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A requestLocks has the locks and latches of a request during its evaluation.
type requestLocks struct {
	s        *Leaseholder
	guard    latch.Guard
	txn      id.Key
	keys     []string // keys whose locks end with the request
	detached bool     // another goroutine releases it
	written  bool     // the request has succeeded, so the locks that the transaction had before end too

	request  *protocol.WriteRequest // nil once its dependencies must stay
	released []earlyRelease
	riders   []rider // of its command in progress
}

// release removes the request's pending versions, and releases its latches and the locks of keys without an intent.
// Intents keep their locks until the transaction ends. After a failure so do the keys that it had locked before: the request
// may be repeated, also at the next leaseholder. It does nothing if h is detached.
func (h *requestLocks) release() {
	if h.detached {
		return
	}
	h.removePendingVersions()
	h.s.endRides(h.riders, false)
	if h.s.CheckActive() != nil {
		h.guard.Release()
		return // its lock table is closed, and the store may hang
	}
	// Locks of intents remain.
	h.keys = slices.DeleteFunc(h.keys, func(key string) bool { return h.s.intentOf(h.txn, key) != nil })
	h.guard.Release()
	switch {
	case len(h.keys) == 0:
	case h.written:
		h.s.locks.Release(h.txn, h.keys...)
	default:
		h.s.locks.ReleaseUnmarked(h.txn, h.keys...)
	}
}

// fewLatches is how many latches of a request need no allocation.
const fewLatches = 40

// acquire waits for the locks and then the latches of a write, with deadlock detection. keys are those of its writes. The caller
// releases the result; after an error acquire has released them.
func (s *Leaseholder) acquire(ctx context.Context, w *protocol.WriteRequest, keys []string) (*requestLocks, error) {
	s.pushed.release(w.Txn.Key) // its client has changed to two phases
	h := &requestLocks{s: s, txn: w.Txn.Key, request: w}
	err := h.acquireLocks(ctx, keys)
	if err == nil {
		var few [fewLatches]latch.Want
		err = h.acquireLatches(ctx, keys, s.wantLatches(few[:0], w, keys))
	}
	if err != nil {
		h.release()
		return nil, err
	}
	return h, nil
}

// acquireLocks acquires the locks of a write, and records them in h.keys.
func (h *requestLocks) acquireLocks(ctx context.Context, keys []string) error {
	writes := h.request.Writes
	if slices.ContainsFunc(writes, func(w mvcc.Write) bool { return w.Kind == mvcc.Add }) {
		var counters []string
		keys = nil
		for i := range writes {
			if writes[i].Kind == mvcc.Add {
				counters = append(counters, writes[i].Key)
			} else {
				keys = append(keys, writes[i].Key)
			}
		}
		if err := h.s.acquireLocks(ctx, h.txn, counters, lock.Add, h.request.Confined); err != nil {
			return err
		}
		h.keys = counters
	}
	if len(keys) == 0 {
		return nil
	}
	if err := h.s.acquireLocks(ctx, h.txn, keys, lock.Exclusive, h.request.Confined); err != nil {
		return err
	}
	h.keys = append(h.keys, keys...)
	var few [8]string
	deleted := few[:0]
	for i := range writes {
		if writes[i].Kind == mvcc.Delete {
			deleted = append(deleted, writes[i].Key)
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	return h.s.acquireLocks(ctx, h.txn, deleted, h.s.lockMode(mvcc.Delete), h.request.Confined)
}

// wantLatches appends the latches of a write.
func (s *Leaseholder) wantLatches(want []latch.Want, w *protocol.WriteRequest, keys []string) []latch.Want {
	want = slices.Grow(want, len(w.Writes)+len(w.Spans)+1)
	for i := range w.Writes {
		want = append(want, latch.Point(keys[i], latchMode(w.Writes[i].Kind)))
	}
	for _, a := range w.Dependencies {
		want[a.Write].Mode = latch.Chain
	}
	want = wantTicketLatch(w.Receipt, wantGuards(wantReads(want, w.Spans), w.Guards))
	if s.span.Contains(w.Txn.Anchor) && !slices.Contains(keys, w.Txn.Anchor) {
		mode := latch.Write // the anchor was in another shard when the parts were made
		if w.Mode == protocol.ModePrepare {
			mode = latch.Read // only reads the record
		}
		want = append(want, latch.Point(w.Txn.Anchor, mode))
	}
	return want
}

// acquireLatches acquires the latches of a write. If another open transaction has a provisional version at one of its
// keys, it releases them, waits for that transaction and tries again. The caller releases h after an error.
func (h *requestLocks) acquireLatches(ctx context.Context, keys []string, want []latch.Want) (err error) {
	s, w := h.s, h.request
	for {
		if h.guard, err = s.latches.Acquire(ctx, want); err != nil {
			return err
		}
		if err := s.checkConflicts(w); err != nil || !s.store.HasOpenProvisional() {
			return err
		}
		p, err := s.findOpenProvisional(keys, w.Txn.Key)
		if err != nil || p == nil {
			return err
		}
		h.guard.Release()
		h.guard = latch.Guard{}
		if err := s.awaitTxnLock(ctx, w.Txn.Key, p); err != nil {
			return err
		}
	}
}

// wantReads appends read latches for spans. Many of them take few latches: each other request is compared with each latch on a span.
func wantReads(want []latch.Want, spans []meta.Span) []latch.Want {
	if len(spans) >= protocol.ManyReads || len(spans) > 0 && rarely("latch few reads as a set") {
		var keys []string
		if keys, spans = coverReads(spans); len(keys) > 0 {
			slices.Sort(keys)
			want = append(want, latch.Keys(keys, latch.Read))
		}
	}
	for _, sp := range spans {
		if protocol.IsPoint(sp) {
			want = append(want, latch.Point(sp.Start, latch.Read))
		} else {
			want = append(want, latch.Span(sp.Start, sp.End, latch.Read))
		}
	}
	return want
}

// coverReads returns the single keys among spans, and at most protocol.ManyReads spans that cover the others.
func coverReads(spans []meta.Span) (keys []string, ranges []meta.Span) {
	for _, sp := range spans {
		if protocol.IsPoint(sp) {
			keys = protocol.AppendFew(keys, sp.Start)
		} else {
			ranges = protocol.AppendFew(ranges, sp)
		}
	}
	if len(ranges) > protocol.ManyReads {
		ranges = protocol.MergeSpans(ranges, protocol.ManyReads)
	}
	return keys, ranges
}

// wantGuards appends read latches for the spans of guards. A lock needs none.
func wantGuards(want []latch.Want, guards []protocol.GuardedSpans) []latch.Want {
	for _, g := range guards {
		if g.Grant == 0 {
			want = wantReads(want, g.Spans)
		}
	}
	return want
}

// checkConflicts returns a Refusal if another transaction has a conflicting intent at a key that w writes. It also pushes that
// transaction.
func (s *Leaseholder) checkConflicts(w *protocol.WriteRequest) error {
	for i := range w.Writes {
		if err := s.checkConflict(w.Txn.Key, w.Writes[i].Key, w.Writes[i].Kind == mvcc.Add); err != nil {
			return err
		}
	}
	return nil
}

// checkConflict pushes another transaction that has a conflicting intent at key, and returns a Refusal. Additions
// (add) do not conflict with each other. Such an intent exists if txn was wounded after it acquired the lock and
// before it got the latch: the next lock holder may have written since.
func (s *Leaseholder) checkConflict(txn id.Key, key string, add bool) error {
	for _, in := range s.store.Intents(key) {
		if in.Txn.Key != txn && !(add && in.Write.Kind == mvcc.Add) {
			s.pushTxn(in.Txn, txn)
			return &protocol.Refusal{Reason: protocol.Wounded, Key: key, By: in.Txn.Key}
		}
	}
	return nil
}

// MaxWriteTries bounds how often a write is evaluated again because its timestamp was too low when the
// command was applied.
const MaxWriteTries = 16

// Commit commits a transaction that writes in one shard only, by one command, and returns the commit timestamp. A repeated
// request gets the earlier timestamp. If a fixed timestamp is too low, it refuses with Pushed, and keeps the locks and latches.
func (s *Leaseholder) Commit(ctx context.Context, w *protocol.WriteRequest) (ts hlc.Timestamp, err error) {
	if err := s.awaitWritable(ctx); err != nil {
		return 0, err
	}

	// 1. Latch the writes and the reads until the command is applied. Otherwise a read could pass between the choice of the
	// timestamp and the new versions, and miss a write below its own timestamp. The cheapest way that fits the request wins.
	spans := w.Spans // acquireGaps removes some
	pushed := s.pushed.resume(w.Txn.Key, spans, w.Guards)
	var h *requestLocks
	if pushed != nil {
		// The last try has kept its latches. New ones would wait for them.
		h = &requestLocks{s: s, guard: pushed.guard, txn: w.Txn.Key, keys: pushed.locked, request: w}
	} else if h, err = s.acquireGaps(ctx, w); err != nil {
		return 0, err
	}
	var keys []string // nil in gaps, where no key has a version
	inGaps := h != nil && (pushed == nil || pushed.inGaps)
	if !inGaps {
		keys = w.Keys()
	}
	if h == nil {
		h, err = s.acquireUnlocked(ctx, w, keys)
		shortcut.UnlockedCommit.Count(h != nil)
	}
	if err == nil && h == nil {
		h, err = s.acquire(ctx, w, keys)
	}
	if err != nil {
		return 0, err
	}
	defer func() {
		if lowest := pushedTo(err); lowest != 0 {
			// If the latches ended here, frequent reads would push every later try too.
			writes := meta.Span{Start: w.Writes[0].Key, End: w.Writes[len(w.Writes)-1].Key + "\x00"}
			h.keepLatches(&pushedRequest{inGaps: keys == nil, writes: writes, bytes: protocol.SizeOfAll(w.Writes), reads: latchedReads(spans, w.Guards), lowest: lowest})
		}
		h.releaseAfterCommit(err)
	}()

	highest := w.LatestTimestamp()
	for range MaxWriteTries {
		// 2. Read the state of the keys. The pending versions come first: a version that ceases to be pending in between is
		// then in the store. In the other order both lookups could miss it.
		pending := s.pendingDependencies(w)
		l, err := s.evaluate(ctx, w.Txn, keys, w, pending)
		if err != nil {
			return 0, err
		}
		if keys == nil {
			// The gaps were empty under their latches, so no key needs a lookup.
			l.latest = make([]mvcc.Version, len(w.Writes))
			l.Keys = make([]commit.Key, len(w.Writes))
			l.areKeysNew = true
		}
		if ts, err := l.previousResult(w); ts != 0 || err != nil {
			// An earlier request has committed, and a second command would write twice. Or a recovery has reported the
			// transaction as aborted. Or another transaction has written a key first, and its update would be lost.
			return ts, err
		}
		if err := cmp.Or(l.checkDependencies(w), s.checkReceipt(w.Receipt)); err != nil {
			// A write builds on a version that was aborted or overwritten. Or the node that forwarded the transaction no
			// longer expects this try to commit, and may run it again.
			return 0, err
		}

		// 3. Choose the timestamp. It is above all reads of the keys by others, which must stay repeatable, and above the
		// closed timestamp, at which followers read.
		var at hlc.Timestamp
		if pushed != nil {
			// The latches have kept out all reads and writes since pushed.lowest was chosen. Only the closed timestamp rises
			// without a latch.
			at = max(w.At, pushed.lowest, s.store.State().Closed.Next())
		} else {
			at = s.lowestTimestamp(w, &l)
		}
		if invariant.Enabled {
			l.assertAboveVersions(w, at)
		}
		if at > highest {
			// The transaction has reads that this shard cannot validate, and they are valid only up to highest. A later
			// commit could be a write skew, so the client must validate them again.
			return 0, &protocol.Refusal{Reason: protocol.Pushed, TS: at}
		}

		// 4. Validate the reads and locks in this shard. That also records the reads at the commit timestamp, so they stay
		// valid after the latches end.
		if err := s.validate(ctx, w, at); err != nil {
			return 0, err
		}

		// 5. Replicate. The command carries the lease number, so a deposed leaseholder cannot commit, and the lease needs no
		// check here. Waiters get their locks once the command has a log index: their commands follow it, and depend on it.
		var releasable []string
		if len(h.keys) > 0 {
			releasable = s.keysWithWaiters(w)
		}
		c := s.commitCommand(w, at, pending)
		a, err := s.proposeWithRiders(ctx, consensus.Command{Data: c, Placed: func() { h.releaseEarly(w, at, releasable) }}, h)
		if err != nil {
			// If the command may still be applied, proposeFor keeps the latches until then, or ends the lease.
			return 0, err
		}
		if a.Verdict == mvcc.TooLow {
			// A command that was ahead in the log has closed the timestamp, or has added to a counter at or above it. This
			// command had no effect. The reads are valid only up to at, so a later timestamp needs all steps again.
			if err := h.raiseTimestamp(w, a); err != nil {
				return 0, err
			}
			continue
		}
		if err := s.writeRefusal(ctx, a, w); err != nil {
			return 0, err
		}
		if invariant.Enabled && a.TS > at {
			// The store has raised the timestamp above the last version of a counter. Nothing may rely on the lower one.
			invariant.Always(a.TS <= highest && !w.HasReadsToValidate(), "%v commits at %v, but has validated its reads at %v", w.Txn.Key, a.TS, at)
			invariant.Always(len(h.released) == 0, "%v commits at %v, but has published its versions at %v", w.Txn.Key, a.TS, at)
		}
		return max(at, a.TS), nil
	}
	// Each command was refused, so the client may safely run the transaction again.
	return 0, &protocol.Refusal{Reason: protocol.Conflict, Key: w.Writes[0].Key, TS: w.At}
}

// releaseAfterCommit is release for a commit with the result err. A pushed commit keeps its locks: the client commits
// again at once, and others must not write in between. It then still needs the pending versions that it depends on.
func (h *requestLocks) releaseAfterCommit(err error) {
	if pushedTo(err) != 0 {
		h.keys, h.request = nil, nil
	} else if errors.Is(err, consensus.ErrRejected) {
		h.request = nil // the client repeats the request, maybe before the commands that it depends on are applied
	}
	h.written = err == nil
	h.release()
}

// raiseTimestamp prepares another try of a commit that was applied as TooLow. It returns a Refusal if the leaseholder
// cannot retry.
func (h *requestLocks) raiseTimestamp(w *protocol.WriteRequest, a mvcc.Answer) error {
	if len(h.released) > 0 {
		return &protocol.Refusal{Reason: protocol.Conflict, Key: h.released[0].key, TS: a.TS} // the locks were released already
	}
	w.At = max(w.At, h.s.retryTimestamp(a))
	if w.FixedTimestamp {
		return &protocol.Refusal{Reason: protocol.Pushed, TS: w.At}
	}
	return nil
}

// commitCommand encodes the command of a one-phase commit at a timestamp. pending has the uncommitted version that
// each write builds on, or nil.
func (s *Leaseholder) commitCommand(w *protocol.WriteRequest, at hlc.Timestamp, pending []*mvcc.Version) []byte {
	hd := s.writeHeader()
	hd.Writer, hd.TS, hd.Float = w.Txn.Key, at, !w.FixedTimestamp && !w.Bounded && !w.HasReadsToValidate()
	if w.HasReadsToValidate() {
		hd.Reads = s.readToRecord(at)
	}
	c := mvcc.AppendHeader(make([]byte, 0, 64+protocol.SizeOfAll(w.Writes)+w.Receipt.Size()), &hd)
	for i := range w.Writes {
		c = mvcc.AppendWrite(c, &w.Writes[i])
	}
	for i, v := range pending {
		if v != nil {
			c = mvcc.AppendDependency(c, w.Writes[i].Key, v.TS, v.Writer)
		}
	}
	return appendReceiptRecord(w.Receipt, c)
}

// retryTimestamp returns the timestamp at which a write is evaluated again after it was too low. It
// must be well above the closed timestamp, which other commands in progress raise.
func (s *Leaseholder) retryTimestamp(a mvcc.Answer) hlc.Timestamp {
	return max(a.TS.Next(), s.p.monitor.Wall())
}

// writeRefusal converts the verdict on a write to an error for the client.
func (s *Leaseholder) writeRefusal(ctx context.Context, a mvcc.Answer, w *protocol.WriteRequest) error {
	if a.Verdict == mvcc.OutOfRange {
		return s.outOfRange(ctx, w)
	}
	return verdictError(a, w.Writes)
}

// outOfRange returns OutOfRange for a counter that an addition would move out of its bounds,
// whatever the outcome of uncommitted additions. If there is none, uncommitted additions are the
// reason, and it returns a Conflict with one of them. It pushes the transactions of such additions.
func (s *Leaseholder) outOfRange(ctx context.Context, w *protocol.WriteRequest) error {
	var conflicting *mvcc.Intent
	var uncontested []mvcc.Write
	var keys []string
	for i := range w.Writes {
		wr := &w.Writes[i]
		if wr.Kind != mvcc.Add {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(s.store.Intents(wr.Key)), func(in *mvcc.Intent) bool { return in.Txn.Key == w.Txn.Key })
		if len(others) == 0 {
			uncontested, keys = append(uncontested, *wr), append(keys, wr.Key)
			continue
		}
		conflicting = others[0]
		for _, in := range others {
			s.pushTxn(in.Txn, w.Txn.Key)
		}
	}
	l, err := s.evaluate(ctx, w.Txn, keys, nil, nil) // after the intents, so that none is missed
	if err != nil {
		return err
	}
	for i := range uncontested {
		if l.Keys[i].Intent != 0 {
			continue // the transaction's own addition is already an intent
		}
		if n, ok := mvcc.Counter(&l.latest[i]); !ok || !protocol.InRange(n, &uncontested[i]) {
			return &protocol.Refusal{Reason: protocol.OutOfRange, Key: uncontested[i].Key}
		}
	}
	if conflicting == nil {
		return &protocol.Refusal{Reason: protocol.Conflict, Key: w.Writes[0].Key} // the conflicting additions have ended since
	}
	return &protocol.Refusal{Reason: protocol.Conflict, Key: conflicting.Write.Key, By: conflicting.Txn.Key, TS: conflicting.TS}
}

// verdictError converts a verdict to an error for the client.
func verdictError(a mvcc.Answer, writes []mvcc.Write) error {
	key := ""
	if i := slices.IndexFunc(writes, func(w mvcc.Write) bool { return w.Kind == mvcc.Add }); i >= 0 {
		key = writes[i].Key
	}
	switch a.Verdict {
	case mvcc.Done:
		return nil
	case mvcc.Fenced:
		return &protocol.Refusal{Reason: protocol.Fenced}
	case mvcc.Expired:
		return &protocol.Refusal{Reason: protocol.Expired}
	case mvcc.NoCounter:
		return &protocol.Refusal{Reason: protocol.NoCounter, Key: key}
	case mvcc.Missing:
		return &protocol.Refusal{Reason: protocol.Conflict, Key: key}
	}
	return fmt.Errorf("txn: the command was rejected: %v", a.Verdict)
}

// previousResult returns the commit timestamp if the writes were applied by an earlier request,
// otherwise 0. It returns a Refusal if they must not be applied.
func (l *evaluation) previousResult(w *protocol.WriteRequest) (hlc.Timestamp, error) {
	if l.Record.Status == commit.Aborted {
		return 0, &protocol.Refusal{Reason: protocol.Recovered}
	}
	for i := range l.Keys {
		if ts := l.Keys[i].Applied; ts != 0 {
			return ts, nil
		}
	}
	if refusal := l.snapshotConflict(w); refusal != nil {
		return 0, refusal
	}
	return 0, nil
}

// serveWrite commits a transaction of this shard alone, or prepares the shard's part of a larger one.
func (p *Participant) serveWrite(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	w, err := protocol.ParseWrite(q.Body)
	if err != nil {
		return nil, err
	}
	if err := p.monitor.Observe(w.At); err != nil {
		return nil, err
	}
	if w.Mode != protocol.ModeCommit {
		return s.servePrepare(ctx, &w)
	}
	ts, err := s.Commit(ctx, &w)
	// After the end of the lease, the next leaseholder may have taken the locks over.
	unlocked := s.CheckActive() == nil
	return protocol.EncodeRefusal(protocol.CommittedReply{TS: ts, Unlocked: unlocked}.Encode(), err)
}
