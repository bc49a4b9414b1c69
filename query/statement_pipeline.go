package query

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/stats"
	"github.com/phantomdb/phantomdb/query/internal/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// execute runs a statement, and passes its rows to a destination. It is the only entry, also for a statement inside another: the parent
// decides which of the outer steps it takes.
func (s *Session) execute(ctx context.Context, r request, p parent, to destination) (*Result, error) {
	st := &statement{session: s, request: r, parent: p, to: to}
	switch p.kind {
	case byClient:
		return st.runForClient(ctx)
	case byUtility:
		return st.run(ctx)
	case byVolatileFunction:
		return st.runAsCommand(ctx)
	}
	st.command = p.shared
	return st.planAndRun(ctx, p.tx, time.UnixMicro(p.began))
}

// runAsCommand runs a statement of a volatile function. At READ COMMITTED it has snapshots of its own, and so its own retries.
func (st *statement) runAsCommand(ctx context.Context) (*Result, error) {
	if err := st.writeLoadsIfUsed(ctx); err != nil {
		return nil, err
	}
	return st.runAttempts(ctx, retryLoop{scope: usedBlock, tx: st.tx}, func(tx *txn.Tx) (*Result, error) {
		return st.runAtSnapshot(ctx, tx, time.UnixMicro(st.began))
	})
}

// runForClient runs a statement under the session's timeouts, and updates activity and statistics. It rolls back a failed
// transaction block that has no savepoint. If the transaction has ended, it releases locks and sends notifications.
func (st *statement) runForClient(ctx context.Context) (*Result, error) {
	s := st.session
	if f := s.forwarding; f != nil && f.batch != nil {
		return st.replayStep(ctx)
	}
	ctx, meter := s.observed.metered(ctx)
	ctx, cancel := s.withTimeouts(ctx)
	defer cancel()
	if err := s.locks.Check(); err != nil {
		return nil, s.fail(err)
	}
	began, before := time.Now(), meter.Cost()
	s.observed.startStatement(began)
	s.observed.activity.MarkActive(st.sql, s.settings.Now(), began)
	s.calls.cache = nil // a COPY leaves one
	r, err := st.runObserved(s.locks.WithLease(ctx), began)
	s.endStatement(ctx)
	if s.block.tx == nil && s.mailbox.HasPending() {
		err = s.asSQL(s.mailbox.Finish(ctx, err))
	}
	if err != nil || s.batch == batchNone {
		s.settings.EndPending(err == nil)
	}
	cost, reported := meter.Cost().Minus(before), asTimeoutError(ctx, err)
	if s.observed.countStatement(st, began, cost, r, reported); s.observed.depth == 0 {
		s.recordConflicts(began.Add(s.ticket.WaitedSince(began)), cost, err)
		s.updateAdmission(err != nil && ctx.Err() != nil)
	}
	s.releaseRetained()
	if err != nil || r == nil || len(r.Rows) == 0 {
		s.running.held.Release()
	} else if s.running.held.Bytes() > 0 {
		r.session = s
	}
	if r == nil || r.More == nil { // otherwise More has the time limit, and reports it
		s.running.scan.Trim()
		if cap(s.running.planKey) > maxKey {
			s.running.planKey = nil
		}
	}
	return r, reported
}

// runObserved is runUnderProbe with the log of lock waits.
func (st *statement) runObserved(ctx context.Context, began time.Time) (*Result, error) {
	s := st.session
	if s.observed.depth == 0 {
		s.hadLocks = s.holdsLocks()
		if s.block.tx == nil {
			s.observed.transaction++
		}
	}
	waits := s.observed.logLockWaits()
	s.observed.depth++
	r, err := st.runUnderProbe(ctx, began)
	if s.observed.depth--; s.observed.depth == 0 {
		waits.Stop()
	}
	return r, err
}

// endStatement releases the locks of a transaction that has ended or cannot continue, or those that ROLLBACK TO is bound to release.
func (s *Session) endStatement(ctx context.Context) {
	s.calls.cache = nil
	if s.block.isLost() {
		s.suspended.stop(0)
		s.block.tx.Rollback(ctx)
	} else if s.block.isFailed() {
		_ = s.undoWrites(ctx, &s.block.savepoints[len(s.block.savepoints)-1]) // ROLLBACK TO reports the error
	}
	if s.block.tx == nil || s.block.isLost() {
		s.holder.End(ctx)
		s.locks.EndTransaction(ctx)
	}
}

// run takes a statement from query string to rows. The steps are functions of this file:
//
//  1. scanText finds the constants. The string without them is the key of the plan cache.
//  2. parse builds the syntax tree, unless the cache has a plan. A utility statement (BEGIN, SET, CREATE, COPY) has no plan, and
//     runs from its tree.
//  3. runInTransaction chooses the transaction, and runAttempts repeats the next two steps after a conflict. Binding needs the
//     transaction, because that determines the schema.
//  4. buildPlan binds and optimizes, unless the cache has a plan for this schema.
//  5. runPlan executes the plan with the statement's arguments.
//
// A panic ends the statement like an error: deferred calls release its resources, and the session continues.
func (st *statement) run(ctx context.Context) (r *Result, err error) {
	s := st.session
	defer func() {
		if d := recover(); d != nil {
			r, err = nil, s.fail(s.engine.runner.Defects.FromPanic(d, "statement", string(st.scan.Text())))
		}
	}()
	s.running.discardResult()
	s.running.setsConfig = false
	if p := st.preparedStmt; p != nil && p.control != nil {
		s.observed.chooseMetering(st)
		return st.runTransactionControl(ctx, p.control)
	}
	var tree exec.Hold
	defer tree.Release()
	if st.node == nil {
		if err := s.holdForParser(&tree, st.sql); err != nil {
			return nil, s.fail(err)
		}
		if err := st.scanText(); err != nil {
			return nil, s.fail(err)
		}
		s.observed.chooseMetering(st)
		if st.findInCache() {
			return st.runInTransaction(ctx)
		}
		if err := st.parse(ctx); err != nil {
			return nil, s.fail(err)
		}
	}
	n := st.node
	if n == nil {
		return &Result{}, nil
	}
	if t := n.GetTransactionStmt(); t != nil {
		return st.runTransactionControl(ctx, t)
	}
	if s.block.isFailed() {
		return nil, errBlockFailed()
	}
	if stepKindOf(n) == stepAtOrigin {
		if err := s.needsOrigin(); err != nil {
			return nil, s.fail(err)
		}
	}
	utility, err := st.beginUtility(ctx)
	if err != nil {
		return nil, s.fail(err)
	}
	if utility != nil {
		r, err := utility(st, ctx)
		return r, s.fail(err)
	}
	st.reads = syntax.OnlySelects(n)
	return st.runInTransaction(ctx)
}

// findInCache gives the statement its key in the plan cache, and reports whether that has a plan. EXPLAIN shows a plan for the constants as
// they are, and long statements rarely repeat, so these get no key.
func (st *statement) findInCache() bool {
	s := st.session
	if st.explained != nil {
		return false
	}
	s.running.planKey = st.planCacheKey(s)
	if len(s.running.planKey) <= maxKey && len(st.scan.Constants) <= maxConstants {
		st.key = s.running.planKey
	}
	list := st.plansIn(s.plans(), s.running.planKey)
	if s.block.isFailed() || len(list) == 0 {
		return false
	}
	st.reads = list[0].change == nil
	return true
}

// scanText tokenizes the query string to find its constants, unless the statement is prepared. It returns an error if the value of an
// argument is invalid.
func (r *request) scanText() error {
	if r.preparedStmt == nil {
		if err := r.scan.Scan(r.sql); err != nil {
			return err
		}
	}
	for _, v := range r.args {
		if err := value.Check(v); err != nil {
			return err
		}
	}
	return nil
}

// parse sets the syntax tree, which stays nil for an empty statement.
func (st *statement) parse(ctx context.Context) (err error) {
	if err := st.cutShardClause(); err != nil {
		return err
	}
	st.node, err = syntax.ParseUntilCanceled(ctx, st.session.engine.runner, st.sql)
	return err
}

// cutShardClause removes SHARD BY from the text, since PostgreSQL's grammar lacks it.
func (r *request) cutShardClause() error {
	bare, shardBy, err := parse.CutShardClause(r.sql)
	if err == nil && shardBy.By != "" {
		r.sql, r.shardBy = bare, new(shardBy)
	}
	return err
}

// runInTransaction runs a statement with a plan: in the open transaction block, or in a transaction of its own. A statement that reads
// no table may run without a transaction.
func (st *statement) runInTransaction(ctx context.Context) (*Result, error) {
	s := st.session
	defer func() {
		s.running.matched.Close()
		s.running.matched, s.running.lockedKeys = nil, nil
	}()
	if p := st.planWithoutTables(); p != nil {
		_ = st.showToProbe(p) // only fails in a dry run, which has a transaction
		r, err := st.runAttempts(ctx, retryLoop{scope: noTransaction}, func(*txn.Tx) (*Result, error) { return st.runPlan(ctx, nil, p, time.Now()) })
		return r, s.asSQL(err)
	}
	if err := st.enterGate(ctx); err != nil {
		return nil, err
	}
	if err := s.beginShared(ctx); err != nil {
		return nil, err
	}
	scope := ownTransaction
	if s.block.tx != nil {
		if err := cmp.Or(st.writeLoadsIfUsed(ctx), st.finishWriters(ctx)); err != nil {
			return nil, err
		}
		scope = s.blockScope()
	} else if s.temporary.token != 0 && !st.reads && hasOnCommitTables(s.latestSchema()) {
		scope = ownBlock
	}
	r, err := st.runAttempts(ctx, retryLoop{scope: scope}, func(tx *txn.Tx) (*Result, error) {
		if s.block.tx != nil {
			return st.runInBlock(ctx, tx)
		}
		return st.runWithoutBlock(ctx, tx)
	})
	return r, s.fail(err)
}

// writeLoadsIfUsed writes the block's bulk loads if the statement may use a table. Inside an attempt that would end its retries.
func (st *statement) writeLoadsIfUsed(ctx context.Context) error {
	s := st.session
	if s.block.loads.IsEmpty() {
		return nil
	}
	if p, _, err := st.compileAtSnapshot(ctx, s.block.tx); err == nil && len(p.tables) == 0 && !p.runsOthers() {
		return nil
	}
	return s.writeLoadsInBlock(ctx)
}

// runWithoutBlock is an attempt in ownTransaction. Before the client sees an error, it waits until the commits that have caused it are
// durable.
func (st *statement) runWithoutBlock(ctx context.Context, tx *txn.Tx) (*Result, error) {
	r, err := st.planAndRun(ctx, tx, st.session.now())
	if err == nil {
		return r, nil
	}
	err = cmp.Or(tx.AwaitDependencies(ctx), err)
	if st.session.isReadCommitted(tx) {
		err = rowwriter.AwaitDuplicate(ctx, tx, err)
	}
	return r, err
}

// runInBlock is an attempt in a transaction block. Before the client sees rows, the lack of rows, or an error, it waits until the
// commits that these depend on are durable. So do cursors, whose rows are seen later.
func (st *statement) runInBlock(ctx context.Context, tx *txn.Tx) (*Result, error) {
	r, err := st.runAtSnapshot(ctx, tx, st.session.block.began)
	if errors.Is(err, txn.ErrStatementStale) {
		return r, err
	}
	if err != nil || len(r.Rows) > 0 || r.Changed == 0 {
		err = cmp.Or(tx.AwaitDependencies(ctx), err)
	}
	return r, err
}

// runAtSnapshot is planAndRun, at READ COMMITTED from a new snapshot. It then returns txn.ErrStatementStale if a row or a table that the
// statement has locked has changed since.
func (st *statement) runAtSnapshot(ctx context.Context, tx *txn.Tx, began time.Time) (*Result, error) {
	if !tx.PerStatement() {
		return st.planAndRun(ctx, tx, began)
	}
	if err := tx.NextSnapshot(ctx); err != nil {
		return nil, err
	}
	st.repeats = true
	at := tx.At()
	r, err := st.planAndRun(ctx, tx, began)
	mayHaveMisread := (err == nil && st.reads) || errors.Is(err, row.ErrMalformed)
	isOpen := tx == st.session.block.tx // unless a procedure has ended it
	if mayHaveMisread && isOpen && tx.At() != at && !st.session.db.IsUnchangedSince(tx, at) {
		// It has waited for a lock, and the definition of the table may have changed meanwhile. A row may then have more columns.
		err = txn.ErrStatementStale
	}
	return r, err
}

// planAndRun finds or builds a plan for the schema that tx sees, and runs it. began is the time that now() returns. It first runs
// data-modifying WITH queries and locking subqueries. Outside a transaction block it can return errNeedsBlock.
func (st *statement) planAndRun(ctx context.Context, tx *txn.Tx, began time.Time) (*Result, error) {
	p, err := st.plan(ctx, tx, began)
	if err == nil {
		err = st.showToProbe(p)
	}
	if err != nil {
		return nil, err
	}
	if x := st.explained; x != nil && !x.executes() {
		x.plan = p
		return &Result{}, st.explainParts(ctx, tx, p, began)
	} else if x != nil && !x.isRunning {
		defer x.begin(ctx, st.session)()
	}
	bound := p.query.bound
	if st.session.block.tx == nil {
		calls, locks := bound.Procedures || p.actionsFire, len(p.query.Locks) > 0 || bound.Within
		st.onlyLocks = !calls && st.reads && locks
		if calls || st.onlyLocks {
			return nil, errNeedsBlock
		}
	}
	if st.command == nil && p.runsOthers() {
		defer st.beginCommand(tx, p.schema, p.tables, began).end()
	}
	switch {
	case bound.Changes:
		return st.runWithCTEChanges(ctx, p)
	case bound.Within:
		return st.runWithLockingSubqueries(ctx, tx, p, began)
	}
	return st.runPlan(ctx, tx, p, began)
}

// buildPlan parses, binds and optimizes the statement. With lift, the plan is for the cache, and the constants of a client's statement become
// parameters where possible.
func (st *statement) buildPlan(ctx context.Context, schema *catalog.Schema, lift bool) (*compiled, error) {
	stats.PlanCacheMisses.Add(1)
	forCache := lift
	cached := lift || st.keptPlan != nil
	if st.embedded != nil {
		var scan parse.Scanner // its constants stay in the plan, but its parameters must exist
		if lift = false; scan.Scan(st.sql) == nil && scan.Params > len(st.types) {
			return nil, errNoParameter(scan.Params)
		}
	}
	n, err := st.syntaxTree(lift) // lifting changes the tree
	if err != nil {
		return nil, err
	}
	c := &compiled{schema: schema}
	q, err := st.bind(ctx, c, n, lift)
	if err != nil {
		return nil, err
	}
	st.chooseStatistics(ctx, c)
	if err := st.optimize(ctx, c, q, cached); err != nil {
		return nil, err
	}
	if c.needsExpansion(ctx) {
		c.expansions = newExpansions(c, forCache)
	}
	c.readsLater = c.runsOthers() && c.mayReadLater()
	if c.query.bound.Within && !c.query.bound.Changes {
		if c.locking, err = st.splitLocking(c, lift, cached); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// runPlan executes plan p with the statement's arguments. tx is nil if p reads no table.
func (st *statement) runPlan(ctx context.Context, tx *txn.Tx, p *compiled, began time.Time) (r *Result, err error) {
	if slices.Contains(p.facts, system.Databases) && st.session.engine.runner.SupportsDatabases(ctx) {
		if _, err := st.session.engine.cluster.Directory(ctx); err != nil { // the statement can show the database list
			return nil, err
		}
	}
	if slices.Contains(p.facts, system.StatementTime) {
		if st.session.running.received = began; st.session.block.tx != nil { // began is when the transaction began
			st.session.running.received = st.session.now()
		}
		defer func() { st.session.running.received = time.Time{} }()
	}
	st.planned = p
	if st.values, err = st.params(p); err != nil {
		return nil, err
	}
	now := value.NewTimestamp(began.UTC().UnixMicro())
	st.verify = st.session.settings.Now()["verify"] == "on"
	if x := st.explained; x != nil {
		st.verify, st.report = x.verify, new(exec.Report)
		defer func() { x.plan, x.report, x.undecided = p, st.report, st.undecided }()
	}
	r, err = st.executePlan(ctx, tx, p, now)
	return r, st.session.discloseRow(err, p.needs)
}

// asTimeoutError returns the error of statement_timeout if that has caused err, and otherwise err.
func asTimeoutError(ctx context.Context, err error) error {
	code := sqlstate.Of(err)
	// A transaction that is canceled while it waits for a lock is aborted, and would otherwise be retried.
	if (code == sqlstate.QueryCanceled || code == sqlstate.SerializationFailure) && errors.Is(context.Cause(ctx), errTimeout) {
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout")
	}
	return err
}
