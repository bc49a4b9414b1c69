package query

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/cursor"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// cursorStatement runs DECLARE, FETCH, MOVE and CLOSE. It returns nil for other statements.
func (s *Session) cursorStatement(ctx context.Context, st *statement, n *pgquery.Node) (*Result, error) {
	switch {
	case n.GetDeclareCursorStmt() != nil:
		return &Result{Command: "DECLARE CURSOR"}, s.declare(ctx, st, n.GetDeclareCursorStmt())
	case n.GetFetchStmt() != nil:
		s.noteCursorUse(n.GetFetchStmt().Portalname)
		return s.fetch(ctx, st.preparedStmt, n.GetFetchStmt())
	case n.GetClosePortalStmt() != nil:
		name := n.GetClosePortalStmt().Portalname
		s.noteCursorUse(name)
		if name == "" {
			s.cursors.CloseAll()
			return &Result{Command: "CLOSE CURSOR ALL"}, nil
		}
		return &Result{Command: "CLOSE CURSOR"}, s.cursors.Close(name)
	}
	return nil, nil
}

// noteCursorUse tells the running attempts that a function moves or closes a cursor, or all cursors if name is empty.
func (s *Session) noteCursorUse(name string) {
	if declared := s.cursors.DeclaredAt(name); declared != 0 {
		s.undo.add(undoObject{cursor: declared}, undoEntry{})
	}
}

// Cursor returns the columns of a cursor, and false if there is none with this name.
func (s *Session) Cursor(name string) ([]plan.Output, bool) {
	c, err := s.cursors.Find(name)
	if err != nil {
		return nil, false
	}
	return c.Columns, true
}

// declare runs DECLARE: it opens a cursor on a suspended query. A query that cannot be suspended runs to its end, as does that of a
// cursor that a function declares, or that commits at once.
func (s *Session) declare(ctx context.Context, st *statement, d *pgquery.DeclareCursorStmt) error {
	c, err := s.cursors.NewCursor(st.sql, d, s.block.tx != nil || s.batch != batchNone, s.engine.runner.Disk)
	if err != nil {
		return err
	}
	start := parse.AfterKeyword(st.sql, "for")
	inner := &statement{session: s, sql: st.sql[start:], args: st.args, scan: new(parse.Scanner)}
	inner.cursorRows, inner.cursorLocks = c.Rows, &c.Locked
	if (s.block.tx != nil || s.batch != batchNone) && !s.running.nested {
		inner.consumer = fetchesByCursor
	}
	r, err := s.run(ctx, inner)
	if err == nil {
		c.Columns = r.Columns
		kinds := make([]value.Kind, len(c.Columns))
		for i, col := range c.Columns {
			kinds[i] = col.Type.Kind
		}
		err = c.Rows.Spool.AddRows(r.Rows, kinds) // a query that locks rows, or is verified, has them in memory
	}
	if size := c.Rows.Spool.MemoryBytes(); err == nil && size >= minRetainedBytes {
		err = s.countRetained(size)
	}
	if err != nil {
		c.Rows.Close()
		return atOffset(err, st.sql, start)
	}
	s.cursors.Add(d.Portalname, c, s.block.tx != nil)
	return nil
}

// fetch runs FETCH and MOVE. prepared is the prepared statement, or nil: since it was prepared, the name may have been given to
// another cursor.
func (s *Session) fetch(ctx context.Context, prepared *Prepared, f *pgquery.FetchStmt) (*Result, error) {
	c, err := s.cursors.Find(f.Portalname)
	if err == nil && !f.Ismove {
		err = prepared.checkResultColumns(c.Columns)
	}
	if err != nil {
		return nil, err
	}
	had := c.Rows.Spool.MemoryBytes()
	more, err := c.Move(ctx, f)
	if size := c.Rows.Spool.MemoryBytes(); err == nil && size > had && size >= minRetainedBytes {
		err = s.countRetained(0)
	}
	if err != nil {
		return nil, err
	}
	if f.Ismove {
		r := &Result{Command: "MOVE", Set: s.running.setsConfig}
		for {
			rows, err := more()
			if r.Changed += len(rows); err != nil || len(rows) == 0 {
				return r, err
			}
		}
	}
	r := &Result{Command: "FETCH", Columns: c.Columns, Set: s.running.setsConfig}
	return r, s.fetchRows(r, more)
}

// fetchRows gives r the rows of a FETCH. It leaves those beyond ResultBytes or RowsPerFetch to Result.More, if it can.
func (s *Session) fetchRows(r *Result, more cursor.Batches) error {
	c := rowsource.Collector{Runner: s.engine.runner}
	if s.Streams {
		c.Held = &s.running.held
	}
	// In an implicit transaction block the cursor may be closed before the rows are sent.
	for s.block.isImplicit() || len(r.Rows) < cursor.RowsPerFetch && (!s.Streams || c.Bytes < rowsource.ResultBytesNow(s.engine.runner)) {
		chunk, err := more()
		if err != nil || len(chunk) == 0 {
			return err
		}
		if err := c.Reserve(rowsource.BoxedRowBytes(chunk)); err != nil {
			return err
		}
		r.Rows = append(r.Rows, chunk...)
	}
	r.session, r.More = s, func() ([][]value.Value, error) {
		rows, err := more()
		if err != nil {
			return nil, err
		}
		return r.holdFetched(rows)
	}
	return nil
}
