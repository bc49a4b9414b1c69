package admission

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxGrowing is the number of waiters from which statements wait before they begin. Each one that has begun holds a batch of rows.
const maxGrowing = 16

// A Queue divides a budget of memory among statements. It is safe for concurrent use.
type Queue struct {
	limit  int64
	others func() int64
	graph  WaitGraph

	isCrowded atomic.Bool

	mu         sync.Mutex
	reserved   int64              // guarded by mu
	kept       int64              // guarded by mu
	running    []*Grant           // guarded by mu; those with a reservation
	waiters    []*Grant           // guarded by mu; by descending rank, then by arrival
	overdraft  *Grant             // guarded by mu; see breakMemoryCycle; may be nil
	stopWatch  context.CancelFunc // guarded by mu; nil without waiters
	wasDormant bool               // guarded by mu; when the watch began
	stats      Stats              // guarded by mu
}

// Stats counts what a Queue or a Gate has done.
type Stats struct {
	Waiting         int // now
	Queued, Refused uint64
}

// NewQueue returns a queue for a budget of limit bytes. others returns how much of it is in use under limits of its own.
func NewQueue(limit int64, others func() int64, graph WaitGraph) *Queue {
	return &Queue{limit: limit, others: others, graph: graph}
}

// IsCrowded reports whether a statement that could grow should ask before it begins.
func (q *Queue) IsCrowded() bool { return q.isCrowded.Load() }

// Stats returns the counts so far.
func (q *Queue) Stats() Stats {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.stats
	s.Waiting = len(q.waiters)
	return s
}

// Bytes returns the memory that is reserved and kept now.
func (q *Queue) Bytes() (reserved, kept int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.reserved, q.kept
}

// A Kind tells how long the memory of a statement lasts.
type Kind byte

// The kinds of statements.
const (
	Query         Kind = iota // leaves unread rows at most
	Change                    // locks or writes rows, and commits
	ChangeInBlock             // leaves locks or reads to an open transaction
)

// A Request describes the next step of a statement.
type Request struct {
	// Bytes is the most that the statement uses until its next request. With 0 it only asks whether its session may keep more.
	Bytes int64
	// UsedBytes is what it uses now, and so would keep during a wait.
	UsedBytes int64
	Kind      Kind
	// HoldsLocks says that other sessions may be waiting for this one.
	HoldsLocks bool
}

// A Grant is the memory of one session. The zero Grant is empty. It is for one goroutine, and must be closed.
type Grant struct {
	// Session and Database identify the session in the WaitGraph. They must not change before Close.
	Session  uint64
	Database string

	// The rest is guarded by the mutex of the queue.
	request      Request // the latest
	reserved     int64
	sessionBytes int64         // see Keep
	kept         int64         // its part of Queue.kept
	hasRun       bool          // the statement has had a reservation
	overdraws    bool          // until Close
	awaitsClient bool          // until the next request
	silentProbes int           // since the last request
	isSurveyed   bool          // during this wait
	answer       chan struct{} // nil unless it waits
	failure      error         // of the last wait
}

// rank orders the waiters. A statement that has begun, and a session with locks, free memory by finishing.
func (g *Grant) rank() int {
	switch {
	case g.hasRun || g.overdraws:
		return 2
	case g.request.HoldsLocks:
		return 1
	}
	return 0
}

// These are the sixteenths of the budget that other sessions may keep before a statement is shut out. New work stops first, so that work
// that has begun can finish.
const (
	keptForNewBlock  = 9
	keptForChange    = 12
	keptForQuery     = 14
	keptForOverdraft = 16
)

// modestShare divides the budget. A transaction that keeps less is the last one whose small statements are shut out.
const modestShare = 512

func (q *Queue) sixteenths(n int64) int64 { return q.limit * n / 16 }

// maxKept returns how much other sessions may keep before g is shut out. Its own memory does not count: of several that grow together, the
// largest goes on.
func (q *Queue) maxKept(g *Grant) int64 {
	switch r := &g.request; {
	case g.overdraws || (r.Bytes == 0 && g.sessionBytes < q.limit/modestShare):
		return q.sixteenths(keptForOverdraft)
	case r.Kind == Query:
		return q.sixteenths(keptForQuery)
	case r.Kind == Change || g.rank() > 0:
		return q.sixteenths(keptForChange)
	}
	return q.sixteenths(keptForNewBlock)
}

func (q *Queue) isShutOut(g *Grant) bool { return q.wouldShutOut(g, q.kept-g.kept) }

// wouldShutOut reports whether g is shut out while other sessions keep some bytes.
func (q *Queue) wouldShutOut(g *Grant, others int64) bool {
	maxKept, own := q.maxKept(g), min(g.sessionBytes, g.kept)
	if maxKept < q.limit && own <= others { // two or three large transactions fill the budget, and none sees maxKept in the others
		maxKept = min(maxKept, q.limit-own)
	}
	return others > maxKept
}

// fits reports whether the budget has room for the request of g. One statement always runs, because the other users of the budget may be
// idle for ever.
func (q *Queue) fits(g *Grant) bool {
	running := q.reserved - g.reserved
	return running == 0 || running+g.request.Bytes <= q.limit-(q.kept-g.kept+g.sessionBytes)-q.others()
}

// TryAcquire is Acquire if that need not wait. Otherwise it returns false, and g keeps its reservation.
func (q *Queue) TryAcquire(g *Grant, r Request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tryAcquire(g, r)
}

func (q *Queue) tryAcquire(g *Grant, r Request) bool {
	g.request, g.silentProbes, g.awaitsClient = r, 0, false
	precedes := func(w *Grant) bool { return w.rank() >= g.rank() && !q.isShutOut(w) }
	switch {
	case r.Bytes == 0:
		return !q.isShutOut(g)
	case r.Bytes <= g.reserved:
		return true
	case q.isShutOut(g) || !q.fits(g):
		return false
	case g.reserved == 0 && slices.ContainsFunc(q.waiters, precedes): // a running statement does not yield, or all would stop half done
		return false
	}
	q.reserve(g, r.Bytes)
	return true
}

// Acquire waits until g has at least the bytes of a request, and pauses g meanwhile. It fails with the cause of ctx, or with SQLSTATE 53200
// after timeout or to end a deadlock. A timeout of 0 means no limit.
func (q *Queue) Acquire(ctx context.Context, g *Grant, r Request, timeout time.Duration) error {
	answer := q.enqueue(g, r)
	if answer == nil {
		return nil
	}
	err := await(ctx, answer, timeout, func() error { return nil })
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case g.answer == nil:
		return g.failure
	case err != nil:
		q.endWait(g, err)
	default:
		q.refuse(g, fmt.Sprintf("The statement has waited %v for", timeout), "admission_timeout or the node's --memory")
	}
	q.wake()
	return g.failure
}

// await waits for a channel. It returns the cause of ctx, or after a timeout other than 0 the error of refuse.
func await(ctx context.Context, done <-chan struct{}, timeout time.Duration, refuse func() error) error {
	defer account.Begin(ctx).End(account.Admission)
	var expired <-chan time.Time
	if timeout > 0 {
		t := time.NewTimer(timeout)
		defer t.Stop()
		expired = t.C
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-expired:
		return refuse()
	}
}

// enqueue grants a request at once and returns nil, or returns a channel that its answer closes.
func (q *Queue) enqueue(g *Grant, r Request) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tryAcquire(g, r) {
		return nil
	}
	q.reserve(g, 0)
	place := len(q.waiters)
	for place > 0 && q.waiters[place-1].rank() < g.rank() {
		place--
	}
	answer := make(chan struct{})
	g.answer, g.isSurveyed = answer, false
	q.waiters = slices.Insert(q.waiters, place, g)
	q.stats.Queued++
	q.wake()
	return answer
}

// refuse fails a waiter. The caller holds mu.
func (q *Queue) refuse(g *Grant, reason, limits string) {
	users, advice := "other large statements use", "Try again later, run fewer large statements at a time"
	if q.isShutOut(g) {
		users, advice = "open transactions, waiting statements and unread results use", "End idle transactions and slow readers"
	}
	q.stats.Refused++
	q.endWait(g, sqlstate.New(sqlstate.OutOfMemory, "out of memory").With(reason+" memory that "+users+".", advice+", or raise "+limits+"."))
}

// endWait answers a waiter. The caller holds mu.
func (q *Queue) endWait(g *Grant, err error) {
	q.waiters = without(q.waiters, g)
	close(g.answer)
	g.answer, g.failure = nil, err
}

func without(list []*Grant, g *Grant) []*Grant {
	i := slices.Index(list, g)
	return slices.Delete(list, i, i+1)
}

// reserve sets the reservation of g. Without one, what its statement uses counts as kept. The caller holds mu.
func (q *Queue) reserve(g *Grant, bytes int64) {
	switch {
	case bytes > 0 && g.reserved == 0:
		q.running = append(q.running, g)
		g.hasRun = true
	case bytes == 0 && g.reserved > 0:
		q.running = without(q.running, g)
	}
	kept := g.sessionBytes
	if bytes == 0 && g.hasRun { // the first batches of a crowd must not shut it out; maxGrowing bounds them
		kept += g.request.UsedBytes
	}
	kept = min(kept, q.sixteenths(keptForChange)) // one huge transaction, which has limits of its own, must not stop the node
	q.reserved += bytes - g.reserved
	q.kept += kept - g.kept
	g.reserved, g.kept = bytes, kept
}

// Shrink returns the part of a reservation above bytes, and sets Request.UsedBytes. With no bytes it pauses the statement.
func (q *Queue) Shrink(g *Grant, bytes, usedBytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g.request.UsedBytes = usedBytes
	q.reserve(g, min(bytes, g.reserved))
	q.wake()
}

// AwaitClient says that the statement needs input before its next request. It is paused unless that comes soon. To pause it at once would
// interleave all fast clients, each with full buffers.
func (q *Queue) AwaitClient(g *Grant) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g.awaitsClient, g.silentProbes = true, 0
}

// Keep sets the memory that the session of g keeps beyond its statement. It cannot be refused, as it exists already.
func (q *Queue) Keep(g *Grant, bytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g.sessionBytes = bytes
	q.reserve(g, g.reserved)
	q.wake()
}

// EndStatement returns all memory of a statement.
func (q *Queue) EndStatement(g *Grant) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g.request, g.hasRun = Request{}, false
	q.reserve(g, 0)
	q.wake()
}

// Close returns all memory of g, and makes it the zero Grant.
func (q *Queue) Close(g *Grant) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g.request, g.sessionBytes = Request{}, 0
	q.reserve(g, 0)
	*g = Grant{}
	if q.overdraft == g {
		q.overdraft = nil
	}
	q.wake()
}

// wake grants the first requests that fit, passing those that are shut out. It watches for deadlocks while any remain. The caller holds mu.
func (q *Queue) wake() {
	isFull := false
	for i := 0; i < len(q.waiters); {
		switch g := q.waiters[i]; {
		case q.isShutOut(g):
			i++
		case g.request.Bytes == 0 || (!isFull && q.fits(g)):
			q.reserve(g, g.request.Bytes)
			q.endWait(g, nil)
		default:
			isFull = true
			i++
		}
	}
	q.isCrowded.Store(len(q.waiters) >= maxGrowing || q.kept > q.sixteenths(keptForChange))
	q.updateWatch()
}
