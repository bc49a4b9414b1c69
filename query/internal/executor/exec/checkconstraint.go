package exec

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// Conditions are compiled CHECK constraints. They are safe for concurrent use.
type Conditions struct {
	program *Program // has no operators, only the buffers that the conditions need
	list    []expr
	layout  layout
	columns []int // by column of the layout: its index in a row
}

// CompileConditions compiles conditions on rows, whose columns have the given IDs and types.
func CompileConditions(conditions []*plan.Expr, columns []plan.ID, types []value.Type) (*Conditions, error) {
	out, c, need := new(Conditions), new(compiler), needs{}.with(conditions...)
	for i, id := range columns {
		if need[id] {
			out.layout.add(id, kindOf(types[i]))
			out.columns = append(out.columns, i)
		}
	}
	for _, x := range conditions {
		e, err := c.expr(x, &out.layout)
		if err != nil {
			return nil, err
		}
		out.list = append(out.list, e)
	}
	out.program = &Program{sizes: c.sizes}
	return out, nil
}

// FirstFalse returns the first row for which a condition is false, and which one; row is -1 if there is none. A
// condition that is null is not false. If a condition cannot be evaluated for a row, and the conditions hold for the
// rows before it, FirstFalse returns that error.
func (c *Conditions) FirstFalse(ctx context.Context, in *Input, rows [][]value.Value) (row, condition int, err error) {
	for start := 0; start < len(rows); start += batch.Size {
		some := rows[start:min(start+batch.Size, len(rows))]
		row, condition, err = c.firstFalse(ctx, in, some)
		for i := 0; err != nil && len(some) > 1 && i < len(some); i++ { // finds the row that causes the error
			var one error
			if row, condition, one = c.firstFalse(ctx, in, some[i:i+1]); one != nil || row >= 0 {
				return start + i, condition, one
			}
		}
		if err != nil || row >= 0 {
			return start + row, condition, err
		}
	}
	return -1, 0, nil
}

// batchOf returns the columns of rows that the conditions need.
func (c *Conditions) batchOf(rows [][]value.Value) (*batch.Batch, error) {
	vectors := make([]batch.Vector, len(c.columns))
	b := batch.Batch{Rows: len(rows), Columns: make([]*batch.Vector, len(c.columns))}
	for i, column := range c.columns {
		v := &vectors[i]
		v.Reset(c.layout.kinds[i], len(rows))
		for j, r := range rows {
			if r[column].Kind() == value.Reference {
				return nil, fmt.Errorf("exec: an expression needs column %d of a row, whose large value was not read", column+1)
			}
			v.Set(j, r[column])
		}
		b.Columns[i] = v
	}
	return &b, nil
}

// firstFalse evaluates the conditions on one batch of rows. It returns the first row for which one is false (-1 if
// none), and the condition's index. Unlike FirstFalse, it does not find the row that causes an error.
func (c *Conditions) firstFalse(ctx context.Context, in *Input, rows [][]value.Value) (row, condition int, err error) {
	b, err := c.batchOf(rows)
	if err != nil {
		return 0, 0, err
	}
	r := c.program.begin(ctx, in, nil)
	defer c.program.recycle(r)
	row = -1
	for i, e := range c.list {
		all, at := batch.All(len(rows)), int32(0)
		if e.fixed {
			all = batch.All(1)
		}
		v, err := e.eval(r, b, all)
		if err != nil {
			return 0, i, err
		}
		for _, at = range all {
			if v.Ints[at] == 0 && !v.Null(int(at)) {
				if row < 0 || int(at) < row {
					row, condition = int(at), i
				}
				break
			}
		}
	}
	return row, condition, nil
}
