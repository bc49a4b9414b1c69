package exec

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A function can build a text of 64 MiB from a few bytes, for each row of a batch. Expressions that build texts therefore run
// under a buildMeter, which counts them as values in flight. If the texts of a batch exceed maxBuiltBytes, the evaluation
// starts again with fewer rows. Short texts, the usual case, cost only the counting.

// maxBuiltBytes bounds the texts that are built for more than one row at a time.
const maxBuiltBytes = 2 * batchBytes

// stepGrowth bounds the factor between the rows of two consecutive evaluations.
const stepGrowth = 8

// errTooManyRows ends an evaluation that is to be repeated with fewer rows.
var errTooManyRows = errors.New("exec: the strings of the rows exceed the size limit of a batch")

// A buildTraits says what matters to the metering of an expression.
type buildTraits struct {
	builds  bool // it allocates texts
	effects bool // evaluating it twice could be noticed
	// unrepeatable says that a call with effects returns texts. The first evaluation then has one row, and later ones grow.
	unrepeatable bool
}

// traitsOf returns the traits of an expression.
func traitsOf(x *plan.Expr) (t buildTraits) {
	x.Walk(func(e *plan.Expr) bool {
		builds := kindOf(e.Type).Bytes()
		switch e.Op {
		case plan.Constant, plan.Param, plan.Column, plan.Case, plan.Coalesce, plan.Let:
			return true // these pass texts on
		}
		effects := e.Op == plan.Call && e.Func.Session || e.Sub != nil && plan.Volatile(e.Sub)
		t.builds, t.effects, t.unrepeatable = t.builds || builds, t.effects || effects, t.unrepeatable || builds && effects
		return true
	})
	return t
}

// A buildMeter counts the texts that some expressions build in a run, and chooses how many rows they get at a time.
type buildMeter struct {
	built     int64 // bytes of the current evaluation
	kept      int64 // bytes of earlier evaluations that are still in use
	held      int64 // see run.hold
	step      int32 // rows of the next evaluation; 0 before the first
	mayRepeat bool  // the current evaluation can start again with fewer rows
}

// expect reserves memory for a text that is about to be built.
func (m *buildMeter) expect(r *run, bytes int64) error {
	if m == nil || m.kept+m.built+bytes < m.held+holdUnit {
		return nil
	}
	err := r.hold(&m.held, m.kept+m.built+bytes)
	if err != nil && m.mayRepeat {
		return errTooManyRows
	}
	return err
}

// add counts a value that has been built, if it is a text.
func (m *buildMeter) add(r *run, v value.Value) error {
	if m == nil || !v.Kind().Bytes() {
		return nil
	}
	if m.built += int64(len(v.Text())); m.built > maxBuiltBytes && m.mayRepeat {
		return errTooManyRows
	}
	return m.expect(r, 0)
}

// measure calls evaluate with m as the meter of the run.
func (m *buildMeter) measure(r *run, mayRepeat bool, evaluate func() error) error {
	outer := r.meter
	r.meter, m.built, m.mayRepeat = m, 0, mayRepeat
	err := evaluate()
	if r.meter = outer; err != nil {
		return err
	}
	return r.hold(&m.held, m.kept+m.built)
}

// nextStep returns how many of the remaining rows the next evaluation gets.
func (m *buildMeter) nextStep(remaining int, unrepeatable bool) int {
	switch {
	case m.step > 0:
		return min(remaining, int(m.step))
	case unrepeatable:
		return min(remaining, 1)
	}
	return remaining
}

// adaptStep sets the step after an evaluation of n rows, so that the next one builds about batchBytes. It reports whether the
// evaluation must be repeated.
func (m *buildMeter) adaptStep(n int, err error) (repeat bool) {
	if errors.Is(err, errTooManyRows) {
		m.step = int32(max(n/stepGrowth, 1))
		return true
	}
	if n > 0 && (m.step > 0 || m.built > batchBytes) {
		most := min(stepGrowth*max(n, int(m.step)), batch.Size)
		m.step = int32(min(max(int64(n)*batchBytes/max(m.built, 1), 1), int64(most)))
	}
	return false
}

// measureStep is measure for an evaluation of the n rows that nextStep has chosen. It reports whether the evaluation must be
// repeated with the next step.
func (m *buildMeter) measureStep(r *run, n int, t buildTraits, evaluate func() error) (repeat bool, err error) {
	if t.unrepeatable {
		m.step = max(m.step, 1)
	}
	err = m.measure(r, n > 1 && !t.effects, evaluate)
	if m.adaptStep(n, err) {
		return true, nil
	}
	return false, err
}

// unmeteredExpr compiles an expression that the caller evaluates under a meter, or that needs none.
func (c *compiler) unmeteredExpr(x *plan.Expr, l *layout) (expr, error) {
	defer func(was bool) { c.metered = was }(c.metered)
	c.metered = true
	return c.compileExpr(x, l)
}

// expr compiles an expression. Its columns come from the layout, or from the outer row of a subquery. If it builds long texts, it
// is evaluated for some rows at a time, so that only its results must fit in memory together.
func (c *compiler) expr(x *plan.Expr, l *layout) (expr, error) {
	if c.metered {
		return c.compileExpr(x, l)
	}
	t, compile := traitsOf(x), c.unmeteredExpr
	if t.builds && t.effects && !t.unrepeatable {
		compile = c.compileExpr // its parts without effects get meters of their own
	}
	e, err := compile(x, l)
	if err != nil || !t.builds || e.fixed {
		return e, err
	}
	m := &meteredExpr{e, t, c.addMemo(), c.addVector()}
	return expr{eval: m.evaluate, kind: e.kind}, nil
}

// A meteredExpr is an expression that builds texts, with the indexes of its meter and of the buffer for its results.
type meteredExpr struct {
	expr
	buildTraits
	memoIndex, vectorIndex int
}

// evaluate is the eval of the expression.
func (e *meteredExpr) evaluate(r *run, b *batch.Batch, rows []int32) (v *batch.Vector, err error) {
	m := &r.fixed[e.memoIndex].meter
	if m.kept = 0; e.effects && !e.unrepeatable || m.nextStep(len(rows), e.unrepeatable) == len(rows) {
		repeat, bad := m.measureStep(r, len(rows), e.buildTraits, func() error {
			v, err = e.eval(r, b, rows)
			return err
		})
		if !repeat {
			return v, bad
		}
	}
	return e.evaluateInSteps(r, m, b, rows)
}

// evaluateInSteps evaluates the expression for some rows at a time, and collects the results.
func (e *meteredExpr) evaluateInSteps(r *run, m *buildMeter, b *batch.Batch, rows []int32) (*batch.Vector, error) {
	out, parts := &r.scratch[e.vectorIndex], batchSplitter{from: b, remaining: rows}
	out.Reset(e.kind, b.Rows)
	clear(out.Texts)
	for len(parts.remaining) > 0 {
		part := parts.first(m.nextStep(len(parts.remaining), e.unrepeatable))
		var v *batch.Vector
		repeat, err := m.measureStep(r, part.Rows, e.buildTraits, func() (err error) {
			v, err = e.eval(r, part, part.SelectedRows())
			return err
		})
		if err != nil {
			return nil, err
		}
		if repeat {
			continue
		}
		if e.kind.Bytes() { // a short result may be a part of a long text
			v = ownTexts(v, part.Rows)
		}
		for i, row := range parts.remaining[:part.Rows] {
			x := v.Value(i)
			out.Set(int(row), x)
			m.kept += int64(len(x.Text()))
		}
		parts.remaining = parts.remaining[part.Rows:]
	}
	return out, nil
}

// ownTexts returns a copy of the first n rows of a vector of texts, which shares no memory with it.
func ownTexts(v *batch.Vector, n int) *batch.Vector {
	own := &batch.Vector{Kind: v.Kind}
	own.Append(v, batch.All(n))
	cloneTexts(own.Texts)
	return own
}
