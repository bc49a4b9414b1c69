package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// project compiles an operator that computes columns. It omits those that are not needed, unless they are volatile.
func (c *compiler) project(p *plan.Project, need needs) (operator, layout, error) {
	var ids []plan.ID
	var exprs []*plan.Expr
	for _, col := range p.Columns {
		if need[col.ID] || plan.IsVolatile(col.Expr) { // the functions may have an effect
			ids, exprs = append(ids, col.ID), append(exprs, col.Expr)
		}
	}
	in, below, err := c.rel(p.Input, needs{}.with(exprs...))
	if err != nil {
		return nil, below, err
	}
	o, err := c.projectOp(in, exprs, &below)
	if err != nil {
		return nil, below, err
	}
	l := layout{ids: ids}
	for _, e := range o.list {
		l.kinds = append(l.kinds, e.kind)
	}
	return o.begin, l, nil
}

// precompute moves the expressions that build texts into a projection on top of in, which returns shorter batches if the texts are
// long. It adds their columns to l, and replaces the expressions by references to these. It serves operators that would
// otherwise need the results for a whole batch at once.
func (c *compiler) precompute(in operator, l *layout, exprs []**plan.Expr) (operator, error) {
	exprs = slices.DeleteFunc(exprs, func(x **plan.Expr) bool { return !kindOf((*x).Type).Bytes() || !traitsOf(*x).builds })
	if len(exprs) == 0 {
		return in, nil
	}
	list := make([]*plan.Expr, len(exprs))
	for i, x := range exprs {
		list[i] = *x
	}
	below := *l
	o, err := c.projectOp(in, list, &below)
	if err != nil {
		return nil, err
	}
	o.passed = len(l.ids)
	*l = layout{slices.Clip(l.ids), slices.Clip(l.kinds)}
	for i, x := range exprs {
		c.precomputed++
		*x = &plan.Expr{Op: plan.Column, ID: -c.precomputed, Type: list[i].Type} // no plan has such IDs
		l.add((*x).ID, o.list[i].kind)
	}
	return c.splitWideBatches(o.begin), nil
}

// A projectOp computes columns. If these build long texts, it returns the rows of a batch in several parts: see buildMeter.
type projectOp struct {
	in     operator
	passed int // the number of input columns that precede the computed ones
	list   []expr
	// metered says by column whether it is computed for each part. The others are computed once for the whole batch.
	metered    []bool
	traits     buildTraits // of the metered columns
	spareIndex int
}

// projectOp compiles the expressions of a projection.
func (c *compiler) projectOp(in operator, exprs []*plan.Expr, l *layout) (_ *projectOp, err error) {
	o := &projectOp{in: in, list: make([]expr, len(exprs)), metered: make([]bool, len(exprs)), spareIndex: c.addReusable()}
	if slices.ContainsFunc(exprs, func(x *plan.Expr) bool { return traitsOf(x).unrepeatable }) {
		o.traits = buildTraits{builds: true, effects: true, unrepeatable: true}
	}
	for i, x := range exprs {
		t, compile := traitsOf(x), c.expr
		if o.metered[i] = o.traits.unrepeatable || t.builds && !t.effects; o.metered[i] {
			o.traits.builds, compile = true, c.unmeteredExpr
		}
		if o.list[i], err = compile(x, l); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// begin starts a run of the operator and of its input.
func (o *projectOp) begin(r *run) cursor {
	p := reuse[projectIter](r, o.spareIndex)
	if p.nextFunc == nil {
		p.nextFunc, p.out.Columns = p.next, make([]*batch.Vector, o.passed+len(o.list))
	}
	p.projectOp, p.r, p.input, p.meter, p.parts.remaining = o, r, o.in(r), buildMeter{}, nil
	return p.nextFunc
}

// A projectIter is a run of a projectOp.
type projectIter struct {
	*projectOp
	r        *run
	input    cursor
	meter    buildMeter
	parts    batchSplitter // of the input's columns, followed by those of out
	width    int           // the number of the input's columns
	out      batch.Batch
	nextFunc cursor // the method value next, kept to allocate it once
}

// next returns the columns for the next batch of the input, or for its next part.
func (p *projectIter) next() (*batch.Batch, error) {
	if len(p.parts.remaining) > 0 {
		return p.nextPart()
	}
	b, err := p.input()
	if b == nil || err != nil {
		_ = p.r.hold(&p.meter.held, 0) // shrinking cannot fail
		return nil, err
	}
	rows := b.SelectedRows()
	p.out.Rows, p.out.Some, p.out.Pick = b.Rows, b.Some, b.Pick
	copy(p.out.Columns[:p.passed], b.Columns)
	split := p.meter.nextStep(len(rows), p.traits.unrepeatable) < len(rows)
	if split || !p.traits.builds {
		err = p.computeBatch(b, rows, false)
	} else {
		split, err = p.meter.measureStep(p.r, len(rows), p.traits, func() error { return p.computeBatch(b, rows, true) })
	}
	if err != nil || !split {
		return &p.out, err
	}
	for i, isMetered := range p.metered {
		if isMetered { // the first part reuses its vector
			p.out.Columns[p.passed+i] = nil
		}
	}
	p.width = len(b.Columns)
	p.parts.from, p.parts.remaining = &batch.Batch{Columns: slices.Concat(b.Columns, p.out.Columns[p.passed:])}, rows
	return p.nextPart()
}

// computeBatch computes the columns that are not metered, and with all the others too. It returns errTooManyRows only after it
// has computed the former.
func (p *projectIter) computeBatch(b *batch.Batch, rows []int32, all bool) (tooMany error) {
	for i, e := range p.list {
		var v *batch.Vector
		var err error
		if !p.metered[i] || all && tooMany == nil {
			v, err = e.eval(p.r, b, rows)
		}
		if p.out.Columns[p.passed+i] = v; errors.Is(err, errTooManyRows) {
			tooMany = err
		} else if err != nil {
			return err
		}
	}
	return tooMany
}

// nextPart computes the metered columns for as many of the remaining rows as fit.
func (p *projectIter) nextPart() (*batch.Batch, error) {
	for {
		part := p.parts.first(p.meter.nextStep(len(p.parts.remaining), p.traits.unrepeatable))
		repeat, err := p.meter.measureStep(p.r, part.Rows, p.traits, func() error { return p.computePart(part) })
		if !repeat {
			p.parts.remaining = p.parts.remaining[part.Rows:]
			return &p.out, err
		}
	}
}

// computePart sets p.out to the columns of a part.
func (p *projectIter) computePart(part *batch.Batch) (err error) {
	p.out.Rows, p.out.Some = part.Rows, false
	copy(p.out.Columns[:p.passed], part.Columns)
	computed := p.out.Columns[p.passed:]
	copy(computed, part.Columns[p.width:])
	for i, e := range p.list {
		if !p.metered[i] {
			continue
		}
		if computed[i], err = e.eval(p.r, part, part.SelectedRows()); err != nil {
			return err
		}
	}
	return nil
}
