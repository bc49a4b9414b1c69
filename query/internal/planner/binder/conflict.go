package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Conflict is the ON CONFLICT clause of an INSERT.
type Conflict struct {
	// Keys are the keys that are checked, by their position in Table.Entries.
	Keys     []int
	rows     *plan.Values // of Update
	named    string       // the constraint of ON CONSTRAINT
	isForAll bool         // there is no conflict target
	// target is the conflict target if its parameters select among Keys: see ArbiterKeys.
	target *arbiter
	// Update is the DO UPDATE clause, nil for DO NOTHING. Its Rows compute the new row for one conflict. Their
	// parameters are those of the statement, the columns of the existing row and the columns of the excluded
	// row.
	Update *Change
	// Check fails if a row that is about to be inserted violates the check option of a view. Its parameters are those of the
	// statement and the columns of that row. It is nil if there is no check option.
	Check *plan.Query
}

// bindOnConflict binds an ON CONFLICT clause.
//
// DO UPDATE is a separate plan, which the session runs for each conflicting row. It sees the existing row under the
// table's name and the proposed row as "excluded".
func (b *binder) bindOnConflict(t *catalog.Table, s *scope, stmt *pgquery.InsertStmt) (*Conflict, error) {
	clause := stmt.OnConflictClause
	if clause.Action == pgquery.OnConflictAction_ONCONFLICT_UPDATE {
		b.requireOnTarget(t, catalog.MayUpdate)
	}
	b.readsTarget = b.readsTarget || clause.Infer != nil
	keys, target, err := b.conflictKeys(t, clause)
	if err != nil || clause.Action != pgquery.OnConflictAction_ONCONFLICT_UPDATE {
		return &Conflict{Keys: keys, target: target, isForAll: clause.Infer == nil, named: clause.Infer.GetConname()}, err
	}
	row := &plan.Values{}
	columns := func() []namedColumn { return b.parameterRow(row, t) } // reading the excluded row needs SELECT too
	existing, err := b.aliasedSource(columns(), stmt.Relation.Relname, stmt.Relation.Alias, nil, 0)
	if err != nil {
		return nil, err
	}
	existing.table = t
	existing.setNamespace(t.SchemaName(), stmt.Relation.Alias)
	in := &scope{ctes: s.ctes, sources: []*source{existing, {name: "excluded", columns: columns()}}}
	rel := plan.Rel(row)
	if b.through != nil {
		if rel, err = b.showConflictRows(rel, in, stmt.Relation); err != nil {
			return nil, err
		}
	}
	b.names.addTargetRow(stmt.Relation, in.sources[0])
	b.names.addExcludedRow(stmt.Relation, in.sources[1])
	next, records, err := b.assignments(t, in, clause.TargetList)
	if err != nil {
		return nil, err
	}
	var cond *plan.Expr
	if clause.WhereClause != nil {
		in.place = "WHERE"
		cond, err = b.condition(in, clause.WhereClause, "WHERE")
	}
	if err == nil {
		cond, err = b.checkConflictingRow(t, existing.columns, cond)
	}
	if err != nil {
		return nil, err
	}
	if cond != nil {
		rel = &plan.Filter{Input: rel, Cond: cond}
	}
	c := &Conflict{Keys: keys, target: target}
	c.Update, err = b.buildChange(&Change{Table: t}, withComputed(rel, records), existing.columns, next, s, stmt.Relation, stmt.ReturningList)
	if err != nil {
		return nil, err
	}
	_, update := plan.Definitions(c.Update.Rows.Rel)
	b.shared = shareWithStage(b.shared, update)
	c.Update.Rows.Rel, c.rows = plan.Define(b.shared, update), row
	return c, nil
}

// parameterRow adds a row of the changed table t to values, and returns its columns. rowsAsParameters gives them their values.
func (b *binder) parameterRow(values *plan.Values, t *catalog.Table) []namedColumn {
	m := b.soleMember(catalog.Insert)
	if m != nil {
		t = m.Table
	}
	if values.Rows == nil {
		values.Rows = make([][]*plan.Expr, 1)
	}
	add := func(c plan.Computed) {
		values.Columns, values.Rows[0] = append(values.Columns, c.ID), append(values.Rows[0], c.Expr)
	}
	row := make([]namedColumn, len(t.Columns))
	for i := range row {
		row[i] = b.newColumn(t, i)
		add(plan.Computed{ID: row[i].id, Expr: &plan.Expr{Op: plan.Param, Type: t.Columns[i].Type.Bare()}})
	}
	if m != nil {
		return b.asFamilyRow(m, row, add)
	}
	return row
}

// rowsAsParameters makes the values of parameterRow the last parameters of q.
func (b *binder) rowsAsParameters(q *plan.Query, row *plan.Values) {
	q.Params = slices.Clone(b.params)
	for _, e := range row.Rows[0] {
		if e.Op == plan.Param {
			q.Params = append(q.Params, e.Type)
			e.N = len(q.Params)
		}
	}
}

// conflictKeys returns the arbiters of an ON CONFLICT clause, and records that the statement reads their columns.
func (b *binder) conflictKeys(t *catalog.Table, clause *pgquery.OnConflictClause) (keys []int, target *arbiter, err error) {
	if b.family != nil {
		t = b.family.Parent
	}
	if b.through != nil {
		if clause, err = b.conflictOnTable(t, clause); err != nil {
			return nil, nil, err
		}
	}
	keys, target, err = b.arbiters(t, clause)
	if clause.Infer != nil && b.through == nil {
		b.requirePrivilege(t, catalog.MaySelect, columnsOfKeys(t, keys)...)
	}
	return keys, target, err
}

// columnsOfKeys returns the columns of keys that are given by their position in Table.Entries.
func columnsOfKeys(t *catalog.Table, keys []int) (list []int) {
	for _, k := range keys {
		if k == 0 {
			list = append(list, t.Key...)
		} else {
			list = append(list, t.Indexes[k-1].Inputs()...)
		}
	}
	return list
}

// arbiters returns the unique keys that an ON CONFLICT clause checks, by their position in Table.Entries. Without a
// conflict target it checks all.
func (b *binder) arbiters(t *catalog.Table, clause *pgquery.OnConflictClause) (keys []int, target *arbiter, err error) {
	infer := clause.Infer
	switch {
	case infer == nil && clause.Action == pgquery.OnConflictAction_ONCONFLICT_UPDATE:
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "ON CONFLICT DO UPDATE requires inference specification or constraint name").
			With("", "For example, ON CONFLICT (column_name).").At(b.positionOf(clause.Location))
	case slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return isDeferrableArbiter(t, &x, infer) }):
		return nil, nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters")
	case infer == nil:
		return uniqueKeys(t), nil, nil
	case infer.Conname != "":
		i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Constraint && x.Name == infer.Conname })
		if i < 0 && infer.Conname != t.KeyName() {
			return nil, nil, sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", infer.Conname, t.Name).At(b.positionOf(infer.Location))
		}
		switch {
		case i < 0 || t.Indexes[i].Unique:
			keys = []int{i + 1}
		case clause.Action == pgquery.OnConflictAction_ONCONFLICT_UPDATE:
			err = sqlstate.New(sqlstate.WrongObjectType, "ON CONFLICT DO UPDATE not supported with exclusion constraints")
		}
		return keys, nil, err
	}
	return b.inferredKeys(t, infer)
}

// sameColumns reports whether two lists have the same columns in any order.
func sameColumns(a, b []int) bool {
	in := func(list []int) func(int) bool { return func(i int) bool { return !slices.Contains(list, i) } }
	return !slices.ContainsFunc(a, in(b)) && !slices.ContainsFunc(b, in(a))
}

// uniqueKeys returns the positions of all unique keys in Table.Entries.
func uniqueKeys(t *catalog.Table) []int {
	keys := []int{0}
	for i, x := range t.Indexes {
		if x.Unique {
			keys = append(keys, i+1)
		}
	}
	return keys
}

// isDeferrableArbiter reports whether a conflict target, which may be nil, selects an index whose constraint is deferrable.
func isDeferrableArbiter(t *catalog.Table, x *catalog.Index, infer *pgquery.InferClause) bool {
	e := x.Exclusion()
	if e == nil || !e.Deferrable {
		return false
	}
	var columns []int
	for _, n := range infer.GetIndexElems() {
		columns = append(columns, t.Column(n.GetIndexElem().Name))
	}
	return infer == nil || infer.Conname == x.Name || (e.IsUnique && sameColumns(columns, x.Columns))
}

// SearchedArbiters returns the EXCLUDE constraints of t, a table into which an upsert writes, for which it does nothing.
func SearchedArbiters(c *Conflict, t *catalog.Table) (list []*catalog.Index) {
	for i := range t.Indexes {
		if x := &t.Indexes[i]; x.Exclusion() != nil && (c.isForAll || c.named == x.Name) {
			list = append(list, x)
		}
	}
	return list
}
