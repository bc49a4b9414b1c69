package txn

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
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A writeRequest writes or prepares a transaction's writes in one shard.
type writeRequest struct {
	txn  id.Txn
	mode writeMode
	// at is the requested commit timestamp, and read the transaction's read timestamp.
	// fixedTimestamp is set if a later commit timestamp would require another validation of reads
	// in other shards.
	at, read       hlc.Timestamp
	fixedTimestamp bool
	// bounded permits a commit timestamp of at most maxVouchedPush above at. It is for modeCommit.
	bounded bool
	// firstCommitterWins rejects the request if another transaction has written the keys since
	// read.
	firstCommitterWins bool
	// first says that no earlier request can have committed the transaction. It is not sent.
	first bool
	// confined is as in lockRequest.
	confined bool
	// since, unless it is empty, rejects the request if another transaction has written a key after
	// the timestamp with the same index as the write. guards are further keys and spans.
	since  []hlc.Timestamp
	guards []guardedSpans
	// grants, unless it is empty, has the hold on which each write depends, 0 for none.
	grants []lock.Grant
	// spans of the read set in this shard, which must not have changed at the commit timestamp
	spans        []meta.Span
	writes       []mvcc.Write // sorted by key, without duplicates
	dependencies []dependency // with modeCommit
	promised     []string     // with modeStage
	receipt      *receipt     // to store with the writes; may be nil
}

// A writeMode selects how the writes are stored.
type writeMode byte

const (
	modeCommit  writeMode = iota // versions; the transaction is committed
	modePrepare                  // intents
	modeStage                    // intents and the staging record
)

// A requestLocks has the locks and latches of a request during its evaluation.
type requestLocks struct {
	s        *leaseholder
	guard    latch.Guard
	txn      id.Key
	keys     []string // keys whose locks end with the request
	detached bool     // another goroutine releases it
	written  bool     // the request has succeeded, so the locks that the transaction had before end too

	request  *writeRequest // nil once its dependencies must stay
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
	if h.s.checkActive() != nil {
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
func (s *leaseholder) acquire(ctx context.Context, w *writeRequest, keys []string) (*requestLocks, error) {
	h := &requestLocks{s: s, txn: w.txn.Key, request: w}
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
	writes := h.request.writes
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
		if err := h.s.acquireLocks(ctx, h.txn, counters, lock.Add, h.request.confined); err != nil {
			return err
		}
		h.keys = counters
	}
	if len(keys) == 0 {
		return nil
	}
	if err := h.s.acquireLocks(ctx, h.txn, keys, lock.Exclusive, h.request.confined); err != nil {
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
	return h.s.acquireLocks(ctx, h.txn, deleted, h.s.lockMode(mvcc.Delete), h.request.confined)
}

// wantLatches appends the latches of a write.
func (s *leaseholder) wantLatches(want []latch.Want, w *writeRequest, keys []string) []latch.Want {
	want = slices.Grow(want, len(w.writes)+len(w.spans)+1)
	for i := range w.writes {
		want = append(want, latch.Point(keys[i], latchMode(w.writes[i].Kind)))
	}
	for _, a := range w.dependencies {
		want[a.write].Mode = latch.Chain
	}
	want = wantTicketLatch(w.receipt, wantGuards(wantReads(want, w.spans), w.guards))
	if s.span.Contains(w.txn.Anchor) && !slices.Contains(keys, w.txn.Anchor) {
		mode := latch.Write // the anchor was in another shard when the parts were made
		if w.mode == modePrepare {
			mode = latch.Read // only reads the record
		}
		want = append(want, latch.Point(w.txn.Anchor, mode))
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
		p, err := s.findOpenProvisional(keys, w.txn.Key)
		if err != nil || p == nil {
			return err
		}
		h.guard.Release()
		h.guard = latch.Guard{}
		if err := s.awaitTxnLock(ctx, w.txn.Key, p); err != nil {
			return err
		}
	}
}

// wantReads appends read latches for spans. Many of them take few latches: each other request is compared with each latch on a span.
func wantReads(want []latch.Want, spans []meta.Span) []latch.Want {
	if len(spans) >= manyReads || len(spans) > 0 && rarely("latch few reads as a set") {
		var keys []string
		if keys, spans = coverReads(spans); len(keys) > 0 {
			slices.Sort(keys)
			want = append(want, latch.Keys(keys, latch.Read))
		}
	}
	for _, sp := range spans {
		if isPoint(sp) {
			want = append(want, latch.Point(sp.Start, latch.Read))
		} else {
			want = append(want, latch.Span(sp.Start, sp.End, latch.Read))
		}
	}
	return want
}

// coverReads returns the single keys among spans, and at most manyReads spans that cover the others.
func coverReads(spans []meta.Span) (keys []string, ranges []meta.Span) {
	for _, sp := range spans {
		if isPoint(sp) {
			keys = appendFew(keys, sp.Start)
		} else {
			ranges = appendFew(ranges, sp)
		}
	}
	if len(ranges) > manyReads {
		ranges = mergeSpans(ranges, manyReads)
	}
	return keys, ranges
}

// wantGuards appends read latches for the spans of guards. A lock needs none.
func wantGuards(want []latch.Want, guards []guardedSpans) []latch.Want {
	for _, g := range guards {
		if g.grant == 0 {
			want = wantReads(want, g.spans)
		}
	}
	return want
}

// checkConflicts returns a Refusal if another transaction has a conflicting intent at a key that w writes. It also pushes that
// transaction.
func (s *leaseholder) checkConflicts(w *writeRequest) error {
	for i := range w.writes {
		if err := s.checkConflict(w.txn.Key, w.writes[i].Key, w.writes[i].Kind == mvcc.Add); err != nil {
			return err
		}
	}
	return nil
}

// checkConflict pushes another transaction that has a conflicting intent at key, and returns a Refusal. Additions
// (add) do not conflict with each other. Such an intent exists if txn was wounded after it acquired the lock and
// before it got the latch: the next lock holder may have written since.
func (s *leaseholder) checkConflict(txn id.Key, key string, add bool) error {
	for _, in := range s.store.Intents(key) {
		if in.Txn.Key != txn && !(add && in.Write.Kind == mvcc.Add) {
			s.pushTxn(in.Txn, txn)
			return &Refusal{Reason: Wounded, Key: key, By: in.Txn.Key}
		}
	}
	return nil
}

// maxWriteTries bounds how often a write is evaluated again because its timestamp was too low when the
// command was applied.
const maxWriteTries = 16

// commit commits a transaction that writes in one shard only, by one command, and returns the commit timestamp. A repeated
// request gets the earlier timestamp. If a fixed timestamp is too low, it refuses with pushed and keeps the locks.
func (s *leaseholder) commit(ctx context.Context, w *writeRequest) (ts hlc.Timestamp, err error) {
	h, err := s.acquireGaps(ctx, w)
	keys := []string(nil) // nil in gaps, where no key has a version
	if err == nil && h == nil {
		keys = w.keys()
		h, err = s.acquireUnlocked(ctx, w, keys)
		shortcut.UnlockedCommit.Count(h != nil)
	}
	if err == nil && h == nil {
		h, err = s.acquire(ctx, w, keys)
	}
	if err != nil {
		return 0, err
	}
	defer func() { h.releaseAfterCommit(err) }()
	latest := w.latestTimestamp()
	for range maxWriteTries {
		pending := s.pendingDependencies(w) // before evaluate: a version that is no longer pending is in the store then
		l, err := s.evaluate(w.txn, keys, w, pending)
		if err != nil {
			return 0, err
		}
		if keys == nil {
			l.latest = make([]mvcc.Version, len(w.writes))
			l.Keys = make([]commit.Key, len(w.writes))
		}
		if ts, err := l.previousResult(w); ts != 0 || err != nil {
			return ts, err
		}
		if err := cmp.Or(l.checkDependencies(w), s.checkReceipt(w.receipt)); err != nil {
			return 0, err
		}
		at := s.lowestTimestamp(w, &l)
		if at > latest {
			return 0, &Refusal{Reason: pushed, TS: at}
		}
		if err := s.validate(w, at); err != nil {
			return 0, err
		}
		var releasable []string
		if len(h.keys) > 0 {
			releasable = s.keysWithWaiters(w)
		}
		c := s.commitCommand(w, at, pending)
		a, err := s.proposeWithRiders(ctx, consensus.Command{Data: c, Placed: func() { h.releaseEarly(w, at, releasable) }}, h)
		if err != nil {
			return 0, err
		}
		if a.Verdict == mvcc.TooLow {
			if err := h.raiseTimestamp(w, a); err != nil {
				return 0, err
			}
			continue
		}
		if err := s.writeRefusal(a, w); err != nil {
			return 0, err
		}
		return max(at, a.TS), nil
	}
	return 0, &Refusal{Reason: Conflict, Key: w.writes[0].Key, TS: w.at}
}

// latestTimestamp returns the highest timestamp at which the request may commit.
func (w *writeRequest) latestTimestamp() hlc.Timestamp {
	switch {
	case w.fixedTimestamp:
		return w.at
	case w.bounded:
		return w.at.Add(maxVouchedPush)
	}
	return hlc.Max
}

// releaseAfterCommit is release for a commit with the result err. A pushed commit keeps its locks: the client commits
// again at once, and others must not write in between. It then still needs the pending versions that it depends on.
func (h *requestLocks) releaseAfterCommit(err error) {
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Reason == pushed {
		h.keys, h.request = nil, nil
	} else if errors.Is(err, consensus.ErrRejected) {
		h.request = nil // the client repeats the request, maybe before the commands that it depends on are applied
	}
	h.written = err == nil
	h.release()
}

// raiseTimestamp prepares another try of a commit that was applied as TooLow. It returns a Refusal if the leaseholder
// cannot retry.
func (h *requestLocks) raiseTimestamp(w *writeRequest, a mvcc.Answer) error {
	if len(h.released) > 0 {
		return &Refusal{Reason: Conflict, Key: h.released[0].key, TS: a.TS} // the locks were released already
	}
	w.at = max(w.at, h.s.retryTimestamp(a))
	if w.fixedTimestamp {
		return &Refusal{Reason: pushed, TS: w.at}
	}
	return nil
}

// commitCommand encodes the command of a one-phase commit at a timestamp. pending has the uncommitted version that
// each write builds on, or nil.
func (s *leaseholder) commitCommand(w *writeRequest, at hlc.Timestamp, pending []*mvcc.Version) []byte {
	hd := s.writeHeader()
	hd.Writer, hd.TS, hd.Float = w.txn.Key, at, !w.fixedTimestamp && !w.bounded && !w.hasReadsToValidate()
	if w.hasReadsToValidate() {
		hd.Reads = s.readToRecord(at)
	}
	c := mvcc.AppendHeader(make([]byte, 0, 64+sizeOfAll(w.writes)+w.receipt.size()), &hd)
	for i := range w.writes {
		c = mvcc.AppendWrite(c, &w.writes[i])
	}
	for i, v := range pending {
		if v != nil {
			c = mvcc.AppendDependency(c, w.writes[i].Key, v.TS, v.Writer)
		}
	}
	return appendReceiptRecord(w.receipt, c)
}

// retryTimestamp returns the timestamp at which a write is evaluated again after it was too low. It
// must be well above the closed timestamp, which other commands in progress raise.
func (s *leaseholder) retryTimestamp(a mvcc.Answer) hlc.Timestamp {
	return max(a.TS.Next(), s.p.clockMonitor.wall())
}

// writeRefusal converts the verdict on a write to an error for the client.
func (s *leaseholder) writeRefusal(a mvcc.Answer, w *writeRequest) error {
	if a.Verdict == mvcc.OutOfRange {
		return s.outOfRange(w)
	}
	return verdictError(a, w.writes)
}

// outOfRange returns OutOfRange for a counter that an addition would move out of its bounds,
// whatever the outcome of uncommitted additions. If there is none, uncommitted additions are the
// reason, and it returns a Conflict with one of them. It pushes the transactions of such additions.
func (s *leaseholder) outOfRange(w *writeRequest) error {
	var conflicting *mvcc.Intent
	var uncontested []mvcc.Write
	var keys []string
	for i := range w.writes {
		wr := &w.writes[i]
		if wr.Kind != mvcc.Add {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(s.store.Intents(wr.Key)), func(in *mvcc.Intent) bool { return in.Txn.Key == w.txn.Key })
		if len(others) == 0 {
			uncontested, keys = append(uncontested, *wr), append(keys, wr.Key)
			continue
		}
		conflicting = others[0]
		for _, in := range others {
			s.pushTxn(in.Txn, w.txn.Key)
		}
	}
	l, err := s.evaluate(w.txn, keys, nil, nil) // after the intents, so that none is missed
	if err != nil {
		return err
	}
	for i := range uncontested {
		if l.Keys[i].Intent != 0 {
			continue // the transaction's own addition is already an intent
		}
		if n, ok := mvcc.Counter(&l.latest[i]); !ok || !inRange(n, &uncontested[i]) {
			return &Refusal{Reason: OutOfRange, Key: uncontested[i].Key}
		}
	}
	if conflicting == nil {
		return &Refusal{Reason: Conflict, Key: w.writes[0].Key} // the conflicting additions have ended since
	}
	return &Refusal{Reason: Conflict, Key: conflicting.Write.Key, By: conflicting.Txn.Key, TS: conflicting.TS}
}

// inRange reports whether an addition keeps a counter within the bound in its direction.
func inRange(n int64, w *mvcc.Write) bool {
	sum := n + w.Delta
	if w.Delta < 0 {
		return sum < n && sum >= w.Min
	}
	return sum >= n && sum <= w.Max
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
		return &Refusal{Reason: Fenced}
	case mvcc.Expired:
		return &Refusal{Reason: Expired}
	case mvcc.NoCounter:
		return &Refusal{Reason: NoCounter, Key: key}
	case mvcc.Missing:
		return &Refusal{Reason: Conflict, Key: key}
	}
	return fmt.Errorf("txn: the command was rejected: %v", a.Verdict)
}

// previousResult returns the commit timestamp if the writes were applied by an earlier request,
// otherwise 0. It returns a Refusal if they must not be applied.
func (l *evaluation) previousResult(w *writeRequest) (hlc.Timestamp, error) {
	if l.Record.Status == commit.Aborted {
		return 0, &Refusal{Reason: Recovered}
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

// readsVersion reports whether a write depends on the present version of its key.
func (w *writeRequest) readsVersion(i int) bool {
	return w.writes[i].Kind == mvcc.Add || slices.ContainsFunc(w.dependencies, func(a dependency) bool { return a.write == i })
}

func (w *writeRequest) keys() []string { return keysOf(w.writes) }

// serveWrite commits a transaction of this shard alone, or prepares the shard's part of a larger one.
func (p *participant) serveWrite(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	w, err := parseWrite(q.Body)
	if err != nil {
		return nil, err
	}
	if err := p.clockMonitor.observe(w.at); err != nil {
		return nil, err
	}
	if w.mode != modeCommit {
		return s.servePrepare(ctx, &w)
	}
	ts, err := s.commit(ctx, &w)
	// After the end of the lease, the next leaseholder may have taken the locks over.
	unlocked := p.node.Load().Format() >= meta.FormatPiggyback && s.checkActive() == nil
	return encodeRefusal(committedReply{ts: ts, unlocked: unlocked}.encode(), err)
}
