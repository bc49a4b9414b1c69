package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A MERGE is planned like an UPDATE of the source's left join with the target. Each row has the first WHEN clause that applies to it, and
// the new row is a CASE over that.

// A mergeClause is a bound WHEN clause.
type mergeClause struct {
	applies *plan.Expr
	event   catalog.Event // empty for DO NOTHING
	next    []*plan.Expr  // nil without a new row
	// records are the columns that next needs: see assignments.
	records []plan.Computed
}

func (b *binder) bindMerge(s *pgquery.MergeStmt) (*Change, error) {
	w, err := b.bindMergedRows(s)
	if err != nil {
		return nil, err
	}
	t := w.table
	clauses, err := b.mergeClauses(w, s.MergeWhenClauses)
	if err != nil {
		return nil, err
	}
	integer := func(n int) *plan.Expr {
		return &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, int64(n))}
	}
	first, events := &plan.Expr{Op: plan.Case, Type: value.Type{Kind: value.Int4}}, make([]catalog.Event, len(clauses))
	for i, c := range clauses {
		if events[i] = c.event; c.event != "" {
			first.Args = append(first.Args, c.applies, integer(i))
		} else {
			first.Args = append(first.Args, c.applies, &plan.Expr{Op: plan.Constant, Type: first.Type})
		}
	}
	first.Args = append(first.Args, &plan.Expr{Op: plan.Constant, Type: first.Type})
	old := w.target.columns[:len(t.Columns)]
	p, chosen := keepColumns(w.rel, old, w.scope.sources), plan.ColumnRef(b.newID(), first.Type)
	p.Columns = append(p.Columns, plan.Computed{ID: chosen.ID, Expr: first})
	ifChosen := func(n int, e, otherwise *plan.Expr) *plan.Expr {
		isChosen := &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Test: plan.Equal, Args: []*plan.Expr{chosen, integer(n)}}
		return &plan.Expr{Op: plan.Case, Type: otherwise.Type, Args: []*plan.Expr{isChosen, e, otherwise}}
	}
	var records []plan.Computed
	for n, c := range clauses {
		for _, r := range c.records {
			records = append(records, plan.Computed{ID: r.ID, Expr: ifChosen(n, r.Expr, &plan.Expr{Op: plan.Constant, Type: r.Expr.Type})})
		}
	}
	next := make([]*plan.Expr, len(old))
	for i, o := range old {
		next[i] = plan.ColumnRef(o.id, o.typ)
		for n, c := range clauses {
			if c.next != nil && (c.next[i].Op != plan.Column || c.next[i].ID != o.id) {
				next[i] = ifChosen(n, c.next[i], next[i])
			}
		}
	}
	clause := &scope{sources: []*source{{columns: []namedColumn{{name: "*clause*", id: chosen.ID, typ: chosen.Type}}}}}
	rel := &plan.Filter{Input: p, Cond: plan.Negation(&plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{chosen}})}
	if g := b.targetGuard(t); g != nil {
		tests, err := b.testsByClause(g, old, events, chosen, mergedRowRule, catalog.Insert)
		if err != nil {
			return nil, err
		}
		rel = &plan.Filter{Input: rel, Cond: requireTests(tests)}
	}
	c, err := b.buildChange(&Change{Table: t, Merges: events}, withComputed(rel, records), old, next, clause, s.Relation, nil)
	if err == nil {
		c.Once = true // a repeated row is an error
		c.Sets, err = b.updatedColumns(t, next)
	}
	return c, err
}

// updatedColumns returns the columns that the UPDATE actions of a MERGE assign, and those that are generated from them.
func (b *binder) updatedColumns(t *catalog.Table, row []*plan.Expr) (sets []int, err error) {
	isAssigned := func(i int) bool { return slices.Contains(b.assigned, i) }
	for i := 0; err == nil && i < len(t.Columns); i++ {
		var reads []int
		if t.Columns[i].Generated != "" {
			_, reads, err = b.generatedValue(t, i, row)
		}
		if isAssigned(i) || slices.ContainsFunc(reads, isAssigned) {
			sets = append(sets, i)
		}
	}
	return sets, err
}

// bindMergedRows binds the join of a MERGE. The target is the first source of its scope.
//
// The join is a left join from the source, because WHEN NOT MATCHED needs the source rows without a target row.
func (b *binder) bindMergedRows(s *pgquery.MergeStmt) (*changedRows, error) {
	t, err := b.table(s.Relation)
	switch {
	case err != nil:
		return nil, err
	case t.IsPartitioned() && !s.Relation.Inh:
		return nil, b.unsupported(s.Relation, "MERGE into ONLY a partitioned table")
	case len(s.ReturningList) > 0:
		return nil, b.unsupported(s.Relation, "MERGE with RETURNING")
	}
	b.names.addTarget(s.Relation, t)
	in := &scope{}
	if s.WithClause != nil {
		if err := b.bindWithOfChange(in, s, s.WithClause); err != nil {
			return nil, err
		}
	}
	from, sources, err := b.from(in, s.SourceRelation, nil)
	if err != nil {
		return nil, err
	}
	b.requirePrivilege(t, 0) // so that ON and the conditions of WHEN record the columns that they read
	target, targetSources, err := b.scan(t, s.Relation)
	if err == nil {
		markTarget(targetSources[0])
		b.names.addTargetRow(s.Relation, targetSources[0])
		err = b.admitRows(targetSources[0], "", b.changeReadsRows())
	}
	if err != nil {
		return nil, err
	}
	in.sources, in.place = append(targetSources, sources...), "JOIN conditions"
	if err := refuseDuplicates(in.sources); err != nil {
		return nil, err
	}
	on, err := b.condition(in, s.JoinCondition, "JOIN/ON")
	b.family = targetSources[0].family
	return &changedRows{shapeOf(t, b.family), &plan.Join{Kind: plan.Left, Left: from, Right: target, On: on}, in.sources[0], in}, err
}

// mergeClauses binds the WHEN clauses. Those for rows without a match cannot refer to the target.
func (b *binder) mergeClauses(w *changedRows, list []*pgquery.Node) (clauses []mergeClause, err error) {
	t, unconditional := w.table, map[bool]bool{}
	key := w.target.identity()[0]
	for _, n := range list {
		when := n.GetMergeWhenClause()
		matched := when.MatchKind == pgquery.MergeMatchKind_MERGE_WHEN_MATCHED
		switch {
		case when.MatchKind == pgquery.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_SOURCE:
			return nil, b.unsupported(when, "WHEN NOT MATCHED BY SOURCE")
		case unconditional[matched]:
			return nil, sqlstate.New(sqlstate.SyntaxError, "unreachable WHEN clause specified after unconditional WHEN clause")
		}
		// A key column is never null in a stored row, so it is null exactly if the left join found no match.
		s, c := w.others(), mergeClause{applies: &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{key}}}
		if matched {
			s, c.applies = w.scope, plan.Negation(c.applies)
		}
		s.place = "MERGE"
		if unconditional[matched] = when.Condition == nil; when.Condition != nil {
			condition, err := b.condition(s, when.Condition, "WHEN")
			if err != nil {
				return nil, err
			}
			c.applies = &plan.Expr{Op: plan.Case, Type: plan.Boolean, Args: []*plan.Expr{c.applies, condition, {Op: plan.Constant, Type: plan.Boolean}}} // only computed for its rows
		}
		if err = b.mergeAction(&c, t, s, when); err != nil {
			return nil, err
		}
		clauses = append(clauses, c)
	}
	return clauses, nil
}

// mergeAction binds the action of a WHEN clause into c, and records the privilege that it needs.
func (b *binder) mergeAction(c *mergeClause, t *catalog.Table, s *scope, when *pgquery.MergeWhenClause) (err error) {
	switch when.CommandType {
	case pgquery.CmdType_CMD_UPDATE:
		b.requirePrivilege(t, catalog.MayUpdate)
		c.event = catalog.Update
		c.next, c.records, err = b.assignments(t, s, when.TargetList)
	case pgquery.CmdType_CMD_DELETE:
		b.requirePrivilege(t, catalog.MayDelete)
		c.event = catalog.Delete
	case pgquery.CmdType_CMD_INSERT:
		b.requirePrivilege(t, catalog.MayInsert)
		c.event = catalog.Insert
		c.next, err = b.mergeInsert(t, s, when)
	default:
		b.requirePrivilege(t, catalog.MaySelect)
	}
	return err
}

// mergeInsert binds the INSERT action of a WHEN clause, and returns an expression for each column of t.
func (b *binder) mergeInsert(t *catalog.Table, s *scope, when *pgquery.MergeWhenClause) ([]*plan.Expr, error) {
	into, err := b.insertColumns(t, when.TargetList)
	switch {
	case err != nil:
		return nil, err
	case len(when.Values) > len(into):
		return nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more expressions than target columns")
	case len(when.Values) < len(when.TargetList):
		return nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more target columns than expressions")
	}
	next := make([]*plan.Expr, len(t.Columns))
	for i, n := range when.Values {
		c := &t.Columns[into[i]]
		b.requirePrivilege(t, catalog.MayInsert, into[i])
		switch {
		case len(when.TargetList) > 0 && isPart(when.TargetList[i]) && c.Generated == "":
			if next[into[i]], err = b.assignSubscripts(s, orNull(next[into[i]], c), when.TargetList[i].GetResTarget(), n); err != nil {
				return nil, err
			}
			continue
		case n.GetSetToDefault() != nil, c.Identity != "" && when.Override == pgquery.OverridingKind_OVERRIDING_USER_VALUE:
			continue
		case c.Generated != "", c.Identity == catalog.Always && when.Override != pgquery.OverridingKind_OVERRIDING_SYSTEM_VALUE:
			return nil, errInsertGenerated(c)
		}
		e, err := b.expr(s, n)
		if err == nil {
			next[into[i]], err = b.assign(e, c)
		}
		if err != nil {
			return nil, err
		}
	}
	for i := 0; err == nil && i < len(next); i++ {
		if next[i] == nil {
			next[i], err = b.defaultOrNull(&t.Columns[i])
		}
	}
	return next, err
}
