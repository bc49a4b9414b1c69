package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// window computes window functions for each partition of the sorted input.
func (e *evaluator) window(r *plan.Window) (out [][]value.Value, err error) {
	in, err := e.rows(r.Input)
	if err != nil || len(in) == 0 {
		return nil, err
	}
	ids := r.Input.Outputs()
	partitions, groups := make([]string, len(in)), make([]string, len(in))
	for i, values := range in {
		e.setFrame(ids, values)
		for _, x := range r.By {
			v, err := e.eval(x)
			if err != nil {
				return nil, err
			}
			partitions[i] += string(groupKey([]value.Value{v}))
		}
		groups[i] = partitions[i]
		for _, k := range r.Keys {
			v, err := e.eval(k.Expr)
			if err != nil {
				return nil, err
			}
			groups[i] += string(groupKey([]value.Value{v}))
		}
	}
	for start := 0; start < len(in); {
		end := start + 1
		for end < len(in) && partitions[end] == partitions[start] {
			end++
		}
		p := &partition{evaluator: e, Window: r, ids: ids, rows: in[start:end], tiles: map[*plan.Windowed]*tiles{}}
		for i := start; i < end; i++ {
			if i == start || groups[i] != groups[i-1] {
				p.firsts = append(p.firsts, i-start)
			}
			p.groups = append(p.groups, len(p.firsts)-1)
		}
		p.firsts = append(p.firsts, len(p.rows))
		for i := range p.rows {
			row := slices.Clone(p.rows[i])
			for j := range r.Funcs {
				v, err := p.call(&r.Funcs[j], i)
				if err != nil {
					return nil, err
				}
				row = append(row, v)
			}
			out = append(out, row)
		}
		start = end
	}
	return out, nil
}

// A partition has the rows of a partition, with the peer group of each. firsts are the first rows of the peer
// groups, followed by the number of rows.
type partition struct {
	*evaluator
	*plan.Window
	ids            []plan.ID
	rows           [][]value.Value
	groups, firsts []int
	tiles          map[*plan.Windowed]*tiles
}

// A tiles is the state of ntile.
type tiles struct {
	number int64 // of the current tile, from 1
	left   int64 // rows left in the current tile
	size   int64 // rows of the smaller tiles
	longer int64 // number of tiles with one more row
}

// arg returns an argument of a function for a row, null if the row does not exist.
func (p *partition) arg(f *plan.Windowed, i, row int) (value.Value, error) {
	if row < 0 || row >= len(p.rows) {
		return value.Value{}, nil
	}
	p.setFrame(p.ids, p.rows[row])
	return p.eval(f.Args[i])
}

// call returns the result of a window function for a row.
func (p *partition) call(f *plan.Windowed, row int) (value.Value, error) {
	group, n := p.groups[row], len(p.rows)
	whole := func(n int) (value.Value, error) { return value.NewInt(value.Int8, int64(n)), nil }
	switch f.Name {
	case "row_number":
		return whole(row + 1)
	case "rank":
		return whole(p.firsts[group] + 1)
	case "dense_rank":
		return whole(group + 1)
	case "percent_rank":
		if n == 1 {
			return value.NewFloat(0), nil
		}
		return value.NewFloat(float64(p.firsts[group]) / float64(n-1)), nil
	case "cume_dist":
		return value.NewFloat(float64(p.firsts[group+1]) / float64(n)), nil
	case "ntile":
		return p.ntile(f, row)
	case "lag", "lead":
		return p.lagOrLead(f, row)
	}
	frame, err := p.frame(&f.Frame, row)
	if err != nil {
		return value.Value{}, err
	}
	at := -1
	switch {
	case f.Agg != nil:
		s := newState(&plan.Aggregation{Func: f.Agg, Args: f.Args, Filter: f.Filter})
		for _, i := range frame {
			p.setFrame(p.ids, p.rows[i])
			if err := s.add(p.evaluator); err != nil {
				return value.Value{}, err
			}
		}
		return s.result()
	case f.Name == "nth_value":
		v, err := p.arg(f, 1, row)
		if err != nil || v.IsNull() {
			return value.Value{}, err
		}
		if v.Int() <= 0 {
			return value.Value{}, sqlstate.New(sqlstate.InvalidNthValue, "argument of nth_value must be greater than zero")
		}
		if v.Int() <= int64(len(frame)) {
			at = frame[v.Int()-1]
		}
	case len(frame) > 0 && f.Name == "first_value":
		at = frame[0]
	case len(frame) > 0:
		at = frame[len(frame)-1]
	}
	return p.arg(f, 0, at)
}

// ntile returns the tile of a row. It must be called for the rows of the partition in order.
func (p *partition) ntile(f *plan.Windowed, row int) (value.Value, error) {
	t := p.tiles[f]
	if t == nil {
		v, err := p.arg(f, 0, row)
		if err != nil || v.IsNull() {
			return value.Value{}, err
		}
		if v.Int() <= 0 {
			return value.Value{}, sqlstate.New(sqlstate.InvalidNtile, "argument of ntile must be greater than zero")
		}
		t = &tiles{size: int64(len(p.rows)) / v.Int(), longer: int64(len(p.rows)) % v.Int()}
		p.tiles[f] = t
	}
	if t.left == 0 {
		t.number++
		if t.left = t.size; t.number <= t.longer {
			t.left++
		}
	}
	t.left--
	return value.NewInt(value.Int4, t.number), nil
}

// lagOrLead returns the result of lag or lead.
func (p *partition) lagOrLead(f *plan.Windowed, row int) (value.Value, error) {
	by := 1
	if len(f.Args) > 1 {
		v, err := p.arg(f, 1, row)
		if err != nil || v.IsNull() {
			return value.Value{}, err
		}
		by = int(v.Int())
	}
	if f.Name == "lag" {
		by = -by
	}
	if to := row + by; to >= 0 && to < len(p.rows) || len(f.Args) < 3 {
		return p.arg(f, 0, to)
	}
	return p.arg(f, 2, row)
}

// frame returns the rows of the current row's frame.
func (p *partition) frame(f *plan.Frame, row int) (list []int, err error) {
	after, err := p.bound(f, &f.Start, "starting", row)
	if err != nil {
		return nil, err
	}
	before, err := p.bound(f, &f.End, "ending", row)
	if err != nil {
		return nil, err
	}
	for i := range p.rows {
		if i%256 == 255 && p.ctx.Err() != nil { // all frames together take quadratic time
			return nil, p.ctx.Err()
		}
		if after(i) >= 0 && before(i) <= 0 && !f.Excludes(i == row, p.groups[i] == p.groups[row]) {
			list = append(list, i)
		}
	}
	return list, nil
}

// bound returns a function that compares rows with a frame bound: negative for those before it, 0 for those at
// it, positive for those after it. For UNBOUNDED it is always 0. name, "starting" or "ending", is for errors.
func (p *partition) bound(f *plan.Frame, b *plan.Bound, name string, row int) (func(i int) int, error) {
	if b.Open {
		return func(int) int { return 0 }, nil
	}
	var by value.Value
	if b.By != nil {
		var err error
		if by, err = p.eval(b.By); err != nil {
			return nil, err
		}
		if by.IsNull() {
			return nil, sqlstate.New(sqlstate.NullNotAllowed, "frame %s offset must not be null", name)
		}
		if f.Unit == plan.Range {
			return p.rangeBound(f, b, by, row)
		}
		if by.Int() < 0 {
			return nil, sqlstate.New(sqlstate.InvalidFrameSize, "frame %s offset must not be negative", name)
		}
	}
	n := int(min(by.Int(), int64(len(p.rows))))
	if b.Before {
		n = -n
	}
	if f.Unit == plan.Rows {
		return func(i int) int { return i - row - n }, nil
	}
	return func(i int) int { return p.groups[i] - p.groups[row] - n }, nil
}

// rangeBound is bound for a RANGE offset, which is a difference of the sort key.
func (p *partition) rangeBound(f *plan.Frame, b *plan.Bound, by value.Value, row int) (func(i int) int, error) {
	keys := make([]value.Value, len(p.rows))
	for i := range p.rows {
		p.setFrame(p.ids, p.rows[i])
		var err error
		if keys[i], err = p.eval(f.Of); err != nil {
			return nil, err
		}
	}
	key := p.Keys[0]
	if keys[row].IsNull() {
		return func(i int) int { return compareValues(keys[i], keys[row], key) }, nil
	}
	to, err := f.OffsetKey(b, key.Desc, keys[row], by)
	return func(i int) int { return compareValues(keys[i], to, key) }, err
}
