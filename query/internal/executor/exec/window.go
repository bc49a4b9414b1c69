package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A windowOp computes window functions with the same PARTITION BY and ORDER BY.
type windowOp struct {
	funcs            []compiledWindowFunction
	in               operator
	inputColumns     []int  // the input columns that are kept
	layout           layout // the kept columns, then the number of the peer group: see partition
	partitionColumns []int  // PARTITION BY, as indexes of columns in layout
	orderColumns     []int  // ORDER BY, likewise
	reportIndex      int    // its index in Report
}

// A compiledWindowFunction is one function of a windowOp, with its arguments.
type compiledWindowFunction struct {
	*plan.Windowed
	args       []operand
	filter     operand
	key        operand // RANGE with an offset: the sort key
	desc       bool    // its direction
	nullsFirst bool    // whether it has NULLS FIRST
	start, end expr    // the offsets of the frame
	kind       value.Kind
}

// An operand is an argument: a column, or a constant.
type operand struct {
	column int // index of the column, -1 for a constant
	fixed  expr
	value  value.Value // the constant's value in a run
}

// window compiles window functions.
func (c *compiler) window(w *plan.Window, need needs) (operator, layout, error) {
	o := &windowOp{reportIndex: len(c.rels) - 1}
	below := need.with(w.By...)
	for _, k := range w.Keys {
		below = below.with(k.Expr)
	}
	for i := range w.Funcs {
		f := &w.Funcs[i]
		if delete(below, f.ID); need[f.ID] {
			o.funcs = append(o.funcs, compiledWindowFunction{Windowed: f, kind: kindOf(f.Type)})
			below = below.with(f.Args...).with(f.Filter, f.Frame.Of)
		}
	}
	in, from, err := c.rel(w.Input, below)
	if err != nil {
		return nil, from, err
	}
	o.in = in
	for i, id := range from.ids {
		if below[id] {
			o.inputColumns = append(o.inputColumns, i)
			o.layout.add(id, from.kinds[i])
		}
	}
	keyed := func(to *[]int, e *plan.Expr) {
		if x, next := c.operand(e, &o.layout); next != nil {
			err = next
		} else if x.column >= 0 {
			*to = append(*to, x.column)
		}
	}
	for _, e := range w.By {
		keyed(&o.partitionColumns, e)
	}
	for _, k := range w.Keys {
		keyed(&o.orderColumns, k.Expr)
	}
	for i := range o.funcs {
		if err == nil {
			err = c.windowOperands(&o.funcs[i], w.Keys, &o.layout)
		}
	}
	l := layout{slices.Clone(o.layout.ids), slices.Clone(o.layout.kinds)}
	for _, f := range o.funcs {
		l.add(f.ID, f.kind)
	}
	if err == nil && o.canStream() {
		return o.stream, l, nil
	}
	o.layout.add(0, value.Int8)
	return o.begin, l, err
}

// windowOperands compiles the operands of a window function.
func (c *compiler) windowOperands(f *compiledWindowFunction, keys []plan.Key, l *layout) (err error) {
	for _, e := range f.Args {
		x, err := c.operand(e, l)
		if err != nil {
			return err
		}
		f.args = append(f.args, x)
	}
	if f.filter, err = c.operand(f.Filter, l); err != nil {
		return err
	}
	if of := f.Frame.Of; of != nil {
		f.desc, f.nullsFirst = keys[0].Desc, keys[0].First
		if f.key, err = c.operand(of, l); err != nil {
			return err
		}
	}
	if by := f.Frame.Start.By; by != nil {
		if f.start, err = c.expr(by, &layout{}); err != nil {
			return err
		}
	}
	if by := f.Frame.End.By; by != nil {
		f.end, err = c.expr(by, &layout{})
	}
	return err
}

// operand compiles an operand: a column, or an expression that is the same for all rows. e may be nil.
func (c *compiler) operand(e *plan.Expr, l *layout) (x operand, err error) {
	x.column = -1
	if e == nil {
		return x, nil
	}
	if e.Op == plan.Column && (l.index(e.ID) >= 0 || c.outer.index(e.ID) < 0) {
		x.column, err = l.find(e.ID)
		return x, err
	}
	x.fixed, err = c.expr(e, &layout{})
	return x, err
}
