package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A valuesCell is one value of a VALUES list: a constant, or an expression.
type valuesCell struct {
	constant *value.Value
	expr     expr
	isSerial bool // see plan.Values.SerialRows
}

// values compiles VALUES.
func (c *compiler) values(v *plan.Values, need needs) (operator, layout, error) {
	l, columns := layout{}, []int{}
	for i, id := range v.Columns {
		if need[id] || v.IsVolatileColumn(i) {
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
	if batches := constantBatches(v, columns, &l); batches != nil {
		return sharedBatches(batches), l, nil
	}
	rows := make([][]valuesCell, len(v.Rows))
	for i, row := range v.Rows {
		rows[i] = make([]valuesCell, len(columns))
		for j, col := range columns {
			e := row[col]
			if isConstantOf(e, l.kinds[j]) {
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
	hasSerials := size > 1 && markSerials(v, columns, rows)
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
			for j := 0; hasSerials && j < len(out.Columns); j++ {
				if err := drawSerials(r, some, j, out.Columns[j]); err != nil {
					return nil, err
				}
			}
			for i, row := range some {
				for j := range row {
					if v := row[j].constant; v != nil {
						out.Columns[j].Set(i, *v)
						continue
					}
					if row[j].isSerial {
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

// markSerials sets isSerial in the cells of some columns of a list, and reports whether it has.
func markSerials(v *plan.Values, columns []int, rows [][]valuesCell) bool {
	serial := v.SerialRows()
	if serial == nil {
		return false
	}
	for j, column := range columns {
		for _, i := range serial[column] {
			rows[i][j].isSerial = true
		}
	}
	return true
}

// drawSerials computes the serial cells of a column by one call, which can be a round trip.
func drawSerials(r *run, rows [][]valuesCell, column int, out *batch.Vector) error {
	var serial []int32
	for i, row := range rows {
		if row[column].isSerial {
			serial = append(serial, int32(i))
		}
	}
	if serial == nil {
		return nil
	}
	numbers, err := rows[serial[0]][column].expr.eval(r, &batch.Batch{Rows: len(rows)}, serial)
	if err != nil {
		return err
	}
	for _, i := range serial {
		out.Set(int(i), numbers.Value(int(i)))
	}
	return nil
}

func isConstantOf(e *plan.Expr, k value.Kind) bool {
	return e.Op == plan.Constant && (e.Value.IsNull() || e.Value.Kind() == k)
}

// maxCopiedRows is the length up to which a list of constants is cheap to copy in each run.
const maxCopiedRows = 16

// constantBatches returns some columns of a long list of constants. It returns nil for other lists.
func constantBatches(v *plan.Values, columns []int, l *layout) (list []batch.Batch) {
	if len(v.Rows) <= maxCopiedRows {
		return nil
	}
	for _, row := range v.Rows {
		for j, column := range columns {
			if !isConstantOf(row[column], l.kinds[j]) {
				return nil
			}
		}
	}
	for rows := range slices.Chunk(v.Rows, batch.Size) {
		b := batch.Batch{Rows: len(rows), Columns: newVectors(l)}
		for j, vector := range b.Columns {
			vector.Reset(l.kinds[j], len(rows))
			for i, row := range rows {
				vector.Set(i, row[columns[j]].Value)
			}
		}
		list = append(list, b)
	}
	return list
}

// sharedBatches returns an operator whose runs all return the same vectors. Like those of a mirror, they are read-only.
func sharedBatches(list []batch.Batch) operator {
	return func(*run) cursor {
		next, out := 0, batch.Batch{}
		return func() (*batch.Batch, error) {
			if next == len(list) {
				return nil, nil
			}
			out = batch.Batch{Rows: list[next].Rows, Columns: append(out.Columns[:0], list[next].Columns...)}
			next++
			return &out, nil
		}
	}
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
