package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/bulk"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/txn"
)

// loadRows writes the many rows of a change by a bulk load, and returns their number. That is 0 if it cannot be one.
func (st *statement) loadRows(ctx context.Context, tx *txn.Tx, c *binder.Change, changed *rowwriter.ChangedRows) (int, error) {
	s := st.session
	if to, ok := st.to.(toNewTable); ok {
		return to.load(ctx, c.Table, changed)
	}
	onlyInserts := !c.Old && c.Returned == 0 && !c.Returns && !s.mailbox.HasPending() // so nothing is left to commit after the load
	if s.block.tx != nil || !onlyInserts {
		return 0, nil
	}
	if load, err := s.canBulkLoad(ctx, c.Table); !load || err != nil {
		return 0, err
	}
	if err := s.needsOrigin(); err != nil { // a load commits by transactions of its own
		return 0, err
	}
	n, err := bulk.Insert(s.holding(ctx, tx), s.engine.runner, s.db.Database, st.sql, tx, c.Table, changed)
	if err == nil {
		s.undo.endRetries()
	}
	return n, err
}

// canBulkLoad reports whether a statement that writes many rows can be a load. The transaction must have written nothing except other
// loads, and have no savepoints. Before format 4 it must not have locked tables either, for which publishing the load would wait.
func (s *Session) canBulkLoad(ctx context.Context, t *catalog.Table) (bool, error) {
	if s.block.tx != nil && (s.block.has(lockedTables) || s.block.tx.Wrote("", "") || len(s.block.savepoints) > 0) || !s.isShared(t) {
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
