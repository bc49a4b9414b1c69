package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// The plan takes no locks. For FOR UPDATE and FOR SHARE it returns the primary key of each locked table as hidden columns,
// and the session locks those rows. As in PostgreSQL, a table that several clauses name gets the strongest lock, and
// NOWAIT takes precedence over SKIP LOCKED.

// rowLockModes are the modes of the locking clauses.
var rowLockModes = map[pgquery.LockClauseStrength]lock.Mode{
	pgquery.LockClauseStrength_LCS_FORKEYSHARE: lock.KeyShared, pgquery.LockClauseStrength_LCS_FORSHARE: lock.Shared,
	pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE: lock.Exclusive, pgquery.LockClauseStrength_LCS_FORUPDATE: lock.KeyExclusive,
}

// locking binds the locking clauses of a query. It returns the locks, and hidden columns with the primary keys
// of the rows to lock. exprs has the expression of each hidden column.
func (b *binder) locking(s *scope, q *pgquery.SelectStmt, outermost bool) (list []plan.Lock, out []namedColumn, exprs []*plan.Expr, err error) {
	locks := map[*source]*plan.Lock{}
	var order []*source
	for _, n := range q.LockingClause {
		c := n.GetLockingClause()
		tables, err := b.lockedSources(s, q, c)
		if err != nil {
			return nil, nil, nil, err
		}
		for _, src := range tables {
			l := locks[src]
			if l == nil {
				l = &plan.Lock{Ordered: len(q.SortClause) > 0}
				if l.Table, err = b.lockedTable(src); err != nil {
					return nil, nil, nil, err
				}
				locks[src], order = l, append(order, src)
			}
			l.Mode = l.Mode.Join(rowLockModes[c.Strength])
			l.Shared = !l.Mode.Conflicts(l.Mode)
			l.Wait = max(l.Wait, map[pgquery.LockWaitPolicy]plan.Wait{
				pgquery.LockWaitPolicy_LockWaitSkip: plan.SkipLocked, pgquery.LockWaitPolicy_LockWaitError: plan.NoWait,
			}[c.WaitPolicy])
		}
	}
	for _, src := range order {
		l := locks[src]
		if outermost && src.view == nil { // lockedTable has recorded the privileges for a view
			b.requirePrivilege(l.Table, catalog.MayUpdate)
		}
		if err := b.admitRows(src, catalog.Update, true); err != nil {
			return nil, nil, nil, err
		}
		for _, key := range src.storedKeys(l.Table) {
			l.Table, l.Key = key.table, nil
			for _, e := range key.parts {
				l.Key = append(l.Key, len(out))
				out, exprs = append(out, namedColumn{id: b.newID(), typ: e.Type, hidden: true}), append(exprs, e)
			}
			list = append(list, *l)
		}
	}
	return list, out, exprs, nil
}

// A lockedView is a view whose rows a query may lock. through leads to its table; both are nil unless the view is simple.
type lockedView struct {
	view, table *catalog.Table
	through     viewChain
}

// A viewAccess says how the views in a FROM clause are bound.
type viewAccess uint8

const (
	readViews viewAccess = iota
	lockViews            // the query has a locking clause, which needs the keys of their tables
)

func viewAccessOf(s *pgquery.SelectStmt) viewAccess {
	if len(s.LockingClause) > 0 {
		return lockViews
	}
	return readViews
}

// fromLockedView is fromView for a query with a locking clause. The source of a simple view begins with the columns of its table.
func (b *binder) fromLockedView(v *catalog.Table, r *pgquery.RangeVar) (rel plan.Rel, sources []*source, err error) {
	defer func(changed viewChain) { b.through = changed }(b.through)
	b.through = nil
	locked := &lockedView{view: v}
	if t, readOnly := b.changedTable(r, catalog.Select); readOnly == nil {
		locked.table, locked.through = t, b.through
		rel, sources, err = b.scanThroughViews(t, r)
	} else {
		rel, sources, err = b.fromView(v, r)
	}
	if err == nil {
		sources[0].view = locked
	}
	return rel, sources, err
}

// lockedTable returns the table whose rows are locked for a source. For a view it records the privileges that this needs.
func (b *binder) lockedTable(src *source) (*catalog.Table, error) {
	switch v := src.view; {
	case v == nil && src.table.IsMaterialized():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot lock rows in materialized view %q", src.table.Name)
	case v == nil:
		return src.table, nil
	case v.table == nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "locking rows of view %q, which is not automatically updatable, is not supported", v.view.Name).
			With("", "Use OF to name the tables to lock.")
	}
	defer func(changed viewChain) { b.through = changed }(b.through)
	b.through = src.view.through
	b.requireOnTarget(src.view.table, catalog.MayUpdate)
	return src.view.table, nil
}

// lockedSources returns the tables and views that a locking clause names, or all tables of the query.
func (b *binder) lockedSources(s *scope, q *pgquery.SelectStmt, c *pgquery.LockingClause) (list []*source, err error) {
	clause := lockName(c)
	if len(c.LockedRels) == 0 {
		for _, n := range q.FromClause {
			if hasSubquery(n) {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of a query in FROM is not supported", clause).With("", "Use OF to name the tables to lock.")
			}
		}
		return slices.DeleteFunc(slices.Clone(s.sources), func(src *source) bool { return src.table == nil && src.view == nil }), nil
	}
	for _, n := range c.LockedRels {
		r := n.GetRangeVar()
		at := b.positionOf(r.Location)
		if r.Schemaname != "" || r.Catalogname != "" {
			return nil, sqlstate.New(sqlstate.SyntaxError, "%s must specify unqualified relation names", clause).At(at)
		}
		i := slices.IndexFunc(s.sources, func(src *source) bool { return src.name == r.Relname })
		switch {
		case i < 0:
			return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q in %s clause not found in FROM clause", r.Relname, clause).At(at)
		case s.sources[i].table == nil && s.sources[i].view == nil:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be applied to %q, which is not a table", clause, r.Relname).At(at)
		}
		list = append(list, s.sources[i])
	}
	return list, nil
}

// hasSubquery reports whether an item of FROM contains a subquery or a join with an alias.
func hasSubquery(n *pgquery.Node) bool {
	if j := n.GetJoinExpr(); j != nil {
		return j.Alias != nil || hasSubquery(j.Larg) || hasSubquery(j.Rarg)
	}
	return n.GetRangeSubselect() != nil
}

// lockName returns the keywords of a locking clause, such as FOR UPDATE.
func lockName(c *pgquery.LockingClause) string {
	return map[pgquery.LockClauseStrength]string{
		pgquery.LockClauseStrength_LCS_FORKEYSHARE: "FOR KEY SHARE", pgquery.LockClauseStrength_LCS_FORSHARE: "FOR SHARE",
		pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE: "FOR NO KEY UPDATE", pgquery.LockClauseStrength_LCS_FORUPDATE: "FOR UPDATE",
	}[c.Strength]
}

// refuseLocking returns an error if the query has a locking clause, but its result rows do not correspond to
// rows of a table.
func refuseLocking(q *pgquery.SelectStmt, grouped, series, windows bool) error {
	var what string
	switch {
	case len(q.LockingClause) == 0:
		return nil
	case q.Op != pgquery.SetOperation_SETOP_NONE:
		what = "is not allowed with UNION/INTERSECT/EXCEPT"
	case len(q.ValuesLists) > 0:
		what = "cannot be applied to VALUES"
	case len(q.DistinctClause) > 0:
		what = "is not allowed with DISTINCT clause"
	case len(q.GroupClause) > 0:
		what = "is not allowed with GROUP BY clause"
	case q.HavingClause != nil:
		what = "is not allowed with HAVING clause"
	case grouped:
		what = "is not allowed with aggregate functions"
	case windows:
		what = "is not allowed with window functions"
	case series:
		what = "is not allowed with set-returning functions in the target list"
	default:
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s %s", lockName(q.LockingClause[0].GetLockingClause()), what)
}

// deferLimit raises a limit, so that spare rows can replace those that SKIP LOCKED leaves out. It adds the
// original count and offset as hidden columns, because the session applies them after it has locked the rows. A
// null count means no limit.
func (b *binder) deferLimit(l *plan.Limit, out []namedColumn) (plan.Rel, []namedColumn) {
	long := value.Type{Kind: value.Int8}
	number := func(e *plan.Expr, fallback value.Value) *plan.Expr {
		if e == nil {
			return &plan.Expr{Op: plan.Constant, Type: long, Value: fallback}
		}
		return &plan.Expr{Op: plan.Coalesce, Type: long, Args: []*plan.Expr{e, {Op: plan.Constant, Type: long, Value: fallback}}}
	}
	count, offset := number(l.Count, value.Value{}), number(l.Offset, value.NewInt(value.Int8, 0))
	sum := func(x, y *plan.Expr) *plan.Expr {
		return &plan.Expr{Op: plan.Calculate, Type: long, N: int(value.Add), Args: []*plan.Expr{plan.ClampCount(x), plan.ClampCount(y)}}
	}
	raised := &plan.Limit{Input: l.Input}
	if l.Count != nil {
		raised.Count = sum(sum(l.Count, offset), b.sessionValue(system.Spare, 0))
	}
	p := &plan.Project{Input: raised, Columns: make([]plan.Computed, 0, len(out)+2)}
	for _, c := range out {
		p.Columns = append(p.Columns, plan.Computed{ID: c.id, Expr: plan.ColumnRef(c.id, c.typ)})
	}
	for _, e := range []*plan.Expr{count, offset} {
		c := namedColumn{id: b.newID(), typ: long, hidden: true}
		p.Columns, out = append(p.Columns, plan.Computed{ID: c.id, Expr: e}), append(out, c)
	}
	return p, out
}
