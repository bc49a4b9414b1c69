package exec

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A RowPlan can also begin with a page: the first or last few rows in one range of a primary key or an index. Its steps keep the order
// of the rows, so a sort only checks it. Or it begins with all rows of a short range, such as the items of an order, which it may sort.
// Whatever turns out otherwise ends with ErrNeedsProgram.

const (
	// maxSinglePageRows is up to how many rows single rows are faster than a batch.
	maxSinglePageRows = 64
	// maxRangeRows bounds a range that is read whole, also for its last rows.
	maxRangeRows = 32
)

// A pageSource is a RowSource that reads pages.
type pageSource interface {
	// IsRemote reports whether reading the keys from first to last can need messages.
	IsRemote(first, last string) bool
	// FirstRows calls visit for the first n rows in [start, end). With all it does so only if there are no more. It reports whether it has.
	FirstRows(ctx context.Context, start, end string, n int, all bool, visit func(key string, data []byte)) (bool, error)
}

// A rowPage reads the rows with which a RowPlan begins.
type rowPage struct {
	rowFetch // decodes them
	ranges   keyRanges
	values   []rowExpr   // of ranges
	bounds   rowBounds   // nil for a whole range
	limits   []rowBounds // above it
	sorts    []rowSort
	backward bool
	// pause is how many runs give up at once, after one has wasted its time.
	pause atomic.Int32
}

// A pageRun is the part of a rowRun for the page.
type pageRun struct {
	source pageSource
	stored []storedRow
	left   int           // rows that are yet to be handled
	room   []value.Value // for their results
	isDone bool          // a limit lets no further row pass
	sorted []value.Value // the buffer of the sorts
}

// newRow returns a result of n columns. p may be nil.
func (p *pageRun) newRow(n int) []value.Value {
	if p == nil || n == 0 {
		return make([]value.Value, n)
	}
	if len(p.room) == 0 {
		p.room = make([]value.Value, p.left*n)
	}
	row := p.room[:n:n]
	p.room = p.room[n:]
	return row
}

// A storedRow is a row or an index entry that is not decoded yet.
type storedRow struct {
	key  string
	data []byte
}

// BeginsWithPage reports whether the plan reads a range. It then locks no rows, and any run may end with ErrNeedsProgram.
func (p *RowPlan) BeginsWithPage() bool { return p.page != nil }

// page compiles a limit over the pages of one range, all of whose rows pass its conditions.
func (c *rowCompiler) page(l *plan.Limit, pages *plan.Pages, need needs) bool {
	s, conds := pages.Scan, []*plan.Expr(nil)
	if l.Count == nil || pages.Turned != nil || pages.Skips || len(pages.Page.Given) > 0 {
		return false
	}
	if f, ok := pages.Page.Input.Inputs()[0].Inputs()[0].(*plan.Filter); ok { // below the page's own limit and sort
		conds = plan.Conjuncts(f.Cond)
	}
	p := c.beginWithRange(s, conds, need)
	if p == nil {
		return false
	}
	p.backward, p.bounds = pages.Page.Order[0].Desc, c.bounds(l)
	return p.bounds != nil && p.ranges.Exact && (p.ranges.Fixed > 0 || !p.backward && s.Table.Group.Buckets <= 1)
}

// wholeRange compiles a scan whose condition gives its first key columns one value each. The caller applies the condition.
func (c *rowCompiler) wholeRange(s *plan.Scan, cond *plan.Expr, need needs) bool {
	p := c.beginWithRange(s, plan.Conjuncts(cond), need)
	return p != nil && p.ranges.Fixed > 0
}

// beginWithRange makes the one range of a scan the beginning of the plan, or returns nil.
func (c *rowCompiler) beginWithRange(s *plan.Scan, conds []*plan.Expr, need needs) *rowPage {
	if c.plan.page != nil || len(c.plan.steps) > 0 || s.Search != nil || s.Given > 0 {
		return nil
	}
	ranges := plan.RangesOf(s, s.Table.Key, conds, plan.IsStatementConstant)
	if len(ranges.Ranges) > 1 || ranges.Fixed > ranges.Single {
		return nil
	}
	p := &rowPage{ranges: newKeyRanges(s.Table, ranges)}
	for _, x := range ranges.Values {
		if p.values = append(p.values, c.expr(x)); p.values[len(p.values)-1] == nil {
			return nil
		}
	}
	p.rowFetch = rowFetch{table: s.Table, first: c.addSlots(len(s.Table.Columns))}
	c.place(&p.rowFetch, s, need)
	c.plan.page = p
	return p
}

func (p *rowPage) isWhole() bool { return p.bounds == nil }

// rowBounds computes OFFSET and LIMIT.
type rowBounds func(r *rowRun) (skip, count int64, err error)

// bounds returns nil unless both have one value for the statement.
func (c *rowCompiler) bounds(l *plan.Limit) rowBounds {
	var exprs [2]rowExpr
	for i, x := range []*plan.Expr{l.Offset, l.Count} {
		if x == nil {
			continue
		}
		if exprs[i] = c.expr(x); exprs[i] == nil || !plan.IsStatementConstant(x) {
			return nil
		}
	}
	return func(r *rowRun) (skip, count int64, err error) {
		n := [2]int64{0, math.MaxInt32}
		for i, e := range exprs {
			if e == nil {
				continue
			}
			v, err := e(r)
			if err != nil || v.IsNull() || v.Int() < 0 || v.Int() > math.MaxInt32 {
				return 0, 0, ErrNeedsProgram
			}
			n[i] = v.Int()
		}
		return n[0], n[1], nil
	}
}

// limit compiles a limit above the page.
func (c *rowCompiler) limit(l *plan.Limit) bool {
	bounds, seen := c.bounds(l), c.addSlots(1)
	c.plan.page.limits = append(c.plan.page.limits, bounds)
	c.addStep(func(r *rowRun) (bool, error) {
		skip, count, err := bounds(r)
		n := r.slots[seen].Int()
		r.slots[seen] = value.NewInt(value.Int8, n+1)
		r.page.isDone = r.page.isDone || n+1 >= skip+count
		return err == nil && n >= skip && n < skip+count, err
	})
	return bounds != nil
}

// runPage is Run for a plan with a page.
func (p *RowPlan) runPage(r *rowRun) ([][]value.Value, error) {
	source, ok := r.source.(pageSource)
	if p.page.pause.Load() > 0 || !ok || !shortcut.PagePlan.On() {
		p.page.pause.Add(-1)
		return nil, ErrNeedsProgram
	}
	if r.page == nil {
		r.page = new(pageRun)
	}
	r.page.source = source
	defer func() {
		clear(r.page.stored)
		clear(r.page.sorted)
		*r.page = pageRun{stored: r.page.stored[:0], sorted: r.page.sorted[:0]}
	}()
	rows, err := p.page.read(r)
	if err == nil {
		r.results = make([][]value.Value, 0, len(rows))
		err = p.runStages(r, len(rows), func(i int) error { return p.page.decode(r, rows[i].key, rows[i].data) })
	}
	if !shortcut.PagePlan.Count(!errors.Is(err, ErrNeedsProgram)) {
		p.page.pause.Store(int32(shortcut.PagePlan.Limit(prefetchPause)))
	}
	if err != nil {
		return nil, err
	}
	return r.results, r.ctx.Err()
}

// read returns the rows of the page in its order.
func (p *rowPage) read(r *rowRun) ([]storedRow, error) {
	for _, bounds := range p.limits { // an invalid one is an error even without a row
		if _, _, err := bounds(r); err != nil {
			return nil, err
		}
	}
	var skip, count int64
	if !p.isWhole() {
		var err error
		if skip, count, err = p.bounds(r); err != nil || count == 0 || skip+count > int64(shortcut.PagePlan.Limit(maxSinglePageRows)) {
			return nil, ErrNeedsProgram
		}
	}
	var buffer [1]span
	spans, err := p.spans(r, buffer[:0])
	if err != nil || len(spans) == 0 {
		return nil, err
	}
	if len(spans) > 1 {
		return nil, ErrNeedsProgram
	}
	run, n, all := r.page, int(skip+count), p.backward || p.isWhole()
	if all {
		n = shortcut.PagePlan.Limit(maxRangeRows)
	}
	ok, err := run.source.FirstRows(r.ctx, spans[0].start, spans[0].end, n, all, func(key string, data []byte) {
		run.stored = append(run.stored, storedRow{key, data})
	})
	if err != nil || !ok {
		return nil, cmp.Or(err, ErrNeedsProgram)
	}
	if p.isWhole() {
		return run.stored, nil
	}
	if p.backward {
		slices.Reverse(run.stored)
	}
	return run.stored[min(int(skip), len(run.stored)):min(int(skip+count), len(run.stored))], nil
}

// spans appends those of the range.
func (p *rowPage) spans(r *rowRun, list []span) ([]span, error) {
	for i, e := range p.values {
		v, err := e(r)
		if err != nil {
			return nil, ErrNeedsProgram // which reports it only if there is a row
		}
		if i == len(r.bounds) {
			r.bounds = append(r.bounds, new(batch.Vector))
		}
		r.bounds[i].Reset(kindOf(p.ranges.Values[i].Type), 1)
		r.bounds[i].Set(0, v)
	}
	b := spanBuilder{keyRanges: &p.ranges, r: &r.run, located: list}
	b.addRow()
	return b.finish()
}
