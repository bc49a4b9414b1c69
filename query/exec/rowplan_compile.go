package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// maxValuesRows is the length of a VALUES list up to which single rows are faster than a batch.
const maxValuesRows = 16

// A rowCompiler compiles a RowPlan. Its methods return false for what a RowPlan cannot do.
type rowCompiler struct {
	plan   *RowPlan
	slotOf map[plan.ID]int
	sent   []plan.Rel   // the inputs of the Gather above
	lookup *plan.Lookup // whose right side is being compiled; may be nil
	lazy   bool         // parameters come from Input.Variables
	joined bool         // an input of a join is being compiled, which must not add rows
}

// CompileRows compiles a plan to run one row at a time, or returns nil if it has another shape. result are the columns to return.
func CompileRows(r plan.Rel, result []plan.ID) *RowPlan {
	c := rowCompiler{plan: &RowPlan{values: [][]rowAssignment{nil}}, slotOf: map[plan.ID]int{}}
	need := needs{}
	for _, id := range result {
		need[id] = true
	}
	if !c.rel(r, need) || c.plan.page != nil && c.plan.calls {
		return nil
	}
	for _, id := range result {
		slot, ok := c.slotOf[id]
		if !ok {
			return nil
		}
		c.plan.results = append(c.plan.results, slot)
	}
	return c.plan
}

// addSlots adds n consecutive slots, and returns the first.
func (c *rowCompiler) addSlots(n int) int {
	c.plan.slots += n
	return c.plan.slots - n
}

func (c *rowCompiler) addStep(step rowStep) { c.plan.steps = append(c.plan.steps, step) }

// rel appends the steps of a plan subtree. need are the columns that it must compute.
func (c *rowCompiler) rel(r plan.Rel, need needs) bool {
	switch r := r.(type) {
	case *plan.Gather:
		return c.gather(r, need)
	case *plan.Received:
		return c.received(r, need)
	case *plan.Join:
		return !r.Lateral && c.join(r, nil, need)
	case *plan.Lookup:
		return c.join(&r.Join, r, need)
	case *plan.Scan:
		return c.rowAtKey(r, nil, need)
	case *plan.Values:
		return c.values(r, need)
	case *plan.Filter:
		need = need.with(r.Cond)
		if s, ok := r.Input.(*plan.Scan); ok {
			return (c.rowAtKey(s, r.Cond, need) || c.wholeRange(s, r.Cond, need)) && c.filter(r.Cond)
		}
		return c.rel(r.Input, need) && c.filter(r.Cond)
	case *plan.Project:
		return c.project(r, need)
	case *plan.Sort:
		isColumn := func(k plan.Key) bool { return k.Expr.Op == plan.Column }
		ok, paged := c.input(r.Input, need, r.Keys)
		if paged && c.plan.page.isWhole() {
			return ok && c.sort(r.Keys)
		} else if paged {
			return ok && c.checkOrder(r.Keys)
		}
		return ok && len(c.plan.values) <= 1 && !slices.ContainsFunc(r.Keys, func(k plan.Key) bool { return !isColumn(k) })
	case *plan.Limit:
		if pages, ok := r.Input.(*plan.Pages); ok {
			return c.page(r, pages, need)
		}
		ok, paged := c.input(r.Input, need, nil)
		if paged {
			return ok && c.limit(r)
		}
		n := r.Count
		return ok && len(c.plan.values) <= 1 && r.Offset == nil && n != nil && n.Op == plan.Constant && !n.Value.IsNull() && n.Value.Int() > 0
	}
	return false
}

// gather runs a fragment once instead of for each bucket. That gives the same rows if a row of a table leads to each.
func (c *rowCompiler) gather(g *plan.Gather, need needs) bool {
	if s, _ := drivingScan(g.Input); s == nil || len(g.Given)+len(g.Sieves) > 0 {
		return false
	}
	defer func(outer []plan.Rel) { c.sent = outer }(c.sent)
	c.sent = g.Sent
	ok, paged := c.input(g.Input, need, g.Order)
	return ok && (!paged || g.Order == nil || c.checkOrder(g.Order))
}

// received compiles the input that a Gather would send.
func (c *rowCompiler) received(r *plan.Received, need needs) bool {
	return r.N < len(c.sent) && slices.Equal(r.Columns, c.sent[r.N].Outputs()) && c.rel(c.sent[r.N], need)
}

// join compiles an inner or left join whose right side has at most one row for each row of the left side. lookup is nil unless
// the left side supplies the key of that row.
func (c *rowCompiler) join(j *plan.Join, lookup *plan.Lookup, need needs) bool {
	if need = need.with(j.On); lookup != nil {
		need = need.with(lookup.Keys...)
	}
	// A volatile call must not precede a fetch, which can end with ErrNeedsProgram.
	if j.Kind != plan.Inner && j.Kind != plan.Left || plan.Volatile(j) {
		return false
	}
	defer func(outer *plan.Lookup, joined bool) { c.lookup, c.joined = outer, joined }(c.lookup, c.joined)
	if c.joined = true; !c.rel(j.Left, need) {
		return false
	}
	firstStep, firstSlot := len(c.plan.steps), c.plan.slots
	if c.lookup = lookup; !c.rel(j.Right, need) || j.On != nil && !c.filter(j.On) {
		return false
	}
	if j.Kind == plan.Left {
		right := slices.Clone(c.plan.steps[firstStep:])
		c.plan.steps = append(c.plan.steps[:firstStep], orNulls(right, firstSlot, c.plan.slots))
	}
	return true
}

// orNulls returns a step that runs others. If one of them drops the row, it passes it on with nulls in the slots [from, to).
func orNulls(steps []rowStep, from, to int) rowStep {
	return func(r *rowRun) (bool, error) {
		passes, err := runSteps(r, steps)
		if !passes {
			clear(r.slots[from:to])
		}
		return err == nil, err
	}
}

// input is rel for the input of an operator that depends on the number of rows. paged says that it has the page, whose sort needs keys.
func (c *rowCompiler) input(r plan.Rel, need needs, keys []plan.Key) (ok, paged bool) {
	for _, k := range keys {
		need = need.with(k.Expr)
	}
	before := c.plan.page
	ok = c.rel(r, need)
	return ok, c.plan.page != before
}

func (c *rowCompiler) values(v *plan.Values, need needs) bool {
	if len(v.Rows) > shortcut.RowPlan.Limit(maxValuesRows) || c.joined {
		return false
	}
	c.plan.values = make([][]rowAssignment, len(v.Rows))
	for column, id := range v.Columns {
		if !need[id] {
			continue
		}
		slot := c.addSlots(1)
		for i, row := range v.Rows {
			// Several rows would call functions in another order than a Program: row by row, and not step by step.
			e := c.expr(row[column])
			if e == nil || kindOf(row[column].Type) != kindOf(v.Rows[0][column].Type) || c.plan.calls && len(v.Rows) > 1 {
				return false
			}
			c.plan.values[i] = append(c.plan.values[i], rowAssignment{slot, e})
		}
		c.slotOf[id] = slot
	}
	return true
}

// project computes columns. It omits those that are not needed, unless they are volatile.
func (c *rowCompiler) project(p *plan.Project, need needs) bool {
	columns := slices.DeleteFunc(slices.Clone(p.Columns), func(col plan.Computed) bool { return !need[col.ID] && !plan.IsVolatile(col.Expr) })
	below := needs{}
	for _, col := range columns {
		col.Expr.ReferencedColumns(func(id plan.ID) { below[id] = true })
	}
	if !c.rel(p.Input, below) {
		return false
	}
	var list []rowAssignment
	slots := make([]int, len(columns))
	for i, col := range columns {
		if slot, known := c.slotOf[col.Expr.ID]; known && col.Expr.Op == plan.Column {
			slots[i] = slot
			continue
		}
		e := c.expr(col.Expr)
		if e == nil || c.plan.calls && len(c.plan.values) > 1 {
			return false
		}
		slots[i] = c.addSlots(1)
		list = append(list, rowAssignment{slots[i], e})
	}
	for i, col := range columns {
		c.slotOf[col.ID] = slots[i]
	}
	if len(list) > 0 {
		c.addStep(func(r *rowRun) (bool, error) { return true, r.assign(list) })
	}
	return true
}

func (c *rowCompiler) filter(cond *plan.Expr) bool {
	for _, x := range plan.Conjuncts(cond) {
		e := c.expr(x)
		if e == nil || c.plan.calls && len(c.plan.values) > 1 {
			return false
		}
		c.addStep(func(r *rowRun) (bool, error) {
			v, err := e(r)
			return isTrueValue(v), err
		})
	}
	return true
}
