package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// loadAll writes the many rows of a change by a bulk load. It returns false if it cannot be one.
func (w *writer) loadAll(ctx context.Context, rows *rowwriter.ChangedRows) (isLoaded bool, err error) {
	st, s, c := w.st, w.st.session, w.change
	if c.Old || c.Returns {
		return false, nil
	}
	loader := *w // w stays on the stack
	source := func(load *bulk.Writer) error {
		loader.load = load
		load.Expect(len(rows.Rows))
		return rows.EachChunk(func(chunk [][]value.Value) error {
			return loader.writeRows(ctx, &rowBatch{event: catalog.Insert, rows: chunk, own: chunk}, nil)
		})
	}
	defer func() {
		if isLoaded {
			w.count(catalog.Insert, w.result.Changed)
		}
	}()
	if to, ok := st.to.(toNewTable); ok {
		return to.load(ctx, c.Table, source)
	}
	if s.block.tx != nil || s.mailbox.HasPending() { // nothing must be left to commit after the load
		return false, nil
	}
	if load, err := s.canBulkLoad(ctx, c.Table); !load || err != nil {
		return false, err
	}
	if err := s.needsOrigin(); err != nil { // a load commits by transactions of its own
		return false, err
	}
	if err := bulk.Insert(s.holding(ctx, w.tx), s.engine.runner, s.db.Database, st.sql, w.tx, c.Table, source); err != nil {
		return false, err
	}
	s.undo.endRetries()
	return true, nil
}

// loadRows gives checked rows their hidden IDs, and passes them to the load.
func (w *writer) loadRows(rows [][]value.Value) error {
	t := w.change.Table
	for i, row := range rows {
		rows[i] = row[:len(t.Columns)] // without a verdict
	}
	rowwriter.NumberRows(t, rows, w.st.session.engine.runner.ReserveRowIDs(len(rows)))
	return w.load.Write(rows)
}

// canBulkLoad reports whether a statement that writes many rows can be a load. The transaction must have written nothing except other
// loads, and have no savepoints.
func (s *Session) canBulkLoad(ctx context.Context, t *catalog.Table) (bool, error) {
	if (s.block.tx != nil && (s.block.tx.Wrote("", "") || len(s.block.savepoints) > 0)) || !s.isShared(t) {
		return false, nil
	}
	if slices.ContainsFunc(s.suspended, (*suspendedQuery).reads) { // a load has no command number, and may be written at any time
		return false, nil
	}
	return bulk.CanLoad(ctx, s.engine.runner, t)
}

// isShared reports whether other transactions see a table as the session does, and so can write rows for it.
func (s *Session) isShared(t *catalog.Table) bool {
	return !s.overlay.IsEditing() && !(s.overlay.HasTemporary() && catalog.IsTemporary(t.Namespace))
}
