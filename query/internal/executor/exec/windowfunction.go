package exec

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A windowFunction computes its results for one partition after the other.
type windowFunction interface {
	// begin resets the function to the first row of a new partition.
	begin(p *partition)
	// fill writes the results of the rows [from, to) of the partition to out, from index at on. The
	// rows follow those of the last call.
	fill(out *batch.Vector, at, from, to int) error
}

// maxPages is the maximum number of pages of a partition that a function holds at a time.
const maxPages = 6

// begin evaluates the operands that are the same for all rows, and returns a new windowFunction for one run.
func (f *compiledWindowFunction) begin(w *windowIter) (windowFunction, error) {
	c, r := *f, w.r
	c.args = slices.Clone(f.args)
	fixed := []*operand{&c.filter, &c.key}
	for i := range c.args {
		fixed = append(fixed, &c.args[i])
	}
	for _, o := range fixed {
		if o.fixed.eval == nil {
			continue
		}
		v, err := o.fixed.eval(r, &oneRow, batch.All(1))
		if err != nil {
			return nil, err
		}
		o.value = v.Value(0)
	}
	switch f.Name {
	case "row_number", "rank", "dense_rank", "percent_rank", "cume_dist":
		return &rankFunction{name: f.Name}, nil
	case "ntile":
		return &ntileFunction{compiledWindowFunction: &c}, nil
	case "lag", "lead":
		return &lagFunction{compiledWindowFunction: &c, back: f.Name == "lag"}, nil
	}
	frame, err := c.newFrameTracker(r)
	if err != nil {
		return nil, err
	}
	if f.Frame.WithoutRow || f.Frame.WithoutTies {
		return &excludingFunction{slidingAggregate{frameTracker: frame, window: w, args: make([]value.Value, len(f.args))}}, nil
	}
	if f.Agg == nil {
		return &nthValueFunction{frameTracker: frame}, nil
	}
	return c.aggregate(w, frame), nil
}

// valueAt returns the operand for the row at an index of the current page.
func (o *operand) valueAt(v *partitionView, at int) value.Value {
	if o.column < 0 {
		return o.value
	}
	return v.columns[o.column].Value(at)
}

// A rankFunction is row_number, rank, dense_rank, percent_rank or cume_dist.
type rankFunction struct {
	name    string
	row     partitionView
	peerEnd partitionView // looks for the end of the peer group
	rows    int
	group   int64 // current peer group
	first   int   // its first row
	end     int   // the first row after it
}

// begin resets the ranks to the first row of a new partition.
func (f *rankFunction) begin(p *partition) {
	f.row.begin(p)
	f.peerEnd.begin(p)
	f.rows, f.group, f.first, f.end = p.rows, -1, 0, 0
}

// fill computes row_number, rank, dense_rank, percent_rank or cume_dist for the rows [from, to).
func (f *rankFunction) fill(out *batch.Vector, at, from, to int) error {
	for i := from; i < to; i++ {
		to := at + i - from
		if f.name == "row_number" {
			out.Ints[to] = int64(i + 1)
			continue
		}
		group, err := f.row.peerGroup(i)
		if err != nil {
			return err
		}
		if group != f.group {
			f.group, f.first = group, i
		}
		switch f.name {
		case "rank":
			out.Ints[to] = int64(f.first + 1)
		case "dense_rank":
			out.Ints[to] = group + 1
		case "percent_rank":
			out.Floats[to] = float64(f.first) / float64(max(f.rows-1, 1))
		default:
			for f.end < f.rows {
				g, err := f.peerEnd.peerGroup(f.end)
				if err != nil {
					return err
				}
				if g > group {
					break
				}
				f.end++
			}
			out.Floats[to] = float64(f.end) / float64(f.rows)
		}
	}
	return nil
}

// An ntileFunction is ntile: it divides a partition into buckets of equal size. The first buckets can
// have one more row.
type ntileFunction struct {
	*compiledWindowFunction
	row    partitionView
	rows   int64
	number int64 // current bucket, from 1; 0: not started
	left   int64 // rows that remain in it
	size   int64 // rows in a short bucket
	longer int64 // how many buckets have one more row
}

// begin starts a new partition. The next fill computes its bucket sizes.
func (f *ntileFunction) begin(p *partition) {
	f.row.begin(p)
	f.rows, f.number, f.left = int64(p.rows), 0, 0
}

// fill computes the bucket numbers of the rows [from, to). If the rows do not divide evenly, the first buckets get one more.
func (f *ntileFunction) fill(out *batch.Vector, at, from, to int) error {
	for i := from; i < to; i++ {
		if f.number == 0 { // the first row with an argument sets the number of buckets
			j, err := f.row.row(i)
			if err != nil {
				return err
			}
			n := f.args[0].valueAt(&f.row, j)
			if n.IsNull() {
				out.SetNull(at + i - from)
				continue
			}
			if n.Int() <= 0 {
				return sqlstate.New(sqlstate.InvalidNtile, "argument of ntile must be greater than zero")
			}
			f.size, f.longer = f.rows/n.Int(), f.rows%n.Int()
		}
		if f.left == 0 {
			f.number++
			if f.left = f.size; f.number <= f.longer {
				f.left++
			}
		}
		f.left--
		out.Ints[at+i-from] = f.number
	}
	return nil
}

// A lagFunction is lag or lead: a value of the row at an offset.
type lagFunction struct {
	*compiledWindowFunction
	back       bool
	rows       int
	row, other partitionView
}

// begin points the function at a new partition.
func (f *lagFunction) begin(p *partition) {
	f.rows = p.rows
	f.row.begin(p)
	f.other.begin(p)
}

// fill computes lag or lead for the rows [from, to). Outside of the partition the result is the default argument, or NULL.
func (f *lagFunction) fill(out *batch.Vector, at, from, to int) error {
	by, ok := f.shift()
	first, end := max(from, -by), min(to, f.rows-by) // the rows whose other row is in the partition
	if !ok || first >= end {
		return f.fillByRow(out, at, from, to)
	}
	other := f.other.first + by
	copyRange(out, at+first-from, f.other.columns[f.args[0].column], other+first, other+end)
	return cmp.Or(f.fillByRow(out, at, from, first), f.fillByRow(out, at+end-from, end, to))
}

// shift returns the distance to the other row, if the results are a shifted copy of a column in memory.
func (f *lagFunction) shift() (by int, ok bool) {
	if f.other.partition.pages != nil || f.args[0].column < 0 || f.other.columns[f.args[0].column].HasWide() {
		return 0, false
	}
	if by = 1; len(f.args) > 1 {
		n := &f.args[1]
		if n.column >= 0 || n.value.IsNull() || n.value.Int() <= -int64(f.rows) || n.value.Int() >= int64(f.rows) {
			return 0, false
		}
		by = int(n.value.Int())
	}
	if f.back {
		return -by, true
	}
	return by, true
}

// copyRange copies the values [first, end) of a vector without wide numerics to out, from index at on. out must have no nulls there.
func copyRange(out *batch.Vector, at int, v *batch.Vector, first, end int) {
	to, from := out.Slice(at, at+end-first), v.Slice(first, end)
	copy(to.Ints, from.Ints)
	copy(to.Floats, from.Floats)
	copy(to.Decimals, from.Decimals)
	copy(to.Texts, from.Texts)
	copy(to.Periods, from.Periods)
	for i, null := range from.Nulls {
		if null {
			out.SetNull(at + i)
		}
	}
}

// fillByRow is fill for any arguments, and for a partition on disk.
func (f *lagFunction) fillByRow(out *batch.Vector, at, from, to int) error {
	for i := from; i < to; i++ {
		j, by := 0, int64(1)
		if len(f.args) > 1 {
			var err error
			if j, err = f.row.row(i); err != nil {
				return err
			}
			n := f.args[1].valueAt(&f.row, j)
			if n.IsNull() {
				out.SetNull(at + i - from)
				continue
			}
			by = n.Int()
		}
		if f.back {
			by = -by
		}
		switch n := int64(i) + by; {
		case n >= 0 && n < int64(f.rows):
			k, err := f.other.row(int(n))
			if err != nil {
				return err
			}
			out.Set(at+i-from, f.args[0].valueAt(&f.other, k))
		case len(f.args) > 2:
			out.Set(at+i-from, f.args[2].valueAt(&f.row, j))
		default:
			out.SetNull(at + i - from)
		}
	}
	return nil
}

// An nthValueFunction is first_value, last_value or nth_value.
type nthValueFunction struct {
	frameTracker
	picked partitionView
}

// begin resets the frame to the start of a new partition.
func (f *nthValueFunction) begin(p *partition) {
	f.frameTracker.begin(p)
	f.picked.begin(p)
}

// fill computes first_value, last_value or nth_value for the rows [from, to), NULL if the frame has no such row.
func (f *nthValueFunction) fill(out *batch.Vector, at, from, to int) error {
	for i := from; i < to; i++ {
		if err := f.moveTo(i); err != nil {
			return err
		}
		n := f.frameStart
		switch f.Name {
		case "last_value":
			n = f.frameEnd - 1
		case "nth_value":
			j, err := f.row.row(i)
			if err != nil {
				return err
			}
			v := f.args[1].valueAt(&f.row, j)
			if v.IsNull() {
				n = f.frameEnd
				break
			}
			if v.Int() <= 0 {
				return sqlstate.New(sqlstate.InvalidNthValue, "argument of nth_value must be greater than zero")
			}
			n += int(v.Int()) - 1
		}
		if n < f.frameStart || n >= f.frameEnd {
			out.SetNull(at + i - from)
			continue
		}
		j, err := f.picked.row(n)
		if err != nil {
			return err
		}
		out.Set(at+i-from, f.args[0].valueAt(&f.picked, j))
	}
	return nil
}
