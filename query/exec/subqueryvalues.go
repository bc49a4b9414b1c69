package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// subqueryValues are the distinct values of an uncorrelated subquery with ANY, ALL or IN. A hash table answers =
// and <>. The least or the greatest value answers the other comparisons.
type subqueryValues struct {
	table     *hashTable
	hasRows   bool // the subquery has rows
	hasNull   bool // one of them is null
	low, high value.Value
	numbers   []int32
}

// collectValues runs the subquery and collects its values. It returns nil if they do not fit in memory.
func (q *subquery) collectValues(r *run, outer []value.Value, keep *reservation) (*subqueryValues, error) {
	m := &subqueryValues{table: newHashTable(q.kinds[:1])}
	err := q.run(r, outer, func(b *batch.Batch) error {
		if !m.add(b.Columns[0], b.SelectedRows(), keep) {
			return errTooLarge
		}
		return nil
	})
	if err != nil {
		keep.setReserved(0)
		if err == errTooLarge { //nolint:errorlint // returned by visit, and not wrapped
			return nil, nil
		}
		return nil, err
	}
	for i := range m.table.count {
		v := m.table.keys[0].Value(i)
		if i == 0 || value.Compare(v, m.low) < 0 {
			m.low = v
		}
		if i == 0 || value.Compare(v, m.high) > 0 {
			m.high = v
		}
	}
	return m, nil
}

// add adds some values, and reports whether they fit in memory.
func (m *subqueryValues) add(v *batch.Vector, all []int32, keep *reservation) bool {
	rows := nonNull(all, v)
	m.hasRows, m.hasNull = true, m.hasNull || len(rows) < len(all)
	m.growNumbers(v.Len())
	m.table.lookup([]*batch.Vector{v}, rows, m.numbers, true)
	return keep.tryGrowTo(m.table.bytesAfterBatch())
}

// growNumbers grows the buffer for the key numbers of a batch.
func (m *subqueryValues) growNumbers(rows int) {
	if len(m.numbers) < rows {
		m.numbers = make([]int32, max(rows, batch.Size))
	}
}

// compare computes ANY or ALL for the left operands in v.
func (m *subqueryValues) compare(x *plan.Expr, v *batch.Vector, rows []int32, out *batch.Vector) {
	is := func(b bool) int64 { return map[bool]int64{true: 1}[b] }
	decided, otherwise := is(x.Op == plan.AnyOf), is(x.Op == plan.AllOf)
	if !m.hasRows {
		for _, i := range rows {
			out.Ints[i] = otherwise
		}
		return
	}
	some := propagateNulls(out, rows, v)
	if m.growNumbers(out.Len()); m.table.count > 0 {
		m.table.lookup([]*batch.Vector{v}, some, m.numbers, false)
	}
	test := x.Test
	if x.Op == plan.AllOf { // ALL is false if the negated test is true for a value
		test = test.Not()
	}
	for _, i := range some {
		switch {
		case m.table.count > 0 && m.anyPasses(test, v, i):
			out.Ints[i] = decided
		case m.hasNull:
			out.SetNull(int(i))
		default:
			out.Ints[i] = otherwise
		}
	}
}

// anyPasses reports whether the test is true for the left operand in row i and at least one of the values.
func (m *subqueryValues) anyPasses(test plan.Test, v *batch.Vector, i int32) bool {
	there := m.numbers[i] >= 0
	switch test {
	case plan.Equal:
		return there
	case plan.NotEqual:
		return m.table.count > 1 || !there
	case plan.Less, plan.LessEqual:
		return test.Holds(value.Compare(v.Value(int(i)), m.high))
	}
	return test.Holds(value.Compare(v.Value(int(i)), m.low))
}

// isConstant reports whether the subquery is uncorrelated: its result is the same for all outer rows.
func (q *subquery) isConstant() bool {
	return !slices.ContainsFunc(q.outerColumns, func(e expr) bool { return !e.fixed })
}
