package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// RowExpressions are compiled expressions on the columns of one row, such as those of indexes. They are safe for
// concurrent use.
type RowExpressions struct{ compiled *Conditions }

// CompileRowExpressions compiles expressions on rows, whose columns have the given IDs and types.
func CompileRowExpressions(list []*plan.Expr, columns []plan.ID, types []value.Type) (*RowExpressions, error) {
	c, err := CompileConditions(list, columns, types)
	if err != nil {
		return nil, err
	}
	return &RowExpressions{c}, nil
}

// Eval evaluates the expressions on each rows[i], and appends their values to to[i]. If several rows fail, it returns
// the error of any one of them.
func (x *RowExpressions) Eval(ctx context.Context, in *Input, rows, to [][]value.Value) error {
	for start := 0; start < len(rows); start += batch.Size {
		end := min(start+batch.Size, len(rows))
		if err := x.evalBatch(ctx, in, rows[start:end], to[start:end]); err != nil {
			return err
		}
	}
	return nil
}

// evalBatch is Eval for at most batch.Size rows.
func (x *RowExpressions) evalBatch(ctx context.Context, in *Input, rows, to [][]value.Value) error {
	b, err := x.compiled.batchOf(rows)
	if err != nil {
		return err
	}
	r := x.compiled.program.begin(ctx, in, nil)
	defer x.compiled.program.recycle(r)
	for _, e := range x.compiled.list {
		selected := batch.All(len(rows))
		if e.fixed {
			selected = batch.All(1)
		}
		v, err := e.eval(r, b, selected)
		if err != nil {
			return err
		}
		for i := range rows {
			at := i
			if e.fixed {
				at = 0
			}
			to[i] = append(to[i], v.Value(at))
		}
	}
	return nil
}
