package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// In a cluster each call of nextval can be a round trip. So a COPY collects rows before it computes their defaults, and then draws exactly
// their numbers at once. Numbers that were drawn before their rows arrive could be older than those of committed rows, or be left over.

// copyNumbering is the state of a COPY that draws the numbers of many rows at once.
type copyNumbering struct {
	calls  []*plan.Expr  // of nextval, which the defaults make for each row
	values []value.Value // of the collected rows, one after the other
	lines  []int
	bytes  int
}

// planNumbering sets c.numbering, unless a trigger or a volatile function could tell the difference.
func (c *Copy) planNumbering() {
	const tells = plan.CallsWriter | plan.CallsEffect
	hasRowTriggers := func(t *catalog.Table) bool { return len(t.TriggersFor(catalog.Insert, true, true, nil)) > 0 }
	if c.s.engine.runner.IsSingleNode() || hasRowTriggers(c.table) || slices.ContainsFunc(c.schema.Descendants(c.table), hasRowTriggers) ||
		(c.filter != nil && plan.CallsBelow(c.filter.Rel)&tells != 0) {
		return
	}
	var calls []*plan.Expr
	for _, d := range c.defaults {
		if d.query == nil {
			continue
		}
		if plan.CallsBelow(d.query.Rel)&tells != 0 {
			return
		}
		calls = appendNextvals(calls, plan.SoleExpression(d.query.Query))
	}
	if calls != nil {
		c.numbering = &copyNumbering{calls: calls}
	}
}

// appendNextvals appends the calls of nextval for a constant sequence that each evaluation of an expression makes. e may be nil.
func appendNextvals(calls []*plan.Expr, e *plan.Expr) []*plan.Expr {
	if e == nil || !slices.Contains([]plan.Op{plan.Call, plan.Cast, plan.Assign, plan.Calculate, plan.Negate, plan.Let}, e.Op) {
		return calls
	}
	if plan.NextvalIn(e) == e && e.Args[0].Op == plan.Constant && !e.Args[0].Value.IsNull() {
		return append(calls, e)
	}
	for _, a := range e.Args {
		calls = appendNextvals(calls, a)
	}
	return calls
}

// collect keeps a row until a batch is complete.
func (c *Copy) collect(ctx context.Context, row []value.Value, line int) error {
	n := c.numbering
	n.values, n.lines = append(n.values, row...), append(n.lines, line)
	n.bytes += rowwriter.RowMemoryBytes(row)
	if len(n.lines) < rowwriter.RowsPerWrite && n.bytes < copyBytes/2 {
		return nil
	}
	return c.addCollected(ctx)
}

// addCollected draws the numbers of the collected rows, and adds these.
func (c *Copy) addCollected(ctx context.Context) error {
	n := c.numbering
	if n == nil || len(n.lines) == 0 {
		return nil
	}
	sequences := &c.s.sequences
	defer func() { sequences.drawn = nil }() // an error leaves some
	for _, call := range n.calls {
		if err := sequences.drawAhead(ctx, call.Args[0].Value.Int(), len(n.lines), call.Func == function.NextIdentity); err != nil {
			return err
		}
	}
	for i, line := range n.lines {
		if err := c.addRow(ctx, c.nextRow(n.values[i*len(c.tableIndex):]), line); err != nil {
			return err
		}
	}
	n.values, n.lines, n.bytes = n.values[:0], n.lines[:0], 0
	return nil
}
