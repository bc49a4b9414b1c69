package query

import (
	"context"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/state/admission"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/txn"
)

// A session tells the admission queue what it uses and what its next step needs: before each batch that a large statement reads, before each
// chunk that it locks or writes, and whenever its transaction has grown. Package admission explains the waits.

const (
	// changeExpansion is how many times the memory of its rows a change takes until it has committed: for its encoded writes, their index or
	// the sort of a bulk load, and the requests.
	changeExpansion = 4
	// freeBytes is the memory that a statement may use without a grant, and freeBytesInCrowd that while many wait: each keeps what it has.
	freeBytes, freeBytesInCrowd = 256 << 10, 32 << 10
	// unreadResultBytes is the memory of a result whose rows are in a file: the buffers of its spool, and the rows that are being sent.
	unreadResultBytes = 128 << 10
	// keptUnit is the unit in which a session's kept memory counts. Ordinary transactions keep less, and so never use the queue.
	keptUnit = 32 << 10
)

// largestChangeBytes returns the most memory that a change takes. Further rows go to a temporary file, and further writes to the shards.
func (e *Engine) largestChangeBytes() int64 { return changeExpansion * e.runner.ChangeBytes }

// largeQueryBytes returns the most that a query takes besides the rows that its operators count: pages, batches, answers and the buffers of
// spills.
func (e *Engine) largeQueryBytes() int64 { return e.runner.ChangeBytes }

func (e *Engine) freeBytes() int {
	if e.admission.IsCrowded() {
		return freeBytesInCrowd
	}
	return freeBytes
}

// A sessionGrant is the memory of a session that runs a large statement, or keeps much.
type sessionGrant struct {
	admission.Grant
	session *Session // nil in idleGrants
	frame   grantFrame
	// keptBytes is what the queue knows that the session keeps, and approvedBytes the part of it for which the session has asked.
	keptBytes, approvedBytes int64
	isRunning                bool // until endGrant
}

// A grantFrame is the memory of one statement, which may run inside others.
type grantFrame struct {
	outerBytes, outerUsed int64 // what the enclosing statements reserve and use
	needed                int64 // for its next step
	rows, buffers         int64 // in use
}

func (f *grantFrame) used() int64 { return f.outerUsed + f.rows + f.buffers }

// reserved returns the reservation. The enclosing statements do not grow meanwhile, so the statement borrows what they do not use.
func (f *grantFrame) reserved() int64 {
	if f.needed == 0 {
		return f.outerBytes
	}
	return max(f.outerBytes, f.outerUsed+f.needed)
}

var idleGrants = sync.Pool{New: func() any { return new(sessionGrant) }}

// ownGrant returns s.grant, which it sets if that is nil.
func (s *Session) ownGrant() *sessionGrant {
	if s.grant == nil {
		s.grant = idleGrants.Get().(*sessionGrant) //nolint:forcetypeassert // the pool has no others
		s.grant.session = s
		s.grant.Session, s.grant.Database = s.locks.SessionID(), s.sharedStateDatabase()
	}
	return s.grant
}

// runningGrant is ownGrant for the running statement. The session keeps the grant at least until endGrant.
func (s *Session) runningGrant() *sessionGrant {
	s.ownGrant().isRunning = true
	return s.grant
}

// enterFrame begins a statement inside the running one, whose frame it returns for leaveFrame.
func (s *Session) enterFrame() (outer grantFrame) {
	if g := s.grant; g != nil {
		outer = g.frame
		g.frame = grantFrame{outerBytes: outer.reserved(), outerUsed: outer.used()}
	}
	return outer
}

// leaveFrame returns the memory of a nested statement.
func (s *Session) leaveFrame(outer grantFrame) {
	g := s.grant
	if g == nil {
		return
	}
	if s.block.tx != nil {
		s.keep(s.block.tx)
	}
	if g.frame.reserved() != outer.reserved() || g.frame.used() != outer.used() {
		s.engine.admission.Shrink(&g.Grant, outer.reserved(), outer.used())
	}
	g.frame = outer
}

// pause returns the reservation of a statement that is about to wait. g may be nil.
func (g *sessionGrant) pause() {
	if g != nil {
		g.session.engine.admission.Shrink(&g.Grant, 0, g.frame.used())
	}
}

// endGrant returns the memory of a client's statement.
func (s *Session) endGrant() {
	if g := s.grant; g != nil && g.isRunning {
		s.keep(s.block.tx) // first, or the next waiter would be admitted to the memory of the statement's locks
		g.frame, g.isRunning = grantFrame{}, false
		s.engine.admission.EndStatement(&g.Grant)
	}
	s.updateKept()
}

// keep reports the memory of a transaction, which may be nil, and of the unread result.
func (s *Session) keep(tx *txn.Tx) {
	var bytes int64
	if tx != nil {
		bytes = tx.MemoryBytes() / keptUnit * keptUnit
	}
	if unread := s.running.unread; unread != nil && !unread.Empty() {
		bytes += unreadResultBytes
	}
	if s.grant == nil && bytes == 0 {
		return
	}
	if g := s.ownGrant(); g.keptBytes != bytes {
		g.keptBytes, g.approvedBytes = bytes, min(g.approvedBytes, bytes)
		s.engine.admission.Keep(&g.Grant, bytes)
	}
}

// updateKept reports what the session keeps between its statements, and gives up a grant that has become empty.
func (s *Session) updateKept() {
	s.keep(s.block.tx)
	if g := s.grant; g != nil && g.keptBytes == 0 && !g.isRunning {
		s.engine.admission.Close(&g.Grant)
		g.frame = grantFrame{}
		g.session = nil
		idleGrants.Put(g)
		s.grant = nil
	}
}

// admitGrowth precedes each statement of a transaction, however small. If the transaction has grown, it waits while others keep too much.
func (s *Session) admitGrowth(ctx context.Context, tx *txn.Tx) error {
	s.keep(tx)
	g := s.grant
	if g == nil || g.keptBytes == g.approvedBytes {
		return nil
	}
	g.isRunning = true
	err := g.acquire(ctx, admission.Request{UsedBytes: g.frame.used(), Kind: admission.ChangeInBlock, HoldsLocks: true})
	if err == nil {
		g.approvedBytes = g.keptBytes
	}
	return err
}

// request returns the request for a step of the running statement that needs some bytes.
func (g *sessionGrant) request(kind admission.Kind, bytes int64) admission.Request {
	s := g.session
	f, tx := &g.frame, s.block.tx
	f.needed = bytes
	r := admission.Request{Bytes: f.reserved(), UsedBytes: f.used(), Kind: kind, HoldsLocks: s.hadLocks || s.locks.HoldsAny()}
	if tx != nil {
		s.keep(tx)
		r.HoldsLocks = r.HoldsLocks || tx.ID().Anchor != "" // it has written
		if kind == admission.Change {
			r.Kind = admission.ChangeInBlock
		}
	}
	return r
}

// acquire waits until a request is granted.
func (g *sessionGrant) acquire(ctx context.Context, r admission.Request) error {
	q := g.session.engine.admission
	if q.TryAcquire(&g.Grant, r) { // spares each batch the parsing of the timeout
		return nil
	}
	return q.Acquire(ctx, &g.Grant, r, g.session.settings.Now().AdmissionTimeout())
}

// A queryAdmitter is the rowsource.Admitter of a query, and a changeAdmitter that of a statement that locks or writes its rows. Both are
// as large as a pointer, and so become interface values without an allocation.
type (
	queryAdmitter  struct{ s *Session }
	changeAdmitter struct{ queryAdmitter }
)

func (a queryAdmitter) FreeBytes() int { return a.s.engine.freeBytes() }

func (a queryAdmitter) CountBuffers(bytes int64) { a.s.runningGrant().frame.buffers = bytes }

func (a queryAdmitter) TryAdmit() bool {
	g := a.s.runningGrant()
	r := g.request(admission.Query, max(g.frame.needed, a.s.engine.largeQueryBytes()))
	return a.s.engine.admission.TryAcquire(&a.s.grant.Grant, r)
}

func (a queryAdmitter) Admit(ctx context.Context) error {
	g := a.s.runningGrant()
	return g.acquire(ctx, g.request(admission.Query, a.s.engine.largeQueryBytes()))
}

func (a queryAdmitter) AdmitRows(ctx context.Context, bytes int64) error {
	a.s.runningGrant().frame.rows = bytes
	return a.Admit(ctx)
}

func (a changeAdmitter) TryAdmit() bool {
	r := a.request()
	return a.s.engine.admission.TryAcquire(&a.s.grant.Grant, r)
}

func (a changeAdmitter) Admit(ctx context.Context) error {
	return a.s.runningGrant().acquire(ctx, a.request())
}

func (a changeAdmitter) AdmitRows(ctx context.Context, bytes int64) error {
	a.s.runningGrant().frame.rows = bytes
	return a.Admit(ctx)
}

// request includes the writes of the rows so far. Otherwise many changes would collect rows that only one at a time can write.
func (a changeAdmitter) request() admission.Request {
	e := a.s.engine
	g := a.s.runningGrant()
	return g.request(admission.Change, min(e.largeQueryBytes()+changeExpansion*g.frame.rows, e.largestChangeBytes()))
}

// endReading follows the query of a statement. It changes the reservation to what the rows of c still need: nothing, unless they are many and
// the statement locks or writes them. g may be nil.
func (g *sessionGrant) endReading(ctx context.Context, c *rowsource.Collector) error {
	if g == nil || g.frame.needed == 0 {
		return nil
	}
	s := g.session
	f := &g.frame
	f.needed, f.rows, f.buffers = 0, c.Bytes, 0
	switch largest := s.engine.largestChangeBytes(); {
	case !c.Changes || !c.IsAdmitted():
	case c.Overflow != nil && *c.Overflow != nil:
		f.needed, f.buffers = largest, s.engine.largeQueryBytes()/2 // a chunk from the file, and its keys
	default:
		f.needed = min(changeExpansion*c.Bytes+int64(len(c.Rows))*rowwriter.LockBytes, largest)
	}
	s.engine.admission.Shrink(&g.Grant, f.reserved(), f.used())
	if f.needed == 0 {
		return nil
	}
	return g.acquire(ctx, g.request(admission.Change, f.needed))
}

// admitChunks makes a large change renew its reservation before each chunk of its rows: it loses that while it waits for a lock. g may be nil.
func (g *sessionGrant) admitChunks(ctx context.Context, tx *txn.Tx, changed *rowwriter.ChangedRows) {
	if g == nil || g.frame.needed == 0 {
		return
	}
	s := g.session
	needed := g.frame.needed
	changed.BeforeChunk(func() error {
		s.keep(tx)
		current := s.runningGrant()
		return current.acquire(ctx, current.request(admission.Change, needed))
	})
}

// admit waits until the node has the memory of a COPY whose rows have become many.
func (c *Copy) admit(ctx context.Context) error {
	s, f := c.s, &c.s.runningGrant().frame
	needed := s.engine.largeQueryBytes()
	f.rows = int64(c.bytes) + int64(len(c.rows)*len(c.table.Columns))*rowsource.ValueBytes
	if c.load != nil {
		sortBytes := 2 * int64(s.engine.runner.SortBytes) // one run is written while the next is collected
		needed += sortBytes
		f.buffers = min(f.buffers+f.rows, sortBytes)
	}
	c.isAdmitted = true
	r := s.grant.request(admission.Change, needed)
	if s.block.isImplicit() {
		r.Kind = admission.Change
	}
	return s.grant.acquire(ctx, r)
}

// awaitClient follows admit when the COPY goes on to collect rows. Its client may stop anywhere in that batch.
func (c *Copy) awaitClient() {
	q, f := c.s.engine.admission, &c.s.runningGrant().frame
	f.rows = max(f.rows, copyBytes)
	c.s.keep(c.s.block.tx)
	q.Shrink(&c.s.grant.Grant, f.reserved(), f.used())
	q.AwaitClient(&c.s.grant.Grant)
}
