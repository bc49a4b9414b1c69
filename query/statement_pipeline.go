package query

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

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

// runWithTimeout runs a statement under the session's timeouts, and updates activity and statistics. It rolls back a failed
// transaction block that has no savepoint. If the transaction has ended, it releases locks and sends notifications.
func (s *Session) runWithTimeout(ctx context.Context, st *statement) (*Result, error) {
	if f := s.forwarding; f != nil && f.batch != nil {
		return s.replayStep(ctx, st)
	}
	ctx, meter := s.metered(ctx)
	ctx, cancel := s.withTimeouts(ctx)
	defer cancel()
	if err := s.locks.Check(); err != nil {
		return nil, s.fail(err)
	}
	began, before := time.Now(), meter.Cost()
	s.observed.activity.MarkActive(st.sql, s.settings.Now(), began)
	s.calls.cache = nil // a COPY leaves one
	r, err := s.runObserved(s.locks.WithLease(ctx), st, began)
	s.endStatement(ctx)
	if s.block.tx == nil && s.mailbox.HasPending() {
		err = s.asSQL(s.mailbox.Finish(ctx, err))
	}
	if err != nil || s.batch == batchNone {
		s.settings.EndPending(err == nil)
	}
	cost, reported := meter.Cost().Minus(before), asTimeoutError(ctx, err)
	if s.countStatement(st, began, cost, r, reported); s.observed.depth == 0 {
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
func (s *Session) runObserved(ctx context.Context, st *statement, began time.Time) (*Result, error) {
	if s.observed.depth == 0 {
		s.hadLocks = s.holdsLocks()
		if s.block.tx == nil {
			s.observed.transaction++
		}
	}
	waits := s.logLockWaits()
	s.observed.depth++
	r, err := s.runUnderProbe(ctx, st, began)
	if s.observed.depth--; s.observed.depth == 0 {
		waits.Stop()
	}
	return r, err
}

// endStatement releases the locks of a transaction that has ended or cannot continue, or those that ROLLBACK TO is bound to release.
func (s *Session) endStatement(ctx context.Context) {
	s.calls.cache = nil
	if s.block.isLost() {
		s.stopQueries(0)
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
func (s *Session) run(ctx context.Context, st *statement) (r *Result, err error) {
	defer func() {
		if d := recover(); d != nil {
			r, err = nil, s.fail(s.engine.runner.Defects.FromPanic(d, "statement", string(st.scan.Text())))
		}
	}()
	s.running.discardResult()
	s.running.setsConfig = false
	if p := st.preparedStmt; p != nil && p.control != nil {
		return s.transactionStatement(ctx, p.control)
	}
	var tree exec.Hold
	defer tree.Release()
	if err := s.holdForParser(&tree, st.sql); err != nil {
		return nil, s.fail(err)
	}
	if err := st.scanText(); err != nil {
		return nil, s.fail(err)
	}
	s.running.planKey = s.planCacheKey(st)
	if list := st.plansIn(s.plans(), s.running.planKey); !s.block.isFailed() && len(list) > 0 {
		st.key, st.reads = s.running.planKey, list[0].change == nil
		return s.runInTransaction(ctx, st)
	}
	n, err := st.parse(ctx)
	if err != nil {
		return nil, s.fail(err)
	}
	if n == nil {
		return &Result{}, nil
	}
	if t := n.GetTransactionStmt(); t != nil {
		return s.transactionStatement(ctx, t)
	}
	if s.block.isFailed() {
		return nil, errBlockFailed()
	}
	if stepKindOf(n) == stepAtOrigin {
		if err := s.needsOrigin(); err != nil {
			return nil, s.fail(err)
		}
	}
	if r, err := st.runUtility(ctx, n); r != nil || err != nil {
		return r, err
	}
	return s.runInTransaction(ctx, st)
}

// scanText tokenizes the query string to find its constants, unless the statement is prepared. It returns an error if the value of an
// argument is invalid.
func (st *statement) scanText() error {
	if st.preparedStmt == nil {
		if err := st.scan.Scan(st.sql); err != nil {
			return err
		}
	}
	for _, v := range st.args {
		if err := value.Check(v); err != nil {
			return err
		}
	}
	return nil
}

// parse returns the syntax tree, nil for an empty statement. It first removes SHARD BY, which PostgreSQL's grammar lacks.
func (st *statement) parse(ctx context.Context) (*pgquery.Node, error) {
	bare, shardBy, err := parse.CutShardClause(st.sql)
	if err != nil {
		return nil, err
	}
	if st.bare, st.shardBy = bare, nil; shardBy.By != "" {
		st.shardBy = new(shardBy)
	}
	return syntax.ParseUntilCanceled(ctx, st.session.engine.runner, bare)
}

// runInTransaction runs a statement with a plan: in the open transaction block, or in a transaction of its own. A statement that reads
// no table may run without a transaction.
func (s *Session) runInTransaction(ctx context.Context, st *statement) (*Result, error) {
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
	if mayHaveMisread && tx.At() != at && !st.session.db.IsUnchangedSince(tx, at) {
		// It has waited for a lock, and the definition of the table may have changed meanwhile. A row may then have more columns.
		err = txn.ErrStatementStale
	}
	return r, err
}

// planAndRun finds or builds a plan for the schema that tx sees, and runs it. began is the time that now() returns. It first runs
// data-modifying WITH queries and locking subqueries. Outside a transaction block it can return errNeedsBlock.
func (st *statement) planAndRun(ctx context.Context, tx *txn.Tx, began time.Time) (*Result, error) {
	p, err := st.plan(ctx, tx)
	if err == nil {
		err = st.showToProbe(p)
	}
	if err == nil && st.session.block.tx == nil && st.isExecuted() {
		calls := p.query.bound.Procedures || p.actionsFire
		if st.onlyLocks = !calls && st.reads && (len(p.query.Locks) > 0 || p.query.bound.Within); calls || st.onlyLocks {
			return nil, errNeedsBlock
		}
	}
	if err == nil && st.command == nil && p.runsOthers() && st.isExecuted() {
		defer func(st *statement) {
			st.command.end()
			st.command = nil
		}(st)
		st.beginCommand(tx, p.schema, p.tables, began)
	}
	if err == nil && p.query.bound.Changes && st.isExecuted() {
		return st.runWithCTEChanges(ctx, p)
	}
	if err == nil && p.query.bound.Within && st.isExecuted() {
		if st, err = st.runLockingSubqueries(ctx, tx, p, began); err == nil {
			p, err = st.plan(ctx, tx)
		}
	}
	if err != nil {
		return nil, err
	}
	return st.runPlan(ctx, tx, p, began)
}

// buildPlan parses, binds and optimizes the statement. With lift, the plan is for the cache, and the constants of a client's statement become
// parameters where possible.
func (st *statement) buildPlan(ctx context.Context, schema *catalog.Schema, lift bool) (*compiled, error) {
	stats.PlanCacheMisses.Add(1)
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
	c := &compiled{schema: schema, statistics: st.statistics}
	q, err := st.bind(ctx, c, n, lift)
	if err != nil {
		return nil, err
	}
	if err := st.optimize(ctx, c, q, cached); err != nil {
		return nil, err
	}
	c.readsLater = c.runsOthers() && c.mayReadLater()
	if c.query.bound.Within && !c.query.bound.Changes {
		if c.locking, err = st.splitLocking(c, lift, cached); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// runPlan executes plan p with the statement's arguments, or explains it for EXPLAIN. tx is nil if p reads no table. It leaves the
// state of this execution in st.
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
	args, err := st.params(p)
	if err != nil {
		return nil, err
	}
	st.args, st.lifted, st.given = args, p.lifted, len(st.args)
	now := value.NewTimestamp(began.UTC().UnixMicro())
	if st.explained != nil {
		return st.explain(ctx, tx, p, now)
	}
	st.verify = st.session.settings.Now()["verify"] == "on"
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
