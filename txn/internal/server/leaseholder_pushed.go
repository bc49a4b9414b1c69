package server

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// A commit that has validated reads in other shards has a fixed timestamp, which is old when it arrives. If one of its keys was read since,
// the leaseholder refuses it as Pushed, and the client validates again at a later one. Frequent reads would push every try. So the
// leaseholder keeps the request's latches until the next one. No read of its keys can end meanwhile, as during the replication of any
// write, so that try need not look for reads at all.

// A pushedRequest is what a leaseholder keeps for the next try of a commit or a fill.
type pushedRequest struct {
	guard  latch.Guard
	locked []string      // see requestLocks.keys
	inGaps bool          // the latches are on gaps, in which no key has a version
	writes meta.Span     // covers its keys
	bytes  int           // of its writes
	reads  []meta.Span   // that the latches cover, besides the writes
	lowest hlc.Timestamp // above all reads of the keys
	expiry *time.Timer
}

// resendTimePerByte lets a client send its request again at 4 MB/s.
const resendTimePerByte = 250 * time.Nanosecond

// pushedRequests has those of a leaseholder, by transaction. Its zero value is empty.
type pushedRequests struct {
	count atomic.Int32 // spares other requests the mutex
	mu    sync.Mutex
	byTxn map[id.Key]*pushedRequest // guarded by mu
}

// pushedTo returns the timestamp that a refusal as Pushed names, and 0 for any other result.
func pushedTo(err error) hlc.Timestamp {
	if refusal, ok := errors.AsType[*protocol.Refusal](err); ok && refusal.Reason == protocol.Pushed {
		return refusal.TS
	}
	return 0
}

// keepLatches moves the latches of a pushed request to kept, which waits for the transaction's next try.
func (h *requestLocks) keepLatches(kept *pushedRequest) {
	sometimes("a pushed request keeps its latches")
	s, txn := h.s, h.txn
	kept.guard, kept.locked = h.guard, slices.Clone(h.keys)
	h.guard = latch.Guard{}
	r := &s.pushed
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byTxn[txn] != nil { // two copies of a request can hold compatible latches
		kept.guard.Release()
		return
	}
	if r.byTxn == nil {
		r.byTxn = map[id.Key]*pushedRequest{}
	}
	r.byTxn[txn] = kept
	r.count.Add(1)
	// The refusal, the client's validation and its next request take about three round trips. It may also have failed, or wait for
	// another pushed request that waits for this one.
	kept.expiry = time.AfterFunc(2*s.p.monitor.Timeout(txn.Node)+time.Duration(kept.bytes)*resendTimePerByte, func() { r.release(txn) })
}

// take removes the pushed request of a transaction, and returns it with its latches. It returns nil if there is none.
func (r *pushedRequests) take(txn id.Key) *pushedRequest {
	if r.count.Load() == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.byTxn[txn]
	if p != nil {
		p.expiry.Stop()
		delete(r.byTxn, txn)
		r.count.Add(-1)
	}
	return p
}

// release releases the latches of a transaction's pushed request, if it has one.
func (r *pushedRequests) release(txn id.Key) {
	if p := r.take(txn); p != nil {
		p.guard.Release()
	}
}

// releaseIfInWay releases the latches of a transaction's pushed request if they may block its own validation of reads. A commit validates
// reads of its shard apart if they are too many.
func (r *pushedRequests) releaseIfInWay(c *protocol.RefreshRequest) {
	if r.count.Load() == 0 {
		return
	}
	r.mu.Lock()
	p := r.byTxn[c.Txn]
	r.mu.Unlock()
	if p != nil && slices.ContainsFunc(latchedReads(c.Spans, c.Guards), func(sp meta.Span) bool {
		return sp.Start < p.writes.End && (sp.End == "" || p.writes.Start < sp.End)
	}) {
		r.release(c.Txn)
	}
}

// resume returns the pushed request of a transaction for its next try, if the latches cover the reads of that. The writes are the same.
func (r *pushedRequests) resume(txn id.Key, spans []meta.Span, guards []protocol.GuardedSpans) *pushedRequest {
	p := r.take(txn)
	if p != nil && !slices.Equal(p.reads, latchedReads(spans, guards)) { // for example, a voucher has expired
		p.guard.Release()
		return nil
	}
	return p
}

// latchedReads returns a copy of the spans that a request validates.
func latchedReads(spans []meta.Span, guards []protocol.GuardedSpans) []meta.Span {
	return slices.Concat(spans, protocol.GuardSpans(guards))
}
