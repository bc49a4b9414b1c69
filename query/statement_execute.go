package query

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// writing returns a context in which CHECK constraints see the session's settings, and began as now().
func (s *Session) writing(ctx context.Context, began time.Time) context.Context {
	return plexec.WithWritingSession(ctx, plexec.WritingSession{Began: began, Settings: s.settings.Now()})
}

// beginExecution prepares to run the query of a plan. It decides whether rows are locked while they are read, and
// fires the BEFORE STATEMENT triggers.
func (st *statement) beginExecution(ctx context.Context, tx *txn.Tx, p *compiled) error {
	c := p.change
	if tx != nil && ((c != nil && c.Old) || len(p.query.Locks) > 0) {
		if err := st.session.engine.checkLockMemory(tx); err != nil {
			return err
		}
	}
	if tx != nil {
		if err := st.session.admitGrowth(ctx, tx); err != nil {
			return err
		}
	}
	if err := st.beginLocks(ctx, tx, p); err != nil {
		return err
	}
	if st.command == nil {
		return nil
	}
	if c != nil && st.kind != byTruncate {
		st.command.pin(st.command.hasParts || p.readsLater || plan.Reads(p.query.Rel))
		if err := st.command.beginChange(ctx, c); err != nil {
			return err
		}
	}
	st.command.pin(st.command.hasParts || p.readsLater)
	return nil
}

// runUncached optimizes and runs a bound query, without the plan cache. It rewrites q for the session's text style.
func (st *statement) runUncached(ctx context.Context, tx *txn.Tx, q *plan.Query, now value.Value, into *outlet) ([][]value.Value, error) {
	st.values = append(slices.Clip(st.args), st.session.factValues(q.Facts)...)
	r, err := st.optimizeForSession(ctx, q, st.values)
	if err != nil {
		return nil, err
	}
	if q.Procedures {
		schema, err := st.session.schemaFor(ctx, tx)
		if err != nil {
			return nil, err
		}
		defer st.beginCommand(tx, schema, q.Tables, time.UnixMicro(now.Int())).end()
		st.command.pin(plan.Reads(r.Rel))
	}
	return st.runQuery(ctx, tx, r, now, into)
}

// castParameter converts a parameter to its type in a plan. now is the start of the transaction.
func (s *Session) castParameter(v value.Value, t value.Type, now value.Value) (value.Value, error) {
	if v.Kind() == value.Text && t.Kind != value.Text && t.Contains(func(k value.Kind) bool { return k.Info().HasClock || k == value.Interval }) {
		locale := s.Locale()
		locale.Now = now.Int()
		return value.ParseIn(v.Text(), t, locale)
	}
	if t.Domain != 0 {
		return value.Assign(v, t) // for the length of its base type
	}
	return value.Cast(v, t)
}

// runQuery casts the arguments to the parameter types of an optimized query, runs it, and returns the rows that the outlet has not taken.
func (st *statement) runQuery(ctx context.Context, tx *txn.Tx, q *plannedQuery, now value.Value, into *outlet) ([][]value.Value, error) {
	if nested := st.session.nestedPlans; nested != nil && st.report == nil && len(q.bound.Tables) > 0 {
		if report := nested.reportFor(st, q); report != nil {
			return st.runReported(ctx, tx, q, now, into, report)
		}
	}
	if st.verify && st.report != nil && isVerifiable(q) {
		if err := st.verifyUnreported(ctx, tx, q, now); err != nil {
			return nil, err
		}
	}
	params, err := st.castArguments(q.Params, now)
	if err != nil {
		return nil, err
	}
	q.countScans(&st.session.db.counters)
	toCursor := into.cursor != nil && !st.verify && q.Hidden == 0
	rows, err := [][]value.Value(nil), exec.ErrNeedsProgram
	needsBatches := toCursor || (q.drawsMany && !st.session.engine.runner.IsSingleNode())
	if p := cmp.Or(q.rowPlan, q.pagePlan); p != nil && st.report == nil && !needsBatches {
		st.locks.MayRepeat = p == q.pagePlan
		rows, err = st.runRowPlan(ctx, tx, p, params, now)
	}
	if errors.Is(err, exec.ErrNeedsProgram) {
		st.locks.Restart()
		rows, err = st.runProgram(ctx, tx, q, params, now, into)
	}
	if st.locks.Found != nil && !tx.PerStatement() {
		st.session.running.lockedKeys = st.locks.Found
	}
	if err == nil && st.verify {
		err = st.verifyResult(ctx, tx, q, params, now, rows)
	}
	return rows, err
}

// castArguments returns the arguments as values of the types of a query's parameters.
func (st *statement) castArguments(types []value.Type, now value.Value) ([]value.Value, error) {
	if len(types) != len(st.values) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "bind message supplies %d parameters, but the statement requires %d", len(st.values), len(types))
	}
	params, copied := st.values, false
	for i, t := range types {
		if st.embedded != nil && i < len(st.types) && st.types[i] == t { // a cast would copy an array or a record
			continue
		}
		v, err := st.session.castParameter(params[i], t, now)
		if err != nil {
			return nil, st.withArgumentPosition(err, i)
		}
		if v == params[i] { // the usual case needs no copy
			continue
		}
		if !copied {
			params, copied = slices.Clone(params), true
		}
		params[i] = v
	}
	return params, nil
}

// runRowPlan runs a query one row at a time. Its few rows stay in memory.
func (st *statement) runRowPlan(ctx context.Context, tx *txn.Tx, p *exec.RowPlan, params []value.Value, now value.Value) ([][]value.Value, error) {
	s := st.session
	rows, err := st.evalRowPlan(ctx, rowsource.Transaction{Runner: s.engine.runner, Tx: tx, Before: st.readsBefore(), Locks: &st.locks}, p, params, now)
	if err != nil || !s.Streams {
		return rows, err
	}
	collector := rowsource.Collector{Runner: s.engine.runner, Held: &s.running.held}
	return rows, collector.Reserve(rowsource.BoxedRowBytes(rows))
}

// evalRowPlan returns the rows of a row-at-a-time plan.
func (st *statement) evalRowPlan(ctx context.Context, from rowsource.Transaction, p *exec.RowPlan, params []value.Value, now value.Value) ([][]value.Value, error) {
	in := exec.Input{Params: params, Now: now, Memory: st.session.engine.runner.Memory}
	if len(params) == len(st.values) { // the further ones of a stage are no variables
		in.Variables = st.variables
	}
	if p.CallsSession() && st.command != nil {
		in.Calls = st.command.call
	} else if p.CallsSession() {
		in.Calls = st.session.callSession
	}
	return from.RunRowPlan(ctx, p, &in)
}

// readsBefore returns the command whose writes, and later ones, the statement's queries do not see. It is 0 if they see all.
func (st *statement) readsBefore() txn.Command {
	if st.command != nil {
		return st.command.before
	}
	return st.before
}

// rowSource returns the source of a program of the statement.
func (st *statement) rowSource(tx *txn.Tx) rowsource.Transaction {
	r := st.session.engine.runner
	from := rowsource.Transaction{Runner: r, Tx: tx, Before: st.readsBefore(), Calls: st.session.callSession, Statistics: st.statistics}
	if st.command != nil {
		from.Calls, from.CallRows = st.command.call, st.command.callForRows
	}
	return from
}

// sharedSpools returns where the plans of the statement keep the rows that they share.
func (st *statement) sharedSpools() *exec.Spools {
	if st.command != nil && st.command.hasParts {
		return st.command.spools
	}
	if st.spools == nil {
		st.spools = new(exec.Spools)
	}
	return st.spools
}

// runProgram runs a query in the vectorized executor.
func (st *statement) runProgram(ctx context.Context, tx *txn.Tx, q *plannedQuery, params []value.Value, now value.Value, into *outlet) ([][]value.Value, error) {
	from := st.rowSource(tx)
	from.Locks = &st.locks
	if q.program.NeedsSpools(false) {
		from.Spools = st.sharedSpools()
	}
	collector := rowsource.Collector{Runner: st.session.engine.runner, Each: into.each, Changes: q.Hidden > 0}
	switch {
	case st.verify || q.Hidden > 0: // the rows stay in memory, to be compared or to lose their hidden columns
	case into.cursor != nil:
		from.Spool = into.cursor.Rows.Spool
	case into.changed != nil:
		collector.Overflow, collector.MaxBytes, collector.Changes = &into.changed.More, st.session.engine.runner.ChangeBytes, true
	case into.streams && st.session.Streams:
		collector.Overflow, collector.IsResult = &st.session.running.unread, true
	}
	if st.session.Streams { // other callers have asked for all rows in memory
		collector.Held = &st.session.running.held
	}
	if collector.Overflow == nil && from.Spool == nil && (q.Hidden > 0 || !st.reads) { // FOR UPDATE locks each row
		collector.ExtraRowBytes = rowwriter.LockBytes
	}
	admitter := rowsource.Admitter(queryAdmitter{st.session})
	if collector.Changes {
		admitter = changeAdmitter{queryAdmitter{st.session}}
	}
	rows, err := from.CollectRows(ctx, q.program, params, now, st.report, &collector, admitter)
	if err != nil {
		return nil, err
	}
	return rows, st.session.grant.endReading(ctx, &collector)
}

// withArgumentPosition adds the position of the constant to an error of an argument, if the argument is a lifted
// constant.
func (st *statement) withArgumentPosition(err error, arg int) error {
	i := arg - len(st.args)
	isLifted := st.planned != nil && i >= 0 && i < len(st.planned.lifted)
	if known, ok := errors.AsType[*sqlstate.Error](err); ok && isLifted {
		l := st.planned.lifted[i]
		at := st.scan.Constants[l.index].Start
		if l.negative {
			at = strings.LastIndexByte(st.sql[:at], '-')
		}
		return known.At(utf8.RuneCountInString(st.sql[:at]) + 1)
	}
	return err
}
