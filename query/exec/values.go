package exec

import (
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A valuesCell is one value of a VALUES list: a constant, or an expression.
type valuesCell struct {
	constant *value.Value
	expr     expr
}

// values compiles VALUES.
func (c *compiler) values(v *plan.Values, need needs) (operator, layout, error) {
	l, columns := layout{}, []int{}
	for i, id := range v.Columns {
		if need[id] {
			k := value.Type{}
			if len(v.Rows) > 0 {
				k = v.Rows[0][i].Type
			} else if v.Types != nil {
				k = v.Types[i]
			}
			l.add(id, kindOf(k))
			columns = append(columns, i)
		}
	}
	rows := make([][]valuesCell, len(v.Rows))
	for i, row := range v.Rows {
		rows[i] = make([]valuesCell, len(columns))
		for j, col := range columns {
			e := row[col]
			if e.Op == plan.Constant && (e.Value.IsNull() || e.Value.Kind() == l.kinds[j]) {
				rows[i][j].constant = &e.Value
				continue
			}
			var err error
			if rows[i][j].expr, err = c.expr(e, &layout{}); err != nil {
				return nil, l, err
			}
		}
	}
	size := batch.Size
	if c.singleRows != nil && plan.OwnCalls(v) != 0 {
		size = 1
	}
	return func(r *run) cursor {
		left, out := rows, batch.Batch{Columns: newVectors(&l)}
		return func() (*batch.Batch, error) {
			if len(left) == 0 {
				return nil, nil
			}
			some := left[:min(len(left), size)]
			left = left[len(some):]
			out.Rows = len(some)
			for j, v := range out.Columns {
				v.Reset(l.kinds[j], len(some))
			}
			for i, row := range some {
				for j := range row {
					if v := row[j].constant; v != nil {
						out.Columns[j].Set(i, *v)
						continue
					}
					x, err := row[j].expr.eval(r, &oneRow, batch.All(1))
					if err != nil {
						return nil, err
					}
					out.Columns[j].Set(i, x.Value(0))
				}
			}
			return &out, nil
		}
	}, l, nil
}

// newVectors returns empty vectors for the columns of a layout.
func newVectors(l *layout) []*batch.Vector {
	list, buffer := make([]*batch.Vector, len(l.kinds)), make([]batch.Vector, len(l.kinds))
	for i, k := range l.kinds {
		buffer[i].Kind = k
		list[i] = &buffer[i]
	}
	return list
}
