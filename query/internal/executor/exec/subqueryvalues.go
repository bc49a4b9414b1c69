package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// subqueryValues has what ANY, ALL or IN needs of the rows of an uncorrelated subquery, so that the subquery runs once.
type subqueryValues struct {
	// test is that of ANY. ALL is NOT ANY of the negated test.
	test    plan.Test
	isAll   bool
	hasRows bool
	members *rowMembers // answers =; nil for other tests
	bounds  rowBounds   // answers the other tests
}

// newSubqueryValues returns the values of a subquery without rows for x, which is ANY or ALL. Their memory belongs to r.
func newSubqueryValues(r *run, x *plan.Expr, kinds []value.Kind) *subqueryValues {
	m := &subqueryValues{test: x.Test, isAll: x.Op == plan.AllOf}
	if m.isAll {
		m.test = m.test.Not()
	}
	if m.test == plan.Equal {
		m.members = newRowMembers(r, kinds)
	}
	return m
}

// collectValues runs the subquery of x and collects its rows, in the memory of home.
func (q *subquery) collectValues(r, home *run, outer []value.Value, x *plan.Expr) (*subqueryValues, error) {
	m := newSubqueryValues(home, x, q.kinds)
	err := q.run(r, outer, func(b *batch.Batch) error { return m.add(b.Columns, b.SelectedRows()) })
	if err == nil && m.members != nil {
		err = m.members.all.keys.finish()
	}
	return m, err
}

// add adds at least one row.
func (m *subqueryValues) add(columns []*batch.Vector, rows []int32) error {
	m.hasRows = true
	if m.members != nil {
		return m.members.all.add(columns, rows)
	}
	m.bounds.add(m.test, columns, rows)
	return nil
}

// compare computes ANY or ALL for some rows of the left operands.
func (m *subqueryValues) compare(operands []*batch.Vector, rows []int32, out *batch.Vector) (err error) {
	for _, i := range rows {
		out.Ints[i] = 0
	}
	switch {
	case !m.hasRows:
	case m.members != nil:
		err = m.members.anyEqual(operands, rows, out)
	default:
		m.bounds.anyPasses(m.test, operands, rows, out)
	}
	if m.isAll {
		for _, i := range rows {
			out.Ints[i] ^= 1
		}
	}
	return err
}

// rowBounds are two rows that stand for all rows of a subquery in ANY, for a test other than =.
//
//   - For <> they have the least and the greatest value of each column: a field differs from some value if it differs from one of these.
//   - For < and <= both are the greatest row. In the first, nulls are less than all values, so it passes the test if any row does. In the
//     second they are greater, so the test is false for it only if it is false for all rows. For > and >= the order is reversed.
type rowBounds struct {
	rows    [2][]value.Value
	hasNull bool
}

func (s *rowBounds) add(test plan.Test, columns []*batch.Vector, rows []int32) {
	s.hasNull = s.hasNull || len(nonNull(rows, columns...)) < len(rows)
	if s.rows[0] == nil {
		s.rows = [2][]value.Value{rowValues(columns, rows[0]), rowValues(columns, rows[0])}
	}
	direction := 1
	if test.Holds(1) {
		direction = -1
	}
	row := make([]value.Value, len(columns))
	for _, i := range rows {
		loadRow(row, columns, i)
		for n, sign := range [2]int{-1, 1} {
			bound := s.rows[n]
			if test == plan.NotEqual {
				widenColumns(bound, row, sign)
			} else if slices.CompareFunc(row, bound, func(a, b value.Value) int { return compareWithNulls(a, b, direction, sign) }) > 0 {
				copy(bound, row)
			}
		}
	}
}

// widenColumns replaces each value of bound that is null, or beyond which that of row lies in a direction: -1 for less, 1 for greater.
func widenColumns(bound, row []value.Value, direction int) {
	for i, v := range row {
		if compareWithNulls(v, bound[i], direction, -1) > 0 {
			bound[i] = v
		}
	}
}

// compareWithNulls compares two values in a direction, 1 or -1. nullOrder is the result for a null and another value.
func compareWithNulls(a, b value.Value, direction, nullOrder int) int {
	switch {
	case a.IsNull() && b.IsNull():
		return 0
	case a.IsNull():
		return nullOrder
	case b.IsNull():
		return -nullOrder
	}
	return direction * value.Compare(a, b)
}

func loadRow(to []value.Value, columns []*batch.Vector, row int32) {
	for i, v := range columns {
		to[i] = v.Value(int(row))
	}
}

// anyPasses sets the results that are true or null.
func (s *rowBounds) anyPasses(test plan.Test, operands []*batch.Vector, rows []int32, out *batch.Vector) {
	left := make([]value.Value, len(operands))
	for _, i := range rows {
		loadRow(left, operands, i)
		passes, isOpen := false, test == plan.NotEqual && s.hasNull
		for _, bound := range s.rows {
			result := plan.CompareRows(test, left, bound)
			if passes = !result.IsNull() && result.Bool(); passes {
				break
			}
			isOpen = isOpen || result.IsNull()
		}
		if passes {
			out.Ints[i] = 1
		} else if isOpen {
			out.SetNull(int(i))
		}
	}
}

// isConstant reports whether the subquery is uncorrelated: its result is the same for all outer rows.
func (q *subquery) isConstant() bool {
	return !slices.ContainsFunc(q.outerColumns, func(e expr) bool { return !e.fixed })
}
