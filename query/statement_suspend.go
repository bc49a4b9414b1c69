package query

import (
	"cmp"
	"context"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// The query of a cursor, a portal or a PL/pgSQL loop is suspended between fetches, while its transaction runs other statements. It keeps
// its snapshot, and its command number hides their writes. That no longer works once the transaction sends its writes to the shards, or
// changes a definition. So the query first reads ahead: it does its remaining reads, but still computes each row when it is fetched.

// A streamPlan is the plan of a query for its first rows.
type streamPlan struct {
	plannedQuery
	stream *exec.StreamProgram
	lazy   bool // see plan.Stream
}

// streamPlan returns the plan of a query for its first rows, which it makes on first use.
func (st *statement) streamPlan(ctx context.Context, p *compiled) (*streamPlan, error) {
	if known := p.stream.Load(); known != nil {
		return known, nil
	}
	joins, known := optimizerInput(st.session.settings.Now().JoinOptions(), p.statistics, st.values)
	q, lazy, err := plan.Stream(ctx, p.query.optimized, joins, known)
	if err != nil {
		return nil, err
	}
	r := &streamPlan{plannedQuery: plannedQuery{Query: q, calls: plan.CallsBelow(q.Rel)}, lazy: lazy}
	if r.stream, err = exec.CompileStream(ctx, q.Rel, q.Outputs()); err != nil {
		return nil, err
	}
	p.stream.CompareAndSwap(nil, r)
	return p.stream.Load(), nil
}

// maySuspend reports whether a query may compute its rows on demand. One that changes rows or waits for their locks does not: it may have to
// start again.
func (st *statement) maySuspend(tx *txn.Tx) bool {
	p := st.planned
	hasParts := len(st.returned) > 0 || (st.command != nil && st.command.hasParts)
	onlyReads := p.command == "SELECT" && (len(p.query.Locks) == 0 || plan.CanLockAtFetch(p.query.optimized.Rel)) && !hasParts
	return tx != nil && onlyReads && !st.verify
}

// lazyPlan returns the plan by which a query computes its rows on demand, nil if it may not or that does not pay.
func (st *statement) lazyPlan(ctx context.Context, tx *txn.Tx) (*streamPlan, error) {
	q := st.planned.query
	isCheap := q.rowPlan != nil && len(q.Locks) == 0 && (!q.rowPlan.CallsSession() || plan.SoleExpression(q.Query) != nil)
	if isCheap || !st.maySuspend(tx) {
		return nil, nil
	}
	sp, err := st.streamPlan(ctx, st.planned)
	if err != nil || !sp.lazy {
		return nil, err
	}
	return sp, nil
}

// suspendFor suspends a query before its first row, and leaves it to a result.
func (st *statement) suspendFor(ctx context.Context, tx *txn.Tx, now value.Value, r *Result) error {
	rows := &cursor.Rows{Spool: exec.NewRowSpool(st.session.engine.runner.Disk)}
	if err := st.suspend(ctx, tx, now, rows); err != nil {
		return err
	}
	r.session, r.detached = st.session, &detachedRows{portal: rows, sql: st.sql}
	return nil
}

var errPortalEnded = sqlstate.New(sqlstate.InvalidCursorName, "portal does not exist: its transaction has ended")

// A suspendedQuery is a query between two fetches. It implements cursor.Query.
type suspendedQuery struct {
	st       statement // runs the functions of the plan
	plan     *compiled
	tx       *txn.Tx
	began    time.Time
	rows     *cursor.Rows
	stream   *exec.Stream
	view     *txn.View   // nil once it reads no more
	mark     cursor.Mark // tells which savepoints precede it
	isPortal bool

	// cancel ends the context of the stream, which outlives those of the fetches. It is nil in a procedure, where they are the same.
	cancel context.CancelFunc
	ctx    context.Context //nolint:containedctx // of the running fetch; nil between fetches
	// security and settings are those of the statement that has opened it.
	security acl.SecurityContext
	settings settings.Mark
	counted  int64 // its part of Engine.suspendedBytes
}

// suspend gives rows a query that has computed no row yet.
func (st *statement) suspend(ctx context.Context, tx *txn.Tx, now value.Value, rows *cursor.Rows) error {
	s, p := st.session, st.planned
	sp := p.stream.Load()
	params, err := st.castArguments(sp.Params, now)
	if err != nil {
		return err
	}
	sp.countScans(&s.db.counters)
	q := &suspendedQuery{
		st: *s.newStatement(request{}), plan: p, tx: tx, began: time.UnixMicro(now.Int()),
		rows: rows, mark: s.cursors.NextMark(), security: s.identity.Context(), settings: s.settings.Mark(),
	}
	_, q.isPortal = st.to.(toPortal)
	q.st.before = cmp.Or(st.before, tx.NextCommand())
	if st.embedded == nil { // each statement of a procedure gets a number anyway
		ctx, q.cancel = context.WithCancel(context.WithoutCancel(ctx))
		if tx.WriteAs(q.st.before); st.command != nil {
			st.command.outer = q.st.before
		}
	}
	from := q.st.rowSource(tx)
	q.st.locks.Plan, rows.Hidden = p.lockPlan, sp.Hidden
	from.Calls, from.CallRows, from.Locks = q.call, q.callForRows, &q.st.locks
	if q.stream = from.OpenStream(ctx, sp.stream, slices.Clone(params), now); q.stream.Reads() {
		q.view = tx.OpenView(q.readAhead)
	}
	rows.Query, s.suspended = q, append(s.suspended, q)
	return nil
}

// call and callForRows call functions with the context of the running fetch, which has its lock timeout and its leases.
func (q *suspendedQuery) call(_ context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	if q.st.command == nil {
		return q.st.session.callSession(q.ctx, f, args)
	}
	return q.st.command.call(q.ctx, f, args)
}

func (q *suspendedQuery) callForRows(_ context.Context, call *function.UserCall, args []value.Value, emit func(row []value.Value) error) error {
	return q.st.command.callForRows(q.ctx, call, args, emit)
}

// resume calls fn, which runs the stream, at the query's snapshot and under its command. The end of ctx ends the query for good.
func (q *suspendedQuery) resume(ctx context.Context, fn func() error) (err error) {
	defer func(outer context.Context, c *command) { q.ctx, q.st.command = outer, c }(q.ctx, q.st.command)
	if q.ctx = ctx; q.cancel != nil {
		stop := context.AfterFunc(ctx, q.cancel)
		defer func() {
			if !stop() {
				err = ctx.Err()
			}
		}()
	}
	if q.plan.query.bound.Procedures {
		defer q.st.beginCommand(q.tx, q.plan.schema, q.plan.tables, q.began).end()
	}
	if q.view == nil {
		return fn()
	}
	defer func() {
		if !q.stream.Reads() {
			q.closeView()
		}
	}()
	return q.view.Read(fn)
}

// Fetch implements cursor.Query. It computes all rows if the node lacks the memory to suspend the query again.
func (q *suspendedQuery) Fetch(ctx context.Context, n int64, to *exec.RowSpool) (ended bool, err error) {
	s := q.st.session
	defer s.leaveFrame(s.enterFrame())
	err = q.resume(ctx, func() (err error) {
		if ended, err = q.stream.FetchAdmitted(n, queryAdmitter{s}, to); err == nil && !ended && !q.countMemory(q.stream.MemoryBytes()+streamBufferBytes) {
			ended, err = q.stream.FetchAdmitted(cursor.AllRows, queryAdmitter{s}, to)
		}
		return err
	})
	return ended, s.discloseRow(cmp.Or(q.tx.AwaitDependencies(ctx), err), q.plan.needs)
}

// streamBufferBytes estimates the batches of a suspended query, which its operators do not count.
const streamBufferBytes = 256 << 10

// countMemory sets the memory of the query between fetches, and reports whether the node has that much for suspended queries.
func (q *suspendedQuery) countMemory(bytes int64) bool {
	e := q.st.session.engine
	if bytes == q.counted {
		return true
	}
	total := e.suspendedBytes.Add(bytes - q.counted)
	q.counted = bytes
	return total <= max(e.runner.MemoryBytes/4, minSuspendedBytes)
}

// minSuspendedBytes lets a node with little memory suspend a few queries.
const minSuspendedBytes = 8 << 20

// readAhead does the remaining reads of the query, if it can. The caller may be a function with another owner, so the functions of the
// query run as they would have at its start.
func (q *suspendedQuery) readAhead(ctx context.Context) {
	if q.view == nil {
		return
	}
	s, fetching := q.st.session, q.ctx != nil
	defer s.identity.SwitchContext(s.identity.SwitchContext(q.security))
	defer s.settings.RollbackTo(s.settings.Mark())
	s.settings.RollbackTo(q.settings)
	read := func() error {
		q.stream.ReadAhead(fetching)
		return nil
	}
	_ = q.resume(ctx, func() error { // the fetch of these rows returns the error
		if len(q.plan.query.Locks) > 0 { // other workers change the rows that it passes
			return (&rowsource.Transaction{Tx: q.tx, Locks: &q.st.locks}).ReadUnvalidated(read)
		}
		return read()
	})
}

func (q *suspendedQuery) closeView() {
	if q.view != nil {
		q.view.Close()
		q.view = nil
	}
}

// Close implements cursor.Query.
func (q *suspendedQuery) Close() {
	s := q.st.session
	s.suspended = slices.DeleteFunc(s.suspended, func(other *suspendedQuery) bool { return other == q })
	q.closeView()
	q.stream.Close()
	if q.countMemory(0); q.cancel != nil {
		q.cancel()
	}
}

func (q *suspendedQuery) reads() bool { return q.view != nil }

// writesWhileReading reports whether the query cannot read ahead, because its volatile functions would run.
func (q *suspendedQuery) writesWhileReading() bool {
	return q.reads() && q.plan.stream.Load().stream.Writes()
}

// shieldQueries prepares the suspended queries for a statement without a plan. They read ahead if it may change a definition, load a
// table, or raise the isolation level.
func (st *statement) shieldQueries(ctx context.Context, n *pgquery.Node) error {
	s := st.session
	if len(s.suspended) == 0 {
		return nil
	}
	changes := ddl.Command(n) != "" || ddl.RoleCommand(n) != "" || n.GetReindexStmt() != nil || n.GetLockStmt() != nil ||
		n.GetCopyStmt().GetIsFrom() || isBackup(n)
	if !changes && n.GetDoStmt() == nil && n.GetConstraintsSetStmt() == nil {
		return nil
	}
	if err := s.completeQueries(ctx, (*suspendedQuery).writesWhileReading); err != nil || !changes {
		return err
	}
	for _, q := range slices.Clone(s.suspended) {
		q.readAhead(ctx)
	}
	return s.fail(ctx.Err())
}

// finishWriters completes the queries that cannot read ahead, before a statement that may write. They would keep all its writes in the
// buffer, and their functions cannot run in the middle of it.
func (st *statement) finishWriters(ctx context.Context) error {
	s := st.session
	if to, _ := st.to.(toCursor); to.suspends || !slices.ContainsFunc(s.suspended, (*suspendedQuery).writesWhileReading) {
		return nil
	}
	if st.reads {
		if p, err := st.plan(ctx, s.block.tx, s.block.began); err == nil && !p.runsOthers() {
			return nil
		}
	}
	return s.completeQueries(ctx, (*suspendedQuery).writesWhileReading)
}

// completeQueries computes the remaining rows of some queries. An error in their data is left to the fetch of that row, unless a
// function may have left its writes half done.
func (s *Session) completeQueries(ctx context.Context, test func(*suspendedQuery) bool) error {
	for _, q := range slices.Clone(s.suspended) {
		if !test(q) {
			continue
		}
		err := s.asSQL(q.rows.Complete(ctx))
		if err != nil && (sqlstate.Of(err)[:2] != sqlstate.DivisionByZero[:2] || q.plan.query.calls&plan.CallsWriter != 0) {
			return s.fail(err)
		}
	}
	return nil
}

// suspendedQueries are a session's suspended queries, in the order of their start. A query removes itself when it ends.
type suspendedQueries []*suspendedQuery

// stop ends the queries that began after a mark, with their transaction or savepoint.
func (qs *suspendedQueries) stop(after cursor.Mark) {
	for i := len(*qs) - 1; i >= 0 && (*qs)[i].mark > after; i-- {
		(*qs)[i].rows.Stop(errPortalEnded)
	}
}
