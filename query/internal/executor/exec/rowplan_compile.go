package exec

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A RowPlan is compiled from the distributed plan. It runs each fragment once, as if one bucket had all rows, which gives the rows of the
// plan before its distribution.

// maxValuesRows is the length of a VALUES list up to which single rows are faster than a batch.
const maxValuesRows = 64

// A rowCompiler compiles a RowPlan. Its methods return nil for what a RowPlan cannot do.
type rowCompiler struct {
	plan   rowShape
	slotOf map[plan.ID]int
	rows   func(plan.Rel) float64 // estimates; may be nil
	lazy   bool                   // parameters come from Input.Variables
	rowScope

	params  int // of the statement
	effects int // calls so far that must not be repeated, or made in another order
	hasList bool
	// runOnce are the subqueries of the parameters at the root of the plan. Only they may lock rows: others run again for each row.
	runOnce []plan.Rel
}

// A rowScope is what an operator gets from those around it.
type rowScope struct {
	// ownParams are the slots of the parameters after those of the statement. The last given ones are from a Gather.
	ownParams []int
	given     int
	gather    *gatherScope
	// keyed is the scan that a join reads for each of its left rows, in the ranges keys.
	keyed *plan.Scan
	keys  *plan.KeyRanges
	// replacesScan says that a Program would read all of keyed, and so lock none of its rows yet.
	replacesScan bool
	chunk        *rowChunk
}

// A gatherScope has the inputs that a Gather would send, and the scope in which they run.
type gatherScope struct {
	sent  []plan.Rel
	outer rowScope
}

// CompileRows compiles a plan to run one row at a time, or returns nil if it cannot. result are the columns to return.
func CompileRows(r plan.Rel, result []plan.ID) *RowPlan {
	return compileRows(r, result, math.MaxInt32, nil)
}

// CompileSmallQuery is CompileRows for a query that is expected to read few rows. rows estimates those of an operator, and may be nil.
func CompileSmallQuery(q *plan.Query, rows func(plan.Rel) float64) *RowPlan {
	return compileRows(q.Rel, q.Outputs(), len(q.Params), rows)
}

func compileRows(r plan.Rel, result []plan.ID, params int, rows func(plan.Rel) float64) *RowPlan {
	c := rowCompiler{plan: rowShape{isBounded: true}, slotOf: map[plan.ID]int{}, rows: rows, params: params}
	need := make(needs, len(result))
	for _, id := range result {
		need[id] = true
	}
	if w, ok := r.(*plan.WithParams); ok {
		plan.EachExpr(w, func(x *plan.Expr) {
			x.Walk(func(x *plan.Expr) bool {
				if x.Sub != nil {
					c.runOnce = append(c.runOnce, x.Sub)
				}
				return true
			})
		})
	}
	root := c.rel(r, need)
	slots, ok := c.slotsOf(result)
	if root == nil || !ok {
		return nil
	}
	// A plan that gives up runs again. And a Program calls a function for all rows at once: in another order, and with one
	// reservation for the numbers of a sequence.
	if c.effects > 0 && (!c.plan.isBounded || c.hasList) {
		return nil
	}
	root.emit = func(r *rowRun) error {
		r.results = r.save(r.results, slots)
		r.resultCount++
		return nil
	}
	return &RowPlan{root: root.run, width: len(result), rowShape: c.plan}
}

// addSlots adds n consecutive slots, and returns the first.
func (c *rowCompiler) addSlots(n int) int {
	c.plan.slots += n
	return c.plan.slots - n
}

// addState adds a rowState, and returns its index.
func (c *rowCompiler) addState() int {
	c.plan.states++
	return c.plan.states - 1
}

func (c *rowCompiler) slotsOf(columns []plan.ID) (slots []int, ok bool) {
	slots = make([]int, len(columns))
	for i, id := range columns {
		if slots[i], ok = c.slotOf[id]; !ok {
			return nil, false
		}
	}
	return slots, true
}

// neededSlots returns the slots of the needed columns of a compiled operator.
func (c *rowCompiler) neededSlots(r plan.Rel, need needs) (slots []int) {
	for _, id := range r.Outputs() {
		if slot, known := c.slotOf[id]; known && need[id] {
			slots = append(slots, slot)
		}
	}
	return slots
}

// isLarge reports whether an operator is expected to have too many rows. Each is read with an index entry, and others are read too.
func (c *rowCompiler) isLarge(r plan.Rel) bool {
	return c.rows != nil && c.chunk == nil && c.rows(r) > maxRowPlanRows/4
}

// rel compiles a plan subtree. need are the columns that it must compute.
func (c *rowCompiler) rel(r plan.Rel, need needs) *rowOp {
	switch r := r.(type) {
	case *plan.Values:
		return c.values(r, need)
	case *plan.Project:
		return c.project(r, need)
	case *plan.Scan:
		return c.scan(r, nil, need)
	case *plan.Filter:
		if s, ok := r.Input.(*plan.Scan); ok {
			return c.scan(s, r, need)
		}
		return c.filter(c.rel(r.Input, need.with(r.Cond)), r.Cond)
	case *plan.Pages:
		return c.pages(r, need)
	case *plan.Gather:
		return c.inGather(r, func() *rowOp { return c.rel(r.Input, need) })
	case *plan.Received:
		return c.received(r, need)
	case *plan.WithParams:
		return c.withParams(r.Values, false, func() *rowOp { return c.rel(r.Input, need) })
	case *plan.Join:
		return c.join(r, need)
	case *plan.Lookup:
		return c.lookup(r, need)
	case *plan.Probe:
		return c.probe(r, need)
	case *plan.BloomBuild, *plan.BloomProbe: // the join tests its rows again
		return c.rel(r.Inputs()[0], need)
	case *plan.Fallback: // the budget replaces its limit
		return c.rel(r.Try, need)
	case *plan.Chunks:
		return c.chunks(r, need)
	case *plan.Chunk:
		return c.currentChunk(r)
	case *plan.Aggregate:
		return c.aggregate(r)
	case *plan.Final:
		return c.final(r)
	case *plan.Sort:
		return c.sort(r, need)
	case *plan.Limit:
		return c.limit(r, need)
	case *plan.LockRows:
		return c.lockRows(r, need, nil)
	case *plan.Set:
		return c.union(r, need)
	}
	return nil
}

// inGather compiles the fragment of a Gather.
func (c *rowCompiler) inGather(g *plan.Gather, fragment func() *rowOp) *rowOp {
	outer := c.rowScope
	defer func() { c.rowScope = outer }()
	return c.withParams(g.Given, true, func() *rowOp {
		if len(g.Sent) > 0 {
			c.gather = &gatherScope{g.Sent, outer}
		}
		return fragment()
	})
}

// withParams compiles an input that has further parameters. They replace those of a Gather above.
func (c *rowCompiler) withParams(values []*plan.Expr, areGiven bool, input func() *rowOp) *rowOp {
	outer := c.rowScope
	defer func() { c.rowScope = outer }()
	list, ok := c.assignments(values)
	if !ok || (len(values) > 0 && c.params == math.MaxInt32) { // their numbers are unknown
		return nil
	}
	c.ownParams, c.given = slices.Clip(c.ownParams[:len(c.ownParams)-c.given]), 0
	for _, a := range list {
		c.ownParams = append(c.ownParams, a.slot)
	}
	if areGiven {
		c.given = len(list)
	}
	op := input()
	if op == nil || len(list) == 0 {
		return op
	}
	run := op.run
	op.run = func(r *rowRun) error {
		for i, a := range list {
			delete(r.failedParams, a.slot)
			var err error
			if r.slots[a.slot], err = a.expr(r); err == nil {
				continue
			}
			if !keepsError(err, values[i], areGiven) {
				return err
			}
			if r.failedParams == nil {
				r.failedParams = map[int]error{}
			}
			r.failedParams[a.slot] = err
		}
		return run(r)
	}
	return op
}

// assignments compiles expressions into new, consecutive slots.
func (c *rowCompiler) assignments(values []*plan.Expr) (list []rowAssignment, ok bool) {
	first := c.addSlots(len(values))
	for i, x := range values {
		e := c.expr(x)
		if e == nil {
			return nil, false
		}
		list = append(list, rowAssignment{first + i, e})
	}
	return list, true
}

// received compiles the input that a Gather would send.
func (c *rowCompiler) received(r *plan.Received, need needs) *rowOp {
	g := c.gather
	if g == nil || r.N >= len(g.sent) || !slices.Equal(r.Columns, g.sent[r.N].Outputs()) {
		return nil
	}
	defer func(inner rowScope) { c.rowScope = inner }(c.rowScope)
	c.rowScope = g.outer
	return c.rel(g.sent[r.N], need)
}

func (c *rowCompiler) values(v *plan.Values, need needs) *rowOp {
	if len(v.Rows) > shortcut.RowPlan.Limit(maxValuesRows) {
		return nil
	}
	rows := make([][]rowAssignment, len(v.Rows))
	for column, id := range v.Columns {
		if !need[id] && !v.IsVolatileColumn(column) {
			continue
		}
		slot := c.addSlots(1)
		for i, row := range v.Rows {
			e := c.expr(row[column])
			if e == nil || kindOf(row[column].Type) != kindOf(v.Rows[0][column].Type) {
				return nil
			}
			rows[i] = append(rows[i], rowAssignment{slot, e})
		}
		c.slotOf[id] = slot
	}
	c.hasList = c.hasList || len(rows) > 1
	op := &rowOp{isSingle: len(rows) <= 1}
	op.run = func(r *rowRun) error {
		err := r.spend(len(rows))
		for i := 0; err == nil && i < len(rows); i++ {
			if err = r.assign(rows[i]); err == nil {
				err = op.emit(r)
			}
		}
		return err
	}
	return op
}

// project computes columns. It omits those that are not needed, unless they are volatile.
func (c *rowCompiler) project(p *plan.Project, need needs) *rowOp {
	columns := slices.DeleteFunc(slices.Clone(p.Columns), func(col plan.Computed) bool { return !need[col.ID] && !plan.IsVolatile(col.Expr) })
	below := make(needs, len(columns))
	for _, col := range columns {
		col.Expr.ReferencedColumns(func(id plan.ID) { below[id] = true })
	}
	in := c.rel(p.Input, below)
	if in == nil {
		return nil
	}
	var list []rowAssignment
	slots := make([]int, len(columns))
	for i, col := range columns {
		if slot, known := c.slotOf[col.Expr.ID]; known && col.Expr.Op == plan.Column {
			slots[i] = slot
			continue
		}
		e := c.expr(col.Expr)
		if e == nil {
			return nil
		}
		slots[i] = c.addSlots(1)
		list = append(list, rowAssignment{slots[i], e})
	}
	for i, col := range columns {
		c.slotOf[col.ID] = slots[i]
	}
	return in.assigning(list)
}

// assigning returns an operator that computes some slots for each row of in.
func (in *rowOp) assigning(list []rowAssignment) *rowOp {
	if len(list) == 0 {
		return in
	}
	op := &rowOp{run: in.run, isSingle: in.isSingle}
	in.emit = func(r *rowRun) error {
		if err := r.assign(list); err != nil {
			return err
		}
		return op.emit(r)
	}
	return op
}

// filter returns the rows of in for which a condition is true. Both may be nil.
func (c *rowCompiler) filter(in *rowOp, cond *plan.Expr) *rowOp {
	if in == nil || cond == nil {
		return in
	}
	var tests []rowExpr
	for _, x := range plan.Conjuncts(cond) {
		e := c.expr(x)
		if e == nil {
			return nil
		}
		tests = append(tests, e)
	}
	op := &rowOp{run: in.run, isSingle: in.isSingle}
	in.emit = func(r *rowRun) error {
		for _, test := range tests {
			if v, err := test(r); err != nil || !isTrueValue(v) {
				return err
			}
		}
		return op.emit(r)
	}
	return op
}

// limit compiles LIMIT and OFFSET.
func (c *rowCompiler) limit(l *plan.Limit, need needs) *rowOp {
	offset, count := c.rowCount(l.Offset, 0), c.rowCount(l.Count, math.MaxInt64)
	if offset == nil || count == nil {
		return nil
	}
	state, enough := c.addState(), new(enoughRows)
	var in *rowOp
	if s, ok := l.Input.(*plan.Sort); ok && l.Count != nil {
		in = c.inKeyOrder(s, need, func(r *rowRun) (int64, error) {
			s := &r.states[state]
			return min(s.skip, maxRowPlanRows) + min(s.limit, maxRowPlanRows), nil
		})
	}
	if locks, ok := l.Input.(*plan.LockRows); ok {
		in = c.lockRows(locks, need, func(r *rowRun) int64 { return wantedRows(r.states[state].skip, r.states[state].limit) })
	} else if in == nil {
		in = c.rel(l.Input, need)
	}
	if in == nil {
		return nil
	}
	op := &rowOp{isSingle: in.isSingle}
	op.run = func(r *rowRun) (err error) {
		s := &r.states[state]
		if s.skip, err = offset(r); err != nil {
			return err
		}
		if s.limit, err = count(r); err != nil || s.limit == 0 {
			return err
		}
		return enough.consume(r, in)
	}
	in.emit = func(r *rowRun) error {
		s := &r.states[state]
		if s.skip > 0 {
			s.skip--
			return nil
		}
		s.limit--
		if err := op.emit(r); err != nil || s.limit > 0 {
			return err
		}
		return enough
	}
	return op
}

// rowCount compiles the expression of a LIMIT or an OFFSET. none is the result for nil and for null. A Program reports a negative one.
func (c *rowCompiler) rowCount(x *plan.Expr, none int64) func(r *rowRun) (int64, error) {
	if x == nil {
		return func(*rowRun) (int64, error) { return none, nil }
	}
	e := c.expr(x)
	if e == nil || c.effects > 0 {
		return nil
	}
	return func(r *rowRun) (int64, error) {
		switch v, err := e(r); {
		case err != nil || v.IsNull():
			return none, err
		case v.Int() < 0:
			return 0, ErrNeedsProgram
		default:
			return v.Int(), nil
		}
	}
}

// union compiles UNION ALL.
func (c *rowCompiler) union(u *plan.Set, need needs) *rowOp {
	if u.Kind != plan.Union {
		return nil
	}
	op, first := new(rowOp), c.addSlots(len(u.Columns))
	var sides [2]*rowOp
	for n, side := range u.Inputs() {
		below, columns := needs{}, side.Outputs()
		for i, id := range u.Columns {
			below[columns[i]] = below[columns[i]] || need[id]
		}
		if sides[n] = c.rel(side, below); sides[n] == nil {
			return nil
		}
		var list []rowAssignment
		for i, id := range u.Columns {
			if need[id] {
				list = append(list, rowAssignment{first + i, slotValue(c.slotOf[columns[i]])})
			}
		}
		sides[n] = sides[n].assigning(list)
		sides[n].emit = func(r *rowRun) error { return op.emit(r) }
	}
	for i, id := range u.Columns {
		c.slotOf[id] = first + i
	}
	c.plan.isBounded = false
	op.run = func(r *rowRun) error {
		if err := sides[0].run(r); err != nil {
			return err
		}
		return sides[1].run(r)
	}
	return op
}

func slotValue(slot int) rowExpr {
	return func(r *rowRun) (value.Value, error) { return r.slots[slot], nil }
}
