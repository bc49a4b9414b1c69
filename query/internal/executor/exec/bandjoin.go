package exec

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A join without an equality would test all pairs of rows. If its condition orders integers or times of the two sides, as with BETWEEN
// or overlapping periods, the build side is sorted instead, and two binary searches find the candidates of a left row. This is the band
// join of DeWitt, Naughton and Schneider, An Evaluation of Non-Equijoin Algorithms, 1991. The whole condition still tests each candidate.

const (
	// minBandRows is the size of the build side from which searches cost less than to test all its rows.
	minBandRows = 16
	// bandRowBytes is the memory of a bandIndex for each row.
	bandRowBytes = 24
)

// A bandBound is an inequality between an expression of the left side and one of the build side.
type bandBound struct{ left, right expr }

// A band has the inequalities that candidates satisfy: begin.right <= begin.left, and end.right >= end.left. One can be nil.
type band struct{ begin, end *bandBound }

// bytes returns the memory of the index of a build side with that many rows. b may be nil.
func (b *band) bytes(rows int) int64 {
	if b == nil {
		return 0
	}
	return int64(bandRowBytes * rows)
}

// compileBand returns the band of a condition, nil if it has none.
func (c *compiler) compileBand(cond *plan.Expr, left, right *layout) (*band, error) {
	if cond == nil || plan.IsVolatile(cond) {
		return nil, nil
	}
	var b band
	for _, x := range enclosingFirst(inequalities(cond, left, right)) {
		bound := &b.begin
		if x.leftIsLess {
			bound = &b.end
		}
		if *bound != nil {
			continue
		}
		ofLeft, err := c.expr(x.left, left)
		if err != nil {
			return nil, err
		}
		ofRight, err := c.expr(x.right, right)
		if err != nil {
			return nil, err
		}
		*bound = &bandBound{ofLeft, ofRight}
	}
	if b == (band{}) {
		return nil, nil
	}
	return new(b), nil
}

// An inequality compares an expression of each side of a join.
type inequality struct {
	left, right *plan.Expr
	leftIsLess  bool
}

// inequalities returns the conjuncts of a condition that can bound a band.
func inequalities(cond *plan.Expr, left, right *layout) (list []inequality) {
	for _, e := range plan.Conjuncts(cond) {
		if e.Op != plan.Compare || e.Test == plan.Equal || e.Test == plan.NotEqual || plan.ContainsSubquery(e) || !plan.ComparesAsIntegers(e) {
			continue
		}
		x := inequality{e.Args[0], e.Args[1], e.Test == plan.Less || e.Test == plan.LessEqual}
		if readsOnly(x.left, right) {
			x = inequality{x.right, x.left, !x.leftIsLess}
		}
		if readsOnly(x.left, left) && readsOnly(x.right, right) {
			list = append(list, x)
		}
	}
	return list
}

// enclosingFirst puts two inequalities first that enclose one value, as BETWEEN does. They leave fewer pairs than unrelated ones.
func enclosingFirst(list []inequality) []inequality {
	for i, a := range list {
		for _, b := range list[:i] {
			if a.leftIsLess != b.leftIsLess && (a.left.Same(b.left) || a.right.Same(b.right)) {
				return append([]inequality{a, b}, list...)
			}
		}
	}
	return list
}

// readsOnly reports whether an expression refers to columns, and a layout has all of them.
func readsOnly(e *plan.Expr, l *layout) bool {
	some, others := false, false
	e.ReferencedColumns(func(id plan.ID) { some, others = true, others || l.index(id) < 0 })
	return some && !others
}

// A bandIndex has the rows of a build side in the order of their begin, or without that bound of their end. The first probe builds it.
type bandIndex struct {
	once    sync.Once
	entries []bandEntry
	// failed is true if a bound could not be computed. The rest of the condition may keep it from these rows, so all pairs are tested.
	failed bool
}

type bandEntry struct {
	begin, end int64 // end is the greatest of this entry and those before it
	row        int32
}

// build sorts the rows of a build side. It leaves out those with a null bound.
func (x *bandIndex) build(r *run, b *band, store *columnStore, l *layout) {
	x.entries = make([]bandEntry, 0, store.rows)
	next, row := store.cursorOf(l, rowIndexes(store.rows), len(store.columns)), int32(0)
	for {
		in, err := next()
		if in == nil {
			x.failed = err != nil
			break
		}
		rows := in.SelectedRows()
		at, err := b.eval(r, in, rows, func(b *bandBound) expr { return b.right })
		if x.failed = err != nil; x.failed {
			return
		}
		for _, i := range rows {
			if begin, end, ok := at.bounds(i, math.MinInt64, math.MaxInt64); ok {
				x.entries = append(x.entries, bandEntry{begin, end, row})
			}
			row++
		}
	}
	slices.SortFunc(x.entries, func(a, b bandEntry) int {
		if a.begin != b.begin {
			return cmp.Compare(a.begin, b.begin)
		}
		return cmp.Or(cmp.Compare(a.end, b.end), cmp.Compare(a.row, b.row))
	})
	for i := 1; i < len(x.entries); i++ {
		x.entries[i].end = max(x.entries[i].end, x.entries[i-1].end)
	}
}

// bandValues are the bounds of a batch of one side. A missing bound is nil.
type bandValues struct{ begin, end *batch.Vector }

// eval computes the bounds of the side that operand selects.
func (b *band) eval(r *run, in *batch.Batch, rows []int32, operand func(*bandBound) expr) (v bandValues, err error) {
	if b.begin != nil {
		v.begin, err = operand(b.begin).eval(r, in, rows)
	}
	if b.end != nil && err == nil {
		v.end, err = operand(b.end).eval(r, in, rows)
	}
	return v, err
}

// bounds returns the bounds of a row, with the given ones for those that the band lacks. It returns false if one is null.
func (v bandValues) bounds(row int32, begin, end int64) (_, _ int64, ok bool) {
	if v.begin != nil && v.begin.Null(int(row)) || v.end != nil && v.end.Null(int(row)) {
		return 0, 0, false
	}
	if v.begin != nil {
		begin = v.begin.Ints[row]
	}
	if v.end != nil {
		end = v.end.Ints[row]
	}
	return begin, end, true
}

// A bandProbe searches a bandIndex for the rows of a batch of the left side.
type bandProbe struct {
	index      *bandIndex // nil: the build side has none yet
	active     bool       // the current batch takes its candidates from here
	candidates [][]bandEntry
}

// start finds the candidates of some rows of a batch, unless all pairs must be tested.
func (p *bandProbe) start(j *joinProbe, in *batch.Batch, rows []int32) {
	if p.active = false; j.band == nil || j.store.rows < minBandRows {
		return
	}
	if p.index == nil {
		p.index = new(bandIndex)
	}
	p.index.once.Do(func() { p.index.build(j.r, j.band, j.store, &j.buildLayout) })
	at, err := j.band.eval(j.r, in, rows, func(b *bandBound) expr { return b.left })
	if err != nil || p.index.failed {
		return
	}
	p.active, p.candidates = true, setLength(p.candidates, in.Rows)
	for _, i := range rows {
		var list []bandEntry
		if latest, earliest, ok := at.bounds(i, math.MaxInt64, math.MinInt64); ok {
			list = p.index.entries
			list = list[:sort.Search(len(list), func(n int) bool { return list[n].begin > latest })]
			list = list[sort.Search(len(list), func(n int) bool { return list[n].end >= earliest }):]
		}
		p.candidates[i] = list
	}
}

// take returns the next candidate of a left row, -1 after the last.
func (p *bandProbe) take(row int32) int32 {
	list := p.candidates[row]
	if len(list) == 0 {
		return -1
	}
	p.candidates[row] = list[1:]
	return list[0].row
}
