package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// runChange runs an INSERT, UPDATE, DELETE or MERGE: it passes the rows of its source to a writer, which adds the row count and the
// RETURNING rows to r.
func (st *statement) runChange(ctx context.Context, tx *txn.Tx, now value.Value, r *Result) error {
	p := st.planned
	st.session.cursors.NoteKeyChanges(p.change)
	w := writer{stageRunner: stageRunner{changeStages: p.stages, st: st, tx: tx, change: p.change, now: now}, result: r}
	// Nothing can watch the rows of a new table, and TRUNCATE fires no row triggers.
	_, fills := st.to.(toNewTable)
	if c := st.command; c != nil && st.kind != byTruncate {
		if !fills || c.hasParts {
			w.command = c
		}
	}
	w.initEvents(p.schema, p.references && st.kind != byTruncate)
	switch {
	case p.change.Conflict != nil && binder.RoutedFamily(p.change) == nil:
		u, err := newUpsert(w)
		if err != nil {
			return err
		}
		return u.w.feedStages(ctx)
	case w.command != nil:
		if err := w.castArguments(); err != nil {
			return err
		}
		return new(w).feedStages(ctx) // the command keeps it
	}
	return w.feed(ctx, nil) // the writer of a plain change stays on the stack
}

// feedStages is feed for a writer that takes single rows: under a command, or for ON CONFLICT.
func (w *writer) feedStages(ctx context.Context) error {
	if w.command == nil {
		return w.feed(ctx, nil)
	}
	if f := binder.RoutedFamily(w.change); f != nil {
		w.beginRouting(f)
	} else if err := w.join(ctx, w); err != nil {
		return err
	}
	w.boundReturned()
	// Unless the source calls volatile functions, nothing can tell when its rows are computed, so it runs vectorized and to its end first.
	if w.st.planned.query.calls&plan.CallsWriter == 0 {
		return w.feed(ctx, nil)
	}
	return w.feed(ctx, func(row []value.Value) error { return w.addNext(ctx, row) })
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
	if source.calls != 0 { // its functions may have locked the same rows
		st.changes.Tentative = nil
	}
	if err == nil {
		err = w.addAll(ctx, rows)
	}
	switch {
	case err != nil && w.command != nil:
		return w.command.withEarlierError(ctx, err)
	case err != nil || isPart: // the statement around finishes all its parts together
		return err
	}
	return w.finish(ctx)
}
