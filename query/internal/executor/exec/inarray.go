package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// inArray compiles = ANY or <> ALL of an array that is the same for all rows, with a hash table of its elements. It returns nil for
// other calls.
func (c *compiler) inArray(x *plan.Expr, args []expr) eval {
	test := &plan.Expr{Op: plan.AnyOf, Test: plan.Equal}
	if x.Func.Name == function.AnyTest("<>", true) {
		test = &plan.Expr{Op: plan.AllOf, Test: plan.NotEqual}
	} else if x.Func.Name != function.AnyTest("=", false) {
		return nil
	}
	kind := args[0].kind
	if args[0].fixed || !args[1].fixed || x.Args[1].Kind() != value.Array || x.Args[1].Type.Element != kind || kind == value.Record {
		return nil
	}
	general, to, place := c.rowAtATime(x, args), c.addVector(), c.addMemo()
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		known := &r.fixed[place]
		if !known.known && len(rows) > 0 {
			array, err := args[1].eval(r, b, rows)
			if err != nil {
				return nil, err
			}
			known.known = true
			known.members = elementSet(r, test, array.Value(int(rows[0])), kind)
		}
		if known.members == nil {
			return general(r, b, rows)
		}
		operands, err := args[0].eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(value.Bool, b.Rows)
		return out, known.members.compare([]*batch.Vector{operands}, rows, out)
	}
}

// maxListedElements is up to how many elements a search of the array costs less than a hash table.
const maxListedElements = 4

// elementSet returns the elements of an array for tests of equality. It returns nil if they are few, or do not fit in memory.
func elementSet(r *run, test *plan.Expr, array value.Value, kind value.Kind) *subqueryValues {
	elements := array.ReadElements()
	if elements.Len() <= maxListedElements {
		return nil
	}
	m, v := newSubqueryValues(r, test, []value.Kind{kind}), new(batch.Vector)
	for elements.Len() > 0 {
		n := min(elements.Len(), batch.Size)
		v.Reset(kind, n)
		for i := range n {
			v.Set(i, elements.Next())
		}
		// The array is in memory anyway, so searching it beats failing for want of a disk.
		if keys := m.members.all.keys; m.add([]*batch.Vector{v}, batch.All(n)) != nil || keys.pending != nil {
			keys.setReserved(0)
			return nil
		}
	}
	return m
}
