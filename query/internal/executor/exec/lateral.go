package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A subquery is a query that runs once for each outer row.
type subquery struct {
	*Program
	// outerColumns are the columns of the outer row that it refers to.
	outerColumns []expr
	shared       *sharedQuery // nil unless a spool keeps its rows
}

// run runs the query with the values of one outer row.
func (q *subquery) run(r *run, outer []value.Value, visit func(*batch.Batch) error) error {
	if q.shared != nil {
		return q.shared.visitRows(r, outer, visit)
	}
	n := q.begin(r.ctx, r.input, outer)
	n.outermost, n.caller = r.outermostRun(), r
	return q.runToEnd(n, visit)
}

// compileSubquery compiles a query that can refer to the columns of l.
func (c *compiler) compileSubquery(r plan.Rel, result []plan.ID, l *layout) (*subquery, error) {
	inner, q := c.inner(), &subquery{}
	for _, id := range plan.ReferencedColumns(r) {
		if l.index(id) < 0 && c.outer.index(id) < 0 {
			continue // a column of the query itself
		}
		e, err := c.expr(&plan.Expr{Op: plan.Column, ID: id}, l)
		if err != nil {
			return nil, err
		}
		boundAt := inner.depth
		if l.index(id) < 0 {
			boundAt = c.boundAt[c.outer.index(id)]
		}
		inner.outer.add(id, e.kind)
		inner.boundAt = append(inner.boundAt, boundAt)
		q.outerColumns = append(q.outerColumns, e)
	}
	var err error
	q.Program, err = c.compileWithin(inner, r, result)
	return q, err
}

// outerValues returns the columns that the subquery refers to, for some outer rows.
func (q *subquery) outerValues(r *run, b *batch.Batch, rows []int32) ([]*batch.Vector, error) {
	return evalAll(q.outerColumns, r, b, rows)
}

// rowValues returns the values of one row.
func rowValues(of []*batch.Vector, row int32) []value.Value {
	values := make([]value.Value, len(of))
	for i, v := range of {
		values[i] = v.Value(int(row))
	}
	return values
}

// lateral compiles a lateral join: the right side is computed for each row of the left.
func (c *compiler) lateral(j *plan.Join, need needs) (operator, layout, error) {
	below := need.with(j.On)
	for _, id := range plan.ReferencedColumns(j.Right) {
		below[id] = true
	}
	left, ofLeft, err := c.rel(j.Left, below)
	if err != nil {
		return nil, ofLeft, err
	}
	var result []plan.ID
	for _, id := range j.Right.Outputs() {
		if below[id] {
			result = append(result, id)
		}
	}
	q, err := c.compileSubquery(j.Right, result, &ofLeft)
	if err != nil {
		return nil, ofLeft, err
	}
	ofRight := layout{result, q.kinds}
	p := joinOp{kind: j.Kind, inputIndex: -1}
	l, err := c.compilePairs(&p, j.On, need, &ofLeft, &ofRight)
	return func(r *run) cursor {
		pairs := newJoinProbe(&p, r, inSmallBatches(left(r), 1))
		pairs.lateralMemory.r = r
		pairs.lateral = func(b *batch.Batch) error { return pairs.runRight(q, b) }
		if j.Sequenced {
			pairs.streamRight(q)
		}
		return pairs.next
	}, l, err
}

// inSmallBatches returns the rows of a cursor at most n at a time.
func inSmallBatches(next cursor, n int) cursor {
	var of *batch.Batch
	var rows []int32
	out := batch.Batch{Some: true}
	return func() (*batch.Batch, error) {
		for len(rows) == 0 {
			var err error
			if of, err = next(); of == nil || err != nil {
				return nil, err
			}
			rows = of.SelectedRows()
		}
		out.Rows, out.Columns, out.Pick = of.Rows, of.Columns, rows[:min(n, len(rows))]
		rows = rows[len(out.Pick):]
		return &out, nil
	}
}

// runRight computes the right side of a lateral join for the only row of b.
func (p *joinProbe) runRight(q *subquery, b *batch.Batch) error {
	of, err := q.outerValues(p.r, b, b.Pick)
	if err != nil {
		return err
	}
	return p.buildRight(b, func(add func(*batch.Batch) error) error { return q.run(p.r, rowValues(of, b.Pick[0]), add) })
}

// streamRight makes an inner lateral join hold one batch of its right side at a time, which may be most of the query. The probe gets each
// left row once for each such batch.
func (p *joinProbe) streamRight(q *subquery) {
	var row, matches *batch.Batch
	var right cursor
	left := p.leftInput
	p.lateral = func(b *batch.Batch) error {
		return p.buildRight(b, func(add func(*batch.Batch) error) error { return add(matches) })
	}
	p.leftInput = func() (_ *batch.Batch, err error) {
		for {
			if right == nil {
				if row, err = left(); row == nil || err != nil {
					return nil, err
				}
				of, err := q.outerValues(p.r, row, row.Pick)
				if err != nil {
					return nil, err
				}
				right = p.r.beginSubquery(q.Program, rowValues(of, row.Pick[0]))
			}
			if matches, err = right(); matches != nil || err != nil {
				return row, err
			}
			right = nil
		}
	}
}

// buildRight makes the rows that produce adds the probe's build side, all in one hash chain that the only row of b matches.
func (p *joinProbe) buildRight(b *batch.Batch, produce func(add func(*batch.Batch) error) error) error {
	p.store = newColumnStore(&p.buildLayout)
	p.lateralMemory.setReserved(0)
	from := make([]*batch.Vector, len(p.rightColumns))
	err := produce(func(b *batch.Batch) error {
		for i, at := range p.rightColumns {
			from[i] = b.Columns[at]
		}
		p.store.append(from, b.SelectedRows())
		if !p.lateralMemory.tryGrowTo(p.store.bytes) {
			return p.r.input.budget.outOfMemoryError()
		}
		return nil
	})
	p.chain, p.first = rowIndexes(p.store.rows), []int32{0}
	for i := range p.chain {
		p.chain[i]++
	}
	if p.store.rows == 0 {
		p.first[0] = -1
	} else {
		p.chain[len(p.chain)-1] = -1
	}
	if len(p.numbers) < b.Rows {
		p.numbers = make([]int32, b.Rows)
	}
	p.numbers[b.Pick[0]] = 0
	return err
}
