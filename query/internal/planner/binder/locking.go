package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// FOR UPDATE and FOR SHARE become a plan.LockRows, to which the query passes the primary key of each locked table as hidden columns. As in
// PostgreSQL:
//
//   - A table that several clauses name gets the strongest lock, and NOWAIT takes precedence over SKIP LOCKED.
//   - A clause also applies to the subqueries and views in FROM, but not to WITH queries.
//   - A plain subquery leaves its locks to the query around it, which knows the rows that remain. Others lock their rows themselves.

// rowLockModes are the modes of the locking clauses.
var rowLockModes = map[pgquery.LockClauseStrength]lock.Mode{
	pgquery.LockClauseStrength_LCS_FORKEYSHARE: lock.KeyShared, pgquery.LockClauseStrength_LCS_FORSHARE: lock.Shared,
	pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE: lock.Exclusive, pgquery.LockClauseStrength_LCS_FORUPDATE: lock.KeyExclusive,
}

var waitPolicies = map[pgquery.LockWaitPolicy]plan.Wait{
	pgquery.LockWaitPolicy_LockWaitSkip: plan.SkipLocked, pgquery.LockWaitPolicy_LockWaitError: plan.NoWait,
}

// A lockingQuery collects the locks of one query while its FROM clause is bound. It is nil for a query to which no clause applies.
type lockingQuery struct {
	clauses []*pgquery.LockingClause
	// outer is the query from which it inherits the first of these; may be nil.
	outer *lockingQuery
	// lockable are the names of its tables, views and subqueries so far.
	lockable []string
	// locks and keys are those of the plan.LockRows.
	locks []plan.Lock
	keys  []*plan.Expr
}

// with returns l with the clauses of a query added.
func (l *lockingQuery) with(q *pgquery.SelectStmt) *lockingQuery {
	for _, n := range q.LockingClause {
		if l == nil {
			l = new(lockingQuery)
		}
		l.clauses = append(l.clauses, n.GetLockingClause())
	}
	return l
}

// item returns what the table, view or subquery with a name inherits, nil if no clause applies to it.
func (l *lockingQuery) item(name string) *lockingQuery {
	if l == nil {
		return nil
	}
	l.lockable = append(l.lockable, name)
	inner := &lockingQuery{outer: l}
	for _, c := range l.clauses {
		if appliesTo(c, name) {
			inner.clauses = append(inner.clauses, &pgquery.LockingClause{Strength: c.Strength, WaitPolicy: c.WaitPolicy})
		}
	}
	if inner.clauses == nil {
		return nil
	}
	return inner
}

// appliesWithin reports whether a clause names no item, or names a table or view of a join.
func (l *lockingQuery) appliesWithin(j *pgquery.JoinExpr) bool {
	return l != nil && slices.ContainsFunc([]*pgquery.Node{j.Larg, j.Rarg}, func(n *pgquery.Node) bool {
		if inner := n.GetJoinExpr(); inner != nil {
			return l.appliesWithin(inner)
		}
		r := cmp.Or(n.GetRangeVar(), n.GetRangeTableSample().GetRelation().GetRangeVar())
		name := cmp.Or(r.GetAlias().GetAliasname(), r.GetRelname())
		return slices.ContainsFunc(l.clauses, func(c *pgquery.LockingClause) bool { return appliesTo(c, name) })
	})
}

// appliesTo reports whether a clause applies to the item of FROM with a name.
func appliesTo(c *pgquery.LockingClause, name string) bool {
	return len(c.LockedRels) == 0 || slices.ContainsFunc(c.LockedRels, func(n *pgquery.Node) bool { return n.GetRangeVar().Relname == name })
}

// add adds the lock of a table whose primary key some expressions have.
func (l *lockingQuery) add(lock plan.Lock, key []*plan.Expr) {
	lock.Key = nil
	for _, e := range key {
		lock.Key, l.keys = append(lock.Key, len(l.keys)), append(l.keys, e)
	}
	l.locks = append(l.locks, lock)
}

// keyColumns returns the columns from which the keys are computed.
func (l *lockingQuery) keyColumns() (columns plan.ColumnSet) {
	for _, e := range l.keys {
		e.ReferencedColumns(columns.Add)
	}
	return columns
}

// lockTable adds the locks of the table t in FROM, whose source is src. item has the clauses that apply to it.
func (b *binder) lockTable(item *lockingQuery, t *catalog.Table, src *source) error {
	if t.IsMaterialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "cannot lock rows in materialized view %q", t.Name)
	}
	var l plan.Lock
	for _, c := range item.clauses {
		l.Mode, l.Wait = l.Mode.Join(rowLockModes[c.Strength]), max(l.Wait, waitPolicies[c.WaitPolicy])
	}
	l.Shared = !l.Mode.Conflicts(l.Mode)
	for _, key := range src.storedKeys(t) {
		l.Table = key.table
		item.outer.add(l, key.parts)
	}
	return b.admitRows(src, catalog.Update, true)
}

// bindLockingClause checks the locking clauses of a SELECT, and adds the keys to lock to its result as hidden columns.
func (b *binder) bindLockingClause(c *selectClauses, s *pgquery.SelectStmt, l *lockingQuery) error {
	if l == nil {
		return nil
	}
	if err := l.refuse(s, c.groups.grouped, c.series.series != nil, len(c.groups.windows.all) > 0); err != nil {
		return err
	}
	for _, clause := range l.clauses {
		for _, n := range clause.LockedRels {
			r := n.GetRangeVar()
			switch at := b.positionOf(r.Location); {
			case r.Schemaname != "" || r.Catalogname != "":
				return sqlstate.New(sqlstate.SyntaxError, "%s must specify unqualified relation names", lockName(clause)).At(at)
			case slices.Contains(l.lockable, r.Relname):
			case c.scope.hasSource(r.Relname):
				return sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be applied to %q, which is not a table", lockName(clause), r.Relname).At(at)
			default:
				return sqlstate.New(sqlstate.UndefinedTable, "relation %q in %s clause not found in FROM clause", r.Relname, lockName(clause)).At(at)
			}
		}
	}
	for i, e := range l.keys {
		key := namedColumn{id: b.newID(), typ: e.Type, hidden: true}
		c.out, c.exprs, l.keys[i] = append(c.out, key), append(c.exprs, e), plan.ColumnRef(key.id, key.typ)
	}
	return nil
}

// lockRows completes a query that has the keys of l as the last of its columns out. Only the outermost query keeps these in its result.
func (b *binder) lockRows(rel plan.Rel, out []namedColumn, s *pgquery.SelectStmt, l *lockingQuery, outermost bool) (plan.Rel, []namedColumn) {
	visible := out[:len(out)-len(l.keys)]
	limit, isLimited := rel.(*plan.Limit)
	if isPlain := len(s.LockingClause)+len(s.SortClause) == 0 && !isLimited && s.WithClause == nil; isPlain {
		for _, lock := range l.locks {
			l.outer.add(lock, l.keys[lock.Key[0]:][:len(lock.Key)])
		}
		return rel, visible
	}
	op := &plan.LockRows{Input: rel, Locks: l.locks, Keys: l.keys}
	for i := range op.Locks {
		op.Locks[i].Ordered = len(s.SortClause) > 0
		lock := op.Locks[i]
		if !outermost {
			lock.Key = nil
		}
		b.locks = append(b.locks, lock)
	}
	if isLimited {
		op.Input, limit.Input = limit.Input, op
	} else {
		rel = op
	}
	if outermost {
		return rel, out
	}
	result := &plan.Project{Input: rel}
	for _, c := range visible {
		result.Columns = append(result.Columns, plan.Computed{ID: c.id, Expr: plan.ColumnRef(c.id, plan.ColumnType(rel, c.id))})
	}
	return result, visible
}

// lockName returns the keywords of a locking clause, such as FOR UPDATE.
func lockName(c *pgquery.LockingClause) string {
	return map[pgquery.LockClauseStrength]string{
		pgquery.LockClauseStrength_LCS_FORKEYSHARE: "FOR KEY SHARE", pgquery.LockClauseStrength_LCS_FORSHARE: "FOR SHARE",
		pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE: "FOR NO KEY UPDATE", pgquery.LockClauseStrength_LCS_FORUPDATE: "FOR UPDATE",
	}[c.Strength]
}

// refuse returns an error if a locking clause applies to a query whose result rows do not correspond to rows of a table.
func (l *lockingQuery) refuse(q *pgquery.SelectStmt, grouped, series, windows bool) error {
	var what string
	switch {
	case l == nil:
		return nil
	case q.Op != pgquery.SetOperation_SETOP_NONE:
		what = "is not allowed with UNION/INTERSECT/EXCEPT"
	case len(q.ValuesLists) > 0 && len(q.LockingClause) > 0:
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
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s %s", lockName(l.clauses[0]), what)
}
