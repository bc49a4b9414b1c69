package query

import (
	"context"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
)

// Data-modifying WITH queries, as in WITH gone AS (DELETE ... RETURNING *) INSERT ..., share the command of their statement. So all parts
// read the rows as they were before it, a row that one part has changed is left alone by the others, and the AFTER triggers fire at the
// end. As in PostgreSQL, the queries whose rows the statement reads run before it, and the others after it, the last one first.

// A withRun runs the parts of a statement whose WITH clause changes rows.
type withRun struct {
	outer *statement // its request gets the results of the queries that have run
	with  *pgquery.WithClause
	// shared marks the queries that only read, but must run once for all parts because each run could return other rows.
	shared []bool
	held   exec.Hold // counts these results
}

// runWithCTEChanges runs a statement whose WITH clause changes rows. p is the plan of the entire statement.
func (st *statement) runWithCTEChanges(ctx context.Context, p *compiled) (*Result, error) {
	defer func(whole request) { st.request = whole }(st.request)
	w, c := &withRun{outer: st}, st.command
	ctx = st.session.writing(ctx, c.began) // the rows of the parts may be written after these have ended
	defer w.held.Release()
	defer st.session.leaveFrame(st.session.enterFrame())
	n, err := st.syntaxTree(false)
	if err != nil {
		return nil, err
	}
	n = proto.CloneOf(n)
	st.key, st.node, st.types = nil, n, p.query.Params[:len(st.args):len(st.args)]
	clause := syntax.WithClause(n)
	w.with, *clause, c.hasParts = *clause, nil, true
	if c.pin(true); p.change != nil {
		err = c.beginChange(ctx, p.change)
	}
	read := w.readBy(n, len(w.with.Ctes))
	w.findShared(p.schema, read)
	if err == nil {
		err = w.runParts(ctx, read)
	}
	if err != nil {
		return nil, err
	}
	*clause = w.only(read)
	r, err := st.planAndRun(ctx, c.tx, nil, c.began)
	for i := len(w.with.Ctes) - 1; err == nil && i >= 0; i-- {
		if c.queueStatementTriggers(); w.isWaiting(i) {
			err = w.runParts(ctx, append(w.readBy(w.query(i), i), i))
		}
	}
	if err == nil {
		err = c.finish(ctx, st)
	}
	return r, err
}

func (w *withRun) query(i int) *pgquery.Node { return w.with.Ctes[i].GetCommonTableExpr().Ctequery }

// isWaiting reports whether a query of the clause runs by itself, and has not run.
func (w *withRun) isWaiting(i int) bool { return w.query(i).GetSelectStmt() == nil || w.shared[i] }

// findShared sets w.shared. read are the queries that the main statement reads.
func (w *withRun) findShared(schema *catalog.Schema, read []int) {
	readers := make([]int, len(w.with.Ctes))
	for i := range readers {
		if w.query(i).GetSelectStmt() == nil {
			read = append(slices.Clip(read), w.readBy(w.query(i), i)...)
		}
	}
	for _, i := range read {
		readers[i]++
	}
	w.shared = make([]bool, len(readers))
	for i, n := range readers {
		q := w.query(i)
		recursive := w.with.Recursive && syntax.RefersTo(q, w.with.Ctes[i].GetCommonTableExpr().Ctename)
		w.shared[i] = n > 1 && q.GetSelectStmt() != nil && !recursive && mayVary(schema, q)
	}
}

// mayVary reports whether a query has a limit, or calls a function that may be volatile.
func mayVary(schema *catalog.Schema, query *pgquery.Node) (varies bool) {
	parse.Walk(query.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.SelectStmt:
			varies = varies || n.LimitCount != nil || n.LimitOffset != nil || len(n.LockingClause) > 0
		case *pgquery.FuncCall:
			namespace, name := parse.QualifiedName(n.Funcname)
			varies = varies || slices.ContainsFunc(function.Scalars(name), func(f *function.Scalar) bool { return f.Volatile }) ||
				slices.ContainsFunc(schema.VisibleFunctions(namespace, name), func(f *catalog.Function) bool { return f.Volatility == "volatile" })
		}
		return !varies
	})
	return varies
}

// readBy returns the positions of the first count queries that a statement refers to, also through others, in ascending order.
func (w *withRun) readBy(n *pgquery.Node, count int) (list []int) {
	readers := []*pgquery.Node{n}
	for i := count - 1; i >= 0; i-- {
		name := w.with.Ctes[i].GetCommonTableExpr().Ctename
		if slices.ContainsFunc(readers, func(n *pgquery.Node) bool { return syntax.RefersTo(n, name) }) {
			list, readers = append(list, i), append(readers, w.query(i))
		}
	}
	slices.Reverse(list)
	return list
}

// only returns the clause with some of its queries, nil for none.
func (w *withRun) only(positions []int) *pgquery.WithClause {
	if len(positions) == 0 {
		return nil
	}
	c := &pgquery.WithClause{Recursive: w.with.Recursive, Location: w.with.Location}
	for _, i := range positions {
		c.Ctes = append(c.Ctes, w.with.Ctes[i])
	}
	return c
}

// planFactor is about how many times their size the RETURNING rows of a WITH query take as constants in another part's plan.
const planFactor = 2

// runParts runs those of some queries that are waiting, and replaces them by their results.
func (w *withRun) runParts(ctx context.Context, positions []int) error {
	st := w.outer
	for _, i := range positions {
		if !w.isWaiting(i) {
			continue
		}
		with := w.only(append(w.readBy(w.query(i), i), i))
		part, around := st.part(binder.ChangingWithQuery(with, len(with.Ctes)-1)), st.asParent(byWithClause, st.command.tx, st.command.began)
		part.sharesNode = false
		around.explained = st.explained.addPart(w.with.Ctes[i].GetCommonTableExpr().Ctename)
		r, err := st.session.execute(ctx, part, around, toMemory{})
		st.session.enterFrame() // its rows are pending until the statement ends
		if err == nil {
			st.session.running.held.Release() // w.held counts the rows from here on
			err = w.held.Resize(st.session.engine.runner.Memory, w.held.Bytes()+planFactor*rowsource.BoxedRowBytes(r.Rows))
		}
		if err != nil {
			return err
		}
		st.returned = append(slices.Clip(st.returned), binder.SubqueryResult{Columns: r.Columns, Rows: r.Rows})
		w.with, w.shared[i] = binder.ReplaceWithQuery(w.with, i, len(st.returned)), false
	}
	return nil
}

// explainParts plans the WITH queries of a statement that change rows, for an EXPLAIN that runs nothing. p is the plan of the whole.
func (st *statement) explainParts(ctx context.Context, tx *txn.Tx, p *compiled, began time.Time) error {
	if !p.query.bound.Changes || st.explained.json {
		return nil
	}
	n, err := st.syntaxTree(false)
	if err != nil {
		return err
	}
	part, with := st.part(nil), *syntax.WithClause(n)
	part.types, st.explained.parts = p.query.Params[:len(st.args):len(st.args)], nil
	for i, e := range with.Ctes {
		if e.GetCommonTableExpr().Ctequery.GetSelectStmt() != nil {
			continue
		}
		around := st.asParent(byWithClause, tx, began)
		around.explained = st.explained.addPart(e.GetCommonTableExpr().Ctename)
		part.node = binder.ChangingWithQuery(with, i)
		if _, err := st.session.execute(ctx, part, around, toMemory{}); err != nil {
			return err
		}
		planned := around.explained.plan
		part.returned = append(slices.Clip(part.returned), binder.SubqueryResult{Columns: planned.columns(planned.query.Query)})
		with = binder.ReplaceWithQuery(with, i, len(part.returned))
	}
	return nil
}
