package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// An expandOp returns each batch of its input once for each grouping set. It copies no values: the batches share their vectors.
type expandOp struct {
	*plan.Expand
	in         operator
	layout     layout // the input's columns, the keys and the labels
	sources    []int  // the input column of each key
	spareIndex int
}

// expand compiles an Expand.
func (c *compiler) expand(x *plan.Expand, need needs) (operator, layout, error) {
	below := need.with()
	for _, k := range x.Keys {
		below[k.Expr.ID] = true
	}
	in, from, err := c.rel(x.Input, below)
	if err != nil {
		return nil, from, err
	}
	o := &expandOp{Expand: x, in: in, spareIndex: c.addReusable()}
	for i, id := range from.ids {
		o.layout.add(id, from.kinds[i])
	}
	for _, k := range x.Keys {
		at, err := from.find(k.Expr.ID)
		if err != nil {
			return nil, from, err
		}
		o.sources = append(o.sources, at)
		o.layout.add(k.ID, from.kinds[at])
	}
	for _, id := range x.Labels {
		o.layout.add(id, plan.LabelType.Kind)
	}
	return o.begin, o.layout, nil
}

// An expandIter is a run of an expandOp.
type expandIter struct {
	*expandOp
	r       *run
	input   cursor
	current *batch.Batch       // of the input; nil before its first row
	sets    []plan.GroupingSet // those that current has not been returned for
	ended   bool               // the input has no more rows
	own     []batch.Vector     // by column: the nulls of a key, or the values of a label
	out     batch.Batch
}

// begin starts a run of the operator and of its input.
func (o *expandOp) begin(r *run) cursor {
	x := reuse[expandIter](r, o.spareIndex)
	if x.own == nil {
		x.own, x.out.Columns = make([]batch.Vector, len(o.layout.ids)), make([]*batch.Vector, len(o.layout.ids))
	}
	x.expandOp, x.r, x.input = o, r, o.in(r)
	x.current, x.sets, x.ended = nil, nil, false
	return x.next
}

// next returns the current batch for its next set.
func (x *expandIter) next() (*batch.Batch, error) {
	for len(x.sets) == 0 {
		if x.ended {
			return nil, nil
		}
		b, err := x.input()
		switch {
		case err != nil:
			return nil, err
		case b == nil:
			x.ended = true
			if x.current == nil {
				x.beginTotals()
			}
		case b.Len() > 0:
			x.current, x.sets = b, x.Sets
		}
	}
	if err := x.r.ctx.Err(); err != nil { // the input polls only once for all sets
		return nil, err
	}
	b, set, width := x.current, x.sets[0], x.inputWidth()
	x.sets = x.sets[1:]
	x.out.Rows, x.out.Some, x.out.Pick = b.Rows, b.Some, b.Pick
	copy(x.out.Columns[:width], b.Columns)
	for i, at := range x.sources {
		if set.HasKey[i] {
			x.out.Columns[width+i] = b.Columns[at]
		} else {
			x.out.Columns[width+i] = x.nulls(width+i, b.Rows)
		}
	}
	for i, label := range set.Labels {
		at := width + len(x.sources) + i
		v := &x.own[at]
		v.Reset(value.Int4, b.Rows)
		for j := range v.Ints {
			v.Ints[j] = int64(label)
		}
		x.out.Columns[at] = v
	}
	return &x.out, nil
}

// inputWidth returns the number of the input's columns.
func (o *expandOp) inputWidth() int { return len(o.layout.ids) - len(o.Keys) - len(o.Labels) }

// beginTotals replaces an empty input by a row of nulls, for the sets that have a group without rows.
func (x *expandIter) beginTotals() {
	x.current, x.sets = &batch.Batch{Rows: 1}, nil
	for at := range x.inputWidth() {
		x.current.Columns = append(x.current.Columns, x.nulls(at, 1))
	}
	for _, set := range x.Sets {
		if set.IsTotal {
			x.sets = append(x.sets, set)
		}
	}
}

// nulls returns a vector of n nulls for a column.
func (x *expandIter) nulls(column, n int) *batch.Vector {
	v := &x.own[column]
	if len(v.Nulls) != n {
		v.Reset(x.layout.kinds[column], n)
		for i := range n {
			v.SetNull(i)
		}
	}
	return v
}
