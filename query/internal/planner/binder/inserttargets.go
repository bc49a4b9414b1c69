package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// insertTargets are the items of the column list of an INSERT, or all columns if it has none.
type insertTargets struct {
	// named is the table or view that the statement names, and positions are the targets' columns in it.
	named     *catalog.Table
	positions []int
	// list is the column list. An item with subscripts assigns a part of its column.
	list []*pgquery.Node
	// The value of target i must suit column into[i] of shape. That is the table itself, unless there are views or subscripts.
	shape *catalog.Table
	into  []int
}

// part returns target i if it has subscripts, and otherwise nil.
func (t *insertTargets) part(i int) *pgquery.ResTarget {
	if i < len(t.list) && isPart(t.list[i]) {
		return t.list[i].GetResTarget()
	}
	return nil
}

// isPart reports whether an item of a column list has subscripts or fields.
func isPart(n *pgquery.Node) bool { return len(n.GetResTarget().Indirection) > 0 }

// bindInsertTargets binds the column list of an INSERT that stores its rows in t.
func (b *binder) bindInsertTargets(t *catalog.Table, s *pgquery.InsertStmt) (targets insertTargets, err error) {
	targets = insertTargets{named: b.through.named(t), list: s.Cols, shape: t}
	targets.positions, err = b.insertColumns(targets.named, s.Cols)
	if targets.into = targets.positions; err != nil || targets.named == t && !slices.ContainsFunc(s.Cols, isPart) {
		return targets, err
	}
	targets.shape, targets.into = new(catalog.Table), nil
	for i, position := range targets.positions {
		c := targets.named.Columns[position]
		if stored, err := b.through.storedColumn(position, catalog.Insert); err == nil { // otherwise the column must not get a value
			c = t.Columns[stored]
		}
		if r := targets.part(i); r != nil {
			if hasDefaultAt(s.SelectStmt.GetSelectStmt(), i) {
				return targets, errDefaultOfPart(b.positionOf(r.Location))
			}
			if c.Type, err = b.assignedPartType(c.Type, r); err != nil {
				return targets, err
			}
		}
		targets.shape.Columns, targets.into = append(targets.shape.Columns, c), append(targets.into, i)
	}
	return targets, nil
}

// hasDefaultAt reports whether item i is DEFAULT in some row of VALUES.
func hasDefaultAt(q *pgquery.SelectStmt, i int) bool {
	return slices.ContainsFunc(q.GetValuesLists(), func(n *pgquery.Node) bool {
		items := n.GetList().GetItems()
		return i < len(items) && items[i].GetSetToDefault() != nil
	})
}

// insertColumns returns the columns that an INSERT names, or all visible ones. A column can occur several times if each time
// a part of it is named.
func (b *binder) insertColumns(t *catalog.Table, list []*pgquery.Node) (columns []int, err error) {
	if len(list) == 0 {
		columns = slices.Grow(columns, len(t.Columns))
		for i, c := range t.Columns {
			if !c.Hidden {
				columns = append(columns, i)
			}
		}
		return columns, nil
	}
	inParts := map[int]bool{}
	for _, n := range list {
		r := n.GetResTarget()
		at := b.positionOf(r.Location)
		i, err := tableColumn(t, r.Name, at)
		if err != nil {
			return nil, err
		}
		if parts, seen := inParts[i]; seen && (!parts || !isPart(n)) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", r.Name).At(at)
		}
		inParts[i] = isPart(n)
		columns = append(columns, i)
	}
	return columns, nil
}

// insertedRow returns an expression for each column of t: the columns out of the source rel that are assigned to it, or its default.
// stmtScope is the scope of subscripts.
func (b *binder) insertedRow(stmtScope *scope, t *catalog.Table, targets *insertTargets, rel plan.Rel, out []namedColumn, s *pgquery.InsertStmt) (next []*plan.Expr, err error) {
	next = make([]*plan.Expr, len(t.Columns))
	for i, c := range out {
		position, err := b.through.storedColumn(targets.positions[i], catalog.Insert)
		if err != nil {
			return nil, err
		}
		b.requireOnTarget(t, catalog.MayInsert, targets.positions[i])
		column, e := &t.Columns[position], b.literalInDefinition(rel, &plan.Expr{Op: plan.Column, Type: c.typ, ID: c.id})
		switch r := targets.part(i); {
		case column.Identity != "" && s.Override == pgquery.OverridingKind_OVERRIDING_USER_VALUE: // the value is ignored
		case r != nil:
			next[position], err = b.assignPart(stmtScope, orNull(next[position], column), r, e)
		case next[position] != nil: // by two columns of a view
			err = sqlstate.New(sqlstate.SyntaxError, "multiple assignments to same column %q", column.Name)
		default:
			next[position], err = b.assign(e, column)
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

// computeInColumnOrder moves the volatile expressions of a single row of VALUES into next, the new row. PostgreSQL computes them
// together with the defaults, in the order of the table's columns, so that currval can read the row's own serial.
func computeInColumnOrder(values *plan.Values, next []*plan.Expr) {
	row := values.Rows[0]
	first := slices.IndexFunc(row, plan.IsVolatile)
	if first < 0 || (!slices.ContainsFunc(row[first+1:], plan.IsVolatile) && !slices.ContainsFunc(next, plan.IsVolatile)) {
		return
	}
	uses := map[plan.ID]int{}
	for _, e := range next {
		e.ReferencedColumns(func(id plan.ID) { uses[id]++ })
	}
	moved := map[plan.ID]*plan.Expr{}
	for i, e := range row {
		if id := values.Columns[i]; uses[id] == 1 && plan.IsVolatile(e) {
			moved[id] = e
			row[i] = &plan.Expr{Op: plan.Constant, Type: e.Type}
		}
	}
	for i, e := range next {
		next[i] = plan.Substitute(e, moved)
	}
}

// orNull returns e, or if that is nil the null of a column. An INSERT assigns parts to a null, not to the default.
func orNull(e *plan.Expr, c *catalog.Column) *plan.Expr {
	if e == nil {
		return &plan.Expr{Op: plan.Constant, Type: c.Type}
	}
	return e
}

// refuseGenerated returns an error if an INSERT gives a value other than DEFAULT to a generated column, or to a column
// GENERATED ALWAYS AS IDENTITY without OVERRIDING. into are the columns for which its source has values.
func (b *binder) refuseGenerated(t *catalog.Table, into []int, s *pgquery.InsertStmt) error {
	overrides := s.Override != pgquery.OverridingKind_OVERRIDING_NOT_SET
	q := s.SelectStmt.GetSelectStmt()
	for i, position := range into {
		c := &t.Columns[position]
		if (c.Identity != catalog.Always || overrides) && c.Generated == "" || q == nil {
			continue
		}
		hasValue := len(q.ValuesLists) == 0
		for _, n := range q.ValuesLists {
			items := n.GetList().GetItems()
			hasValue = hasValue || i < len(items) && items[i].GetSetToDefault() == nil
		}
		if hasValue {
			return errInsertGenerated(c)
		}
	}
	return nil
}
