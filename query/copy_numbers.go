package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// In a cluster each call of nextval can be a round trip. So a COPY collects rows before it computes their defaults, and then draws exactly
// their numbers at once. Numbers that were drawn before their rows arrive could be older than those of committed rows, or be left over.

// copyNumbering is the state of a COPY that draws the numbers of many rows at once.
type copyNumbering struct {
	columns []serialColumn
	values  []value.Value // of the collected rows, one after the other
	lines   []int
	bytes   int
}

// A serialColumn is a column whose default is the next number of a sequence.
type serialColumn struct {
	index    int
	sequence int64 // the OID
	identity bool
	numbers  []int64 // of the collected rows
}

// planNumbering moves the serial columns from c.defaults to c.numbering, unless a function or a trigger could tell the difference.
func (c *Copy) planNumbering() {
	hasRowTriggers := func(t *catalog.Table) bool { return len(t.TriggersFor(catalog.Insert, true, true, nil)) > 0 }
	if c.s.engine.runner.IsSingleNode() || c.callsFunctions || hasRowTriggers(c.table) || slices.ContainsFunc(c.schema.Descendants(c.table), hasRowTriggers) ||
		(c.filter != nil && plan.CallsBelow(c.filter.Rel) != 0) {
		return
	}
	var serials []serialColumn
	var others []defaultColumn
	for _, d := range c.defaults {
		if d.query == nil || plan.CallsBelow(d.query.Rel) == 0 {
			others = append(others, d)
			continue
		}
		call := plan.NextvalIn(plan.SoleExpression(d.query.Query))
		if call == nil || call.Args[0].Op != plan.Constant || call.Args[0].Value.IsNull() || !c.table.Columns[d.index].Type.Kind.Integer() {
			return
		}
		oid := call.Args[0].Value.Int()
		if slices.ContainsFunc(serials, func(s serialColumn) bool { return s.sequence == oid }) {
			return
		}
		serials = append(serials, serialColumn{index: d.index, sequence: oid, identity: call.Func == function.NextIdentity})
	}
	if serials != nil {
		c.defaults, c.numbering = others, &copyNumbering{columns: serials}
	}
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
func (c *Copy) addCollected(ctx context.Context) (err error) {
	n := c.numbering
	if n == nil || len(n.lines) == 0 {
		return nil
	}
	for i := range n.columns {
		s := &n.columns[i]
		if s.numbers, err = c.s.sequences.nextval(ctx, s.sequence, len(n.lines), s.identity); err != nil {
			return err
		}
	}
	for i, line := range n.lines {
		values := c.nextRow(n.values[i*len(c.tableIndex):])
		for _, s := range n.columns {
			if values[s.index], err = value.Cast(value.NewInt(value.Int8, s.numbers[i]), c.table.Columns[s.index].Type); err != nil {
				return err
			}
		}
		if err := c.addRow(ctx, values, line); err != nil {
			return err
		}
	}
	n.values, n.lines, n.bytes = n.values[:0], n.lines[:0], 0
	return nil
}
