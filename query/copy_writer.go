package query

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// beginWriter prepares the writer of COPY FROM, and fires the triggers before the statement. If it has triggers or calls functions, it gets
// a command like an INSERT.
func (c *Copy) beginWriter(ctx context.Context, schema *catalog.Schema) (err error) {
	s, t, w := c.s, c.table, &c.writer
	c.change = binder.CopyChange(t)
	*w = writer{schema: schema, result: &c.result, isCopy: true}
	w.stageRunner = stageRunner{rowSteps: &c.steps, st: c.st, tx: s.block.tx, change: &c.change, now: value.NewTimestamp(s.block.began.UnixMicro())}
	family, before := binder.RoutedFamily(w.change), t.TriggersFor(catalog.Insert, true, true, nil)
	w.checksDomains, w.checksKeysLast = t.CompletesRows(), len(before) == 0 && !c.callsFunctions
	if family == nil {
		w.triggers, w.completes, w.checksBounds = before, completionOf(w.change), t.IsPartition()
	}
	if (len(before) > 0 || family != nil) && c.omitsDomain() { // a trigger may yet fill it
		w.checksDomains = false
		w.completes |= binder.DomainChecks
	}
	if len(t.Triggers) == 0 && !c.callsFunctions && family == nil {
		w.initEvents(len(t.ForeignKeys) > 0)
		return nil
	}
	if err := cmp.Or(catalog.HoldTableVersion(s.block.tx, t), s.writeLoadsInBlock(ctx)); err != nil { // functions must see the rows of earlier loads
		return err
	}
	w.command = c.st.beginCommand(s.block.tx, schema, []*catalog.Table{t}, s.block.began)
	w.command.pin(hasStableTrigger(schema, w.command.tables) || slices.ContainsFunc(c.defaults, func(d defaultColumn) bool { return d.query != nil && plan.Reads(d.query.Rel) }))
	w.initEvents(len(t.ForeignKeys) > 0)
	if err = w.command.beginChange(ctx, w.change); err == nil && family != nil {
		w.beginRouting(family)
	} else if err == nil {
		err = w.join(context.WithoutCancel(ctx), copiedRows{c}) // the rows outlive this context: each message of the client has its own
	}
	if err != nil {
		c.endCommand()
	}
	return err
}

// omitsDomain reports whether a column with a domain gets neither a value of the client nor a default.
func (c *Copy) omitsDomain() bool {
	for i := range c.table.Columns {
		hasDefault := slices.ContainsFunc(c.defaults, func(d defaultColumn) bool { return d.index == i && (d.query != nil || !d.value.IsNull()) })
		if column := &c.table.Columns[i]; column.Domain != "" && column.Generated == "" && !hasDefault && !slices.Contains(c.tableIndex, i) {
			return true
		}
	}
	return false
}

// endCommand ends the command of a COPY, if it has one.
func (c *Copy) endCommand() {
	if c.st.command != nil {
		c.st.command.end()
	}
}

// keeps reports whether a row passes the WHERE clause.
func (c *Copy) keeps(ctx context.Context, row []value.Value) (bool, error) {
	if c.filter == nil {
		return true, nil
	}
	keep, err := c.evalScalar(ctx, c.filter, row...)
	return err == nil && !keep.IsNull() && keep.Bool(), err
}

// writeRow passes a row to a writer with a command at once, because the functions of the next row can see it. It reports whether the row is
// pending then, and has not been skipped by a trigger.
func (c *Copy) writeRow(ctx context.Context, row []value.Value, line int) (isPending bool, err error) {
	w, before := &c.writer, c.result.Changed
	if w.router != nil {
		ctx, row = c.s.writing(ctx, c.s.block.began), append(row, value.Value{}) // for the OID of its partition
	} else {
		ctx = c.writing(ctx)
	}
	if err := w.writeRow(ctx, [][]value.Value{row}); err != nil {
		return false, w.withEarlierError(ctx, c.FailAt("line "+strconv.Itoa(line), err))
	}
	return c.result.Changed > before, nil
}

// copiedRows are the pending rows of a COPY, which knows their line numbers.
type copiedRows struct{ c *Copy }

func (r copiedRows) changedTable() *catalog.Table { return r.c.table }

func (r copiedRows) flush(ctx context.Context, _ bool) error { return r.c.write(ctx) }

func (r copiedRows) close() { r.c.writer.close() }
