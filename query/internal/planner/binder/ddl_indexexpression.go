package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// addsDaysInZone reports whether an expression adds an interval to a timestamp with time zone, or subtracts one. The length of its
// days depends on the session's zone, so new indexes and generated columns must not do that. Stored ones may, which is why
// plan.VolatilityOf ignores it. The body of a function that is declared IMMUTABLE is trusted: it has no positions.
func addsDaysInZone(e *plan.Expr) (found bool) {
	e.Walk(func(e *plan.Expr) bool {
		found = found || e.Op == plan.Calculate && e.Kind() == value.TimestampTZ && e.At > 0
		return !found
	})
	return found
}

// refuseZoneArithmetic returns an error if addsDaysInZone holds for an expression or the condition of a new index.
func (b *ddlBinder) refuseZoneArithmetic(t *catalog.Table, s *pgquery.IndexStmt) error {
	check := func(n *pgquery.Node, part string, bind func(*binder, *scope, *pgquery.Node) (*plan.Expr, error)) error {
		if n == nil {
			return nil
		}
		inner := b.exprBinder()
		e, err := bind(inner, inner.rowScope(t), n)
		if err == nil && addsDaysInZone(e) {
			err = errNotImmutableInIndex(part)
		}
		return err
	}
	for _, n := range s.IndexParams {
		if err := check(n.GetIndexElem().Expr, "expression", (*binder).indexExpression); err != nil {
			return err
		}
	}
	return check(s.WhereClause, "predicate", (*binder).indexCondition)
}

// countInIndex returns how many nodes in the expressions and the condition of an index pass a test. It is 0 if they do not bind.
func countInIndex(t *catalog.Table, x catalog.Index, test func(*plan.Expr) bool) (n int) {
	b := &binder{resolver: resolver{schema: t.Scope(), stored: true}}
	list, condition, _ := b.indexParts(b.rowScope(t), &x)
	if condition != nil {
		list = append(list, condition)
	}
	for _, e := range list {
		e.Walk(func(e *plan.Expr) bool {
			if test(e) {
				n++
			}
			return true
		})
	}
	return n
}

// addIndexPart adds an expression to the key of an index.
func (b *ddlBinder) addIndexPart(t *catalog.Table, x *catalog.Index, n *pgquery.Node) error {
	inner := b.exprBinder()
	s := inner.rowScope(t)
	e, err := inner.indexExpression(s, n)
	if err != nil {
		return err
	}
	if e.Op == plan.Column { // (a) is an expression for the grammar
		x.Columns = append(x.Columns, columnsOf(s.sources[0], e)[0])
		return nil
	}
	text, err := inner.indexText(t, s, n, inner.indexExpression)
	if err != nil {
		return err
	}
	name, _ := inferredName(n)
	x.Expressions = append(x.Expressions, catalog.Expression{Text: text, Type: storedType(e.Type), Name: cmp.Or(name, "expr")})
	x.Columns = append(x.Columns, -len(x.Expressions))
	x.Reads = addMissing(x.Reads, columnsOf(s.sources[0], e))
	return nil
}

// addIndexCondition makes an index a partial one.
func (b *ddlBinder) addIndexCondition(t *catalog.Table, x *catalog.Index, n *pgquery.Node) error {
	inner := b.exprBinder()
	s := inner.rowScope(t)
	e, err := inner.indexCondition(s, n)
	if err != nil {
		return err
	}
	x.Condition, err = inner.indexText(t, s, n, inner.indexCondition)
	x.Reads = addMissing(x.Reads, columnsOf(s.sources[0], e))
	return err
}

// addMissing appends the elements of more that list does not have.
func addMissing(list, more []int) []int {
	for _, i := range more {
		if !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// sameComputed reports whether two indexes have the same expressions and conditions.
func sameComputed(a, b *catalog.Index) bool {
	same := func(a, b string) bool { return storedsql.WithoutPins(a) == storedsql.WithoutPins(b) }
	return same(a.Condition, b.Condition) && slices.EqualFunc(a.Expressions, b.Expressions, func(a, b catalog.Expression) bool { return same(a.Text, b.Text) })
}

// rebindIndexes binds the expressions and conditions of a table's indexes again after its columns have changed. rename
// returns the new name of a column.
func rebindIndexes(t *catalog.Table, rename func(name string) string) error {
	b := &ddlBinder{resolver: resolver{schema: t.Scope(), stored: true}}
	for i := range t.Indexes {
		if x := &t.Indexes[i]; x.Computes() {
			if err := b.rebindIndex(t, x, rename); err != nil {
				return err
			}
		}
	}
	if t.IsPartitioned() {
		return b.rebindIndex(t, t.EditInheritance().Key, rename)
	}
	return nil
}

// rebindIndex is rebindIndexes for one index. A cast to the type that its column now has becomes that column.
func (b *ddlBinder) rebindIndex(t *catalog.Table, x *catalog.Index, rename func(name string) string) error {
	next := catalog.Index{Columns: make([]int, 0, len(x.Columns)), Form: x.Form}
	for _, c := range x.Columns {
		if c >= 0 {
			next.Columns = append(next.Columns, c)
			continue
		}
		oldExpr := &x.Expressions[-c-1]
		n, err := renamedExpr(oldExpr.Text, rename)
		if err == nil {
			err = b.addIndexPart(t, &next, n)
		}
		if err != nil {
			return err
		}
		if part := next.Columns[len(next.Columns)-1]; part < 0 {
			next.Expressions[-part-1].Name = oldExpr.Name
		}
	}
	if x.Condition != "" {
		n, err := renamedExpr(x.Condition, rename)
		if err == nil {
			err = b.addIndexCondition(t, &next, n)
		}
		if err != nil {
			return err
		}
	}
	x.Columns, x.Expressions, x.Condition, x.Reads = next.Columns, next.Expressions, next.Condition, next.Reads
	return chooseStructure(t, x, 0)
}

// renameInIndexes replaces the name of a column in the expressions and conditions of a table's indexes.
func renameInIndexes(t *catalog.Table, from, to string) error {
	return rebindIndexes(t, renaming(from, to))
}

// renamedExpr parses an expression, and changes the names of columns in it.
func renamedExpr(text string, rename func(name string) string) (*pgquery.Node, error) {
	text, err := rewriteReferences(text, rename)
	if err != nil {
		return nil, err
	}
	return parseExpr(text)
}
