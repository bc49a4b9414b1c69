package query

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// beginWriter prepares the writer of COPY FROM, and fires the triggers before the statement. If it has triggers or calls functions, it gets
// a command like an INSERT.
func (c *Copy) beginWriter(ctx context.Context, schema *catalog.Schema) (err error) {
	s, t, w := c.s, c.table, &c.writer
	c.change = binder.CopyChange(t)
	w.stageRunner = stageRunner{st: c.st, tx: s.block.tx, change: &c.change, now: value.NewTimestamp(s.block.began.UnixMicro())}
	family := binder.RoutedFamily(w.change)
	if family == nil {
		w.triggers = t.TriggersFor(catalog.Insert, true, true, nil)
	}
	if len(t.Triggers) == 0 && !c.callsFunctions && family == nil {
		w.initEvents(schema, len(t.ForeignKeys) > 0)
		return nil
	}
	if err := cmp.Or(catalog.HoldTableVersion(s.block.tx, t), s.writeLoadsInBlock(ctx)); err != nil { // functions must see the rows of earlier loads
		return err
	}
	w.command = c.st.beginCommand(s.block.tx, schema, []*catalog.Table{t}, s.block.began)
	w.command.pin(hasStableTrigger(schema, w.command.tables) || slices.ContainsFunc(c.defaults, func(d defaultColumn) bool { return d.query != nil && plan.Reads(d.query.Rel) }))
	w.initEvents(schema, len(t.ForeignKeys) > 0)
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

// endCommand ends the command of a COPY, if it has one.
func (c *Copy) endCommand() {
	if c.st.command != nil {
		c.st.command.end()
	}
}

// keeps reports whether a row passes the WHERE clause and the BEFORE triggers, which change it in place.
func (c *Copy) keeps(ctx context.Context, row []value.Value) (bool, error) {
	if c.filter != nil {
		if keep, err := c.evalScalar(ctx, c.filter, row...); err != nil || keep.IsNull() || !keep.Bool() {
			return false, err
		}
	}
	kept, err := c.writer.complete(ctx, row)
	if err != nil {
		return false, c.st.command.withEarlierError(ctx, err)
	}
	return kept != nil, nil
}

// copiedRows are the rows that a COPY has collected, as pendingRows. It keeps them itself, for their line numbers.
type copiedRows struct{ c *Copy }

func (r copiedRows) changedTable() *catalog.Table { return r.c.table }

func (r copiedRows) flush(ctx context.Context, _ bool) error {
	if len(r.c.rows) == 0 {
		return nil
	}
	return r.c.write(ctx)
}

func (copiedRows) close() {}

// route writes the collected rows into the partitions of the table. lines are their input lines.
func (c *Copy) route(ctx context.Context, lines []int) error {
	ctx = c.s.writing(ctx, c.s.block.began)
	rows := c.rows
	c.rows, c.bytes = nil, 0
	for i, row := range rows {
		if err := c.writer.router.add(ctx, append(row, value.Value{})); err != nil {
			return c.FailAt("line "+strconv.Itoa(lines[i]), err)
		}
	}
	return c.writer.command.flush(ctx, false)
}
