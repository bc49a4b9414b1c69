package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// runChange runs an INSERT, UPDATE, DELETE or MERGE: it passes the rows of its source to a writer, which adds the row count and the
// RETURNING rows to r.
func (st *statement) runChange(ctx context.Context, tx *txn.Tx, now value.Value, r *Result) error {
	p := st.planned
	st.session.cursors.NoteKeyChanges(p.change)
	w := writer{stageRunner: stageRunner{rowSteps: &p.steps, st: st, tx: tx, change: p.change, now: now}, schema: p.schema, result: r}
	// Nothing can watch the rows of a new table, and TRUNCATE fires no row triggers.
	_, fills := st.to.(toNewTable)
	if c := st.command; c != nil && st.kind != byTruncate {
		if !fills || c.hasParts {
			w.command = c
		}
	}
	w.initEvents(p.references && st.kind != byTruncate)
	if w.command == nil && p.change.Conflict == nil {
		return w.feed(ctx, nil) // the writer of a plain change stays on the stack
	}
	kept, err := keepWriter(ctx, w)
	if err != nil {
		return err
	}
	// Unless the source calls volatile functions, nothing can tell when its rows are computed, so it runs vectorized and to its end first.
	if w.command == nil || p.query.calls&plan.CallsWriter == 0 {
		return kept.feed(ctx, nil)
	}
	return kept.feed(ctx, func(row []value.Value) error { return kept.addNext(ctx, row) })
}

// keepWriter returns a copy of a statement's writer that its upsert, its router or its command can refer to, and begins these.
func keepWriter(ctx context.Context, original writer) (w *writer, err error) {
	if err := original.castArguments(); err != nil {
		return nil, err
	}
	family := binder.RoutedFamily(original.change)
	if original.change.Conflict == nil || family != nil {
		w = new(original)
	} else if w, err = withUpsert(original); err != nil {
		return nil, err
	}
	if w.command == nil {
		return w, nil
	}
	w.boundReturned()
	if family != nil {
		w.beginRouting(family)
		return w, nil
	}
	return w, w.join(ctx, w)
}

// feed runs the source of the change, and writes its rows. each takes them as they are computed, unless it is nil.
func (w *writer) feed(ctx context.Context, each func(row []value.Value) error) (err error) {
	st, c, source := w.st, w.change, w.st.planned.query
	rows := rowwriter.NewChangedRows(ctx, st.session.engine.runner, nil)
	into := outlet{each: each}
	if each == nil {
		into.changed = rows
	}
	rows.Rows, err = st.runQuery(ctx, w.tx, source, w.now, &into)
	isPart := w.command != nil && w.command.hasParts
	hasAllMatches := c.Old && c.Merges == nil && each == nil && !c.Table.IsView()
	if err == nil && hasAllMatches && !isPart { // the next attempt may lock them first
		st.session.running.matched, st.session.running.matchedBy = rows, c
	} else {
		defer rows.Close()
	}
	if err == nil {
		err = w.addAll(ctx, rows)
	}
	switch {
	case err != nil:
		return w.withEarlierError(ctx, err)
	case isPart: // the statement around finishes all its parts together
		return nil
	}
	return w.finish(ctx)
}
