package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// filter compiles a filter. It passes the condition on to a scan below, which then reads fewer rows.
func (c *compiler) filter(f *plan.Filter, need needs) (operator, layout, error) {
	need = need.with(f.Cond)
	var in operator
	var l layout
	var err error
	if s, ok := f.Input.(*plan.Scan); ok {
		at := len(c.rels)
		c.rels = append(c.rels, s)
		in, l, err = c.scan(s, f.Cond, need)
		in = c.paced(s, withCounts(in, at), &l, at)
	} else {
		in, l, err = c.rel(f.Input, need)
	}
	if err != nil {
		return nil, l, err
	}
	cond, err := c.predicate(f.Cond, &l)
	spare, source := c.addReusable(), f.Cond
	return func(r *run) cursor {
		f := reuse[filterIter](r, spare)
		if f.nextFunc == nil {
			f.nextFunc, f.out.Some = f.next, true
		}
		f.r, f.input, f.cond, f.source, f.failure = r, in(r), cond, source, nil
		return f.nextFunc
	}, l, err
}

// A filterIter is a run of a Filter.
type filterIter struct {
	r        *run
	input    cursor
	cond     predicate
	source   *plan.Expr // of cond
	failure  error      // of the row after those in out
	out      batch.Batch
	nextFunc cursor // the method value next, kept to allocate it once
}

// next returns the next input batch with only the matching rows selected. The selection may be empty. If the condition fails for a row,
// the matches before that row come first, because a limit may need no more.
func (f *filterIter) next() (*batch.Batch, error) {
	if f.failure != nil {
		return nil, f.failure
	}
	b, err := f.input()
	if b == nil || err != nil {
		return nil, err
	}
	f.out.Rows, f.out.Columns = b.Rows, b.Columns
	f.out.Pick, err = f.cond(f.r, b, b.SelectedRows())
	if err == nil || b.Len() == 1 || plan.CallsOf(f.source) != 0 || !isDataError(err) {
		return &f.out, err
	}
	if f.out.Pick, f.failure = matchesBeforeError(f.cond, f.r, b); f.failure != nil && !isDataError(f.failure) {
		return nil, f.failure
	}
	return &f.out, nil
}

// while compiles a filter that ends at the first row which fails its condition.
func (c *compiler) while(w *plan.While, need needs) (operator, layout, error) {
	in, l, err := c.rel(w.Input, need.with(w.Cond))
	if err != nil {
		return nil, l, err
	}
	cond, err := c.predicate(w.Cond, &l)
	return func(r *run) cursor {
		next, out := in(r), batch.Batch{Some: true}
		return func() (*batch.Batch, error) {
			b, err := next()
			if b == nil || err != nil {
				return nil, err
			}
			out.Rows, out.Columns = b.Rows, b.Columns
			if out.Pick, err = cond(r, b, b.SelectedRows()); len(out.Pick) < b.Len() {
				next = emptyCursor
			}
			return &out, err
		}
	}, l, err
}
