package exec

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// projectSet compiles set-returning functions: it repeats each input row for each row that they return.
func (c *compiler) projectSet(s *plan.ProjectSet, need needs) (operator, layout, error) {
	exprs := make([][]*plan.Expr, len(s.Runs))
	for i := range s.Runs {
		if exprs[i] = s.Runs[i].Exprs(); s.Runs[i].CallsForRows() {
			exprs[i] = s.Runs[i].List.Args
		}
	}
	below := need.with(slices.Concat(exprs...)...)
	in, from, err := c.rel(s.Input, below)
	if err != nil {
		return nil, from, err
	}
	o := &seriesOp{in: in, calls: make([]seriesCall, len(s.Runs))}
	for i, id := range from.ids {
		if need[id] {
			o.layout.add(id, from.kinds[i])
			o.inputColumns = append(o.inputColumns, i)
		}
	}
	o.layout.add(s.Number, value.Int8)
	for i := range s.Runs {
		o.calls[i] = seriesCall{SetFunction: &s.Runs[i]}
		for _, x := range exprs[i] {
			e, err := c.expr(x, &from)
			if err != nil {
				return nil, from, err
			}
			o.calls[i].argExprs = append(o.calls[i].argExprs, e)
		}
		o.layout.add(s.Runs[i].ID, kindOf(s.Runs[i].Type))
	}
	return o.begin, o.layout, nil
}

// A seriesOp runs set-returning functions, such as generate_series and unnest, for each input row.
type seriesOp struct {
	in           operator
	calls        []seriesCall
	inputColumns []int // the input columns to return
	layout       layout
}

// A seriesCall is one function with its arguments.
type seriesCall struct {
	*plan.SetFunction
	argExprs []expr
}

// begin starts a run of the operator and of its input, and returns the cursor of its rows.
func (o *seriesOp) begin(r *run) cursor {
	s := &seriesIter{seriesOp: o, r: r, input: o.in(r), out: batch.Batch{Columns: newVectors(&o.layout)}, generators: make([]seriesGenerator, len(o.calls))}
	return s.next
}

// A seriesIter is a run of a seriesOp.
type seriesIter struct {
	*seriesOp
	r          *run
	input      cursor
	batch      *batch.Batch // the input batch; remaining are its rows still to do
	remaining  []int32
	args       [][]*batch.Vector // by function, for the input batch
	generators []seriesGenerator // by function, for the first of remaining
	number     int64             // WITH ORDINALITY of the last row; 0: not started
	out        batch.Batch
	rowsOf     []int32 // by output row: its input row
	rowBytes   int64   // reserved for the rows of user-defined functions
	wideBytes  int     // of the long numerics that series have written to out
	held       int64   // for the lists of the generators: see run.hold
}

// next returns the next rows of the input, each repeated for the rows that its set-returning functions
// return.
func (s *seriesIter) next() (*batch.Batch, error) {
	if err := cmp.Or(s.r.ctx.Err(), s.r.admitIfLarge(false)); err != nil {
		return nil, err
	}
	for len(s.remaining) == 0 {
		b, err := s.input()
		if b == nil || err != nil {
			return nil, err
		}
		s.batch, s.remaining, s.args = b, b.SelectedRows(), s.args[:0]
		for i := range s.calls {
			v, err := evalAll(s.calls[i].argExprs, s.r, b, s.remaining)
			if err != nil {
				return nil, err
			}
			s.args = append(s.args, v)
		}
	}
	made := s.out.Columns[len(s.inputColumns):]
	for i, v := range made {
		v.Reset(s.layout.kinds[len(s.inputColumns)+i], batch.Size)
	}
	s.rowsOf = s.rowsOf[:0]
	limit := s.r.generatedRowsLimit()
	for s.wideBytes = 0; len(s.remaining) > 0 && len(s.rowsOf) < limit && s.wideBytes < batchBytes; {
		if err := s.expandRow(made, limit); err != nil {
			return nil, err
		}
	}
	s.out.Rows = len(s.rowsOf)
	for i, v := range made {
		v.Truncate(s.out.Rows)
		s.out.Columns[len(s.inputColumns)+i] = v
	}
	for i, at := range s.inputColumns {
		v := s.out.Columns[i]
		v.Reset(s.layout.kinds[i], 0)
		v.Append(s.batch.Columns[at], s.rowsOf)
	}
	return &s.out, nil
}

// expandRow generates rows for the first remaining input row, until the batch has limit rows.
func (s *seriesIter) expandRow(made []*batch.Vector, limit int) error {
	row := s.remaining[0]
	if s.number == 0 {
		for i := range s.generators {
			var err error
			if of := s.calls[i].SetFunction; of.CallsForRows() {
				err = s.callForRows(i, rowValues(s.args[i], row))
			} else if of.Field == 0 {
				args := rowValues(s.args[i], row)
				if err = s.holdList(args[0]); err == nil {
					err = s.generators[i].begin(of, args)
				}
			}
			if err != nil {
				return err
			}
		}
	}
	for n := len(s.rowsOf); n < limit && s.wideBytes < batchBytes; n++ {
		more := false
		for i := range s.generators {
			more = more || s.generators[i].more
		}
		if !more {
			s.remaining, s.number = s.remaining[1:], 0
			s.releaseRows()
			return s.r.hold(&s.held, 0)
		}
		s.number++
		made[0].Ints[n] = s.number
		for i := range s.generators {
			s.wideBytes += len(s.generators[i].current.Text())
			if err := s.generators[i].writeNext(made[i+1], n); err != nil {
				return err
			}
		}
		s.rowsOf = append(s.rowsOf, row)
	}
	return nil
}

// holdList reserves the memory for the elements of a long json or jsonb, which a generator lists at once.
func (s *seriesIter) holdList(v value.Value) error {
	n := 0
	switch {
	case v.Kind() == value.JSONB:
		n = v.Document().Len()
	case v.Kind() == value.JSON && len(v.Text()) > batch.Size:
		n = 2 * strings.Count(v.Text(), ",") // the list grows as they are found
	}
	return s.r.hold(&s.held, s.held+int64(n)*boxedValueBytes)
}

// A seriesGenerator generates the values of one call.
type seriesGenerator struct {
	more              bool
	current, to, step value.Value
	descending        bool // the step is negative
	x, last, add      int64
	integers          bool
	list              []value.Value
	elements          value.ElementReader // of an array, instead of list
	zone              *time.Location      // of timestamps with time zone
}

// begin resets the generator to the first value of a call: of a series, or of the elements of an array or JSON document. A null
// argument gives no rows, and a step of zero is an error.
func (s *seriesGenerator) begin(of *plan.SetFunction, args []value.Value) (err error) {
	*s = seriesGenerator{zone: of.Zone}
	for _, v := range args {
		if v.IsNull() {
			return nil
		}
	}
	if of.List != nil && (args[0].Kind() == value.JSON || args[0].Kind() == value.JSONB) {
		s.list, err = function.DocumentElements(args[0])
		s.more = len(s.list) > 0
		return err
	}
	if of.List != nil {
		s.elements = args[0].ReadElements()
		s.more = s.elements.Len() > 0
		return nil
	}
	s.current, s.to = args[0], args[1]
	if s.integers = of.Type.Kind.Integer(); s.integers {
		if s.x, s.last, s.add = s.current.Int(), s.to.Int(), 1; of.By != nil {
			s.add = args[2].Int()
		}
		s.descending, s.more = s.add < 0, s.add > 0 && s.x <= s.last || s.add < 0 && s.x >= s.last
		return checkStep(s.add == 0)
	}
	if err := function.CheckSeries(args); err != nil {
		return err
	}
	zero := value.NewInterval(value.Period{})
	if s.step = value.NewInt(value.Int4, 1); of.By != nil {
		s.step = args[2]
	}
	if !of.Type.Kind.Day() {
		zero = value.NewInt(value.Int4, 0)
		if zero, err = value.Cast(zero, of.Type); err == nil {
			s.step, err = value.Cast(s.step, of.Type)
		}
		if err != nil {
			return err
		}
	}
	order := value.Compare(s.step, zero)
	s.descending = order < 0
	s.updateMore()
	return checkStep(order == 0)
}

// checkStep returns the error for a step of zero, if zero is true.
func checkStep(zero bool) error {
	if zero {
		return sqlstate.New(sqlstate.InvalidParameterValue, "step size cannot equal zero")
	}
	return nil
}

// updateMore sets more: whether the next value is within the range.
func (s *seriesGenerator) updateMore() {
	c := value.Compare(s.current, s.to)
	s.more = c <= 0 && !s.descending || c >= 0 && s.descending
}

// writeNext writes the next value to row n of a vector, null after the last one, and advances.
func (s *seriesGenerator) writeNext(v *batch.Vector, n int) (err error) {
	switch {
	case !s.more:
		v.SetNull(n)
	case s.elements.Len() > 0:
		v.Set(n, s.elements.Next())
		s.more = s.elements.Len() > 0
	case s.list != nil:
		v.Set(n, s.list[0])
		s.list = s.list[1:]
		s.more = len(s.list) > 0
	case s.integers:
		v.Ints[n] = s.x
		next := s.x + s.add
		s.more = s.descending && next < s.x && next >= s.last || !s.descending && next > s.x && next <= s.last
		s.x = next
	default:
		v.Set(n, s.current)
		if s.current.Kind() == value.TimestampTZ {
			s.current, err = value.AddIn(s.current, s.step.Period(), s.zone)
		} else {
			s.current, err = value.Calculate(value.Add, s.current, s.step)
		}
		if err == nil {
			s.updateMore()
		}
	}
	return err
}
