package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// closeCursor runs CLOSE.
func (st *statement) closeCursor(context.Context) (*Result, error) {
	s, name := st.session, st.node.GetClosePortalStmt().Portalname
	s.undo.noteCursorUse(&s.cursors, name)
	if name == "" {
		s.cursors.CloseAll()
		return &Result{Command: "CLOSE CURSOR ALL"}, nil
	}
	return &Result{Command: "CLOSE CURSOR"}, s.cursors.Close(name)
}

// noteCursorUse tells the running attempts that a function moves or closes a cursor, or all cursors if name is empty.
func (l *undoLog) noteCursorUse(cursors *cursor.Set, name string) {
	if declared := cursors.DeclaredAt(name); declared != 0 {
		l.add(undoObject{cursor: declared}, undoEntry{})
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

// declare runs DECLARE.
func (st *statement) declare(ctx context.Context) (*Result, error) {
	s, d := st.session, st.node.GetDeclareCursorStmt()
	if !syntax.IsQueryOrDML(d.Query) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "SELECT ... INTO is not allowed here")
	}
	inTransaction := s.block.tx != nil || s.batch != batchNone
	c, err := s.cursors.NewCursor(st.sql, d, inTransaction, s.engine.runner.Disk)
	if err != nil {
		return nil, err
	}
	query, start := st.part(d.Query), 0
	if !s.running.nested { // without the variables of a function, the text alone finds a cached plan, whatever the cursor's name
		start = parse.AfterKeyword(st.sql, "for")
		query = request{sql: st.sql[start:], args: st.args, scan: new(parse.Scanner)}
	}
	r, err := s.execute(ctx, query, parent{kind: byUtility}, toCursor{cursor: c, suspends: inTransaction && !s.running.nested})
	if err == nil {
		c.Columns = r.Columns
	}
	if err := s.addCursor(d.Portalname, c, err); err != nil {
		return nil, atOffset(err, st.sql, start)
	}
	return &Result{Command: "DECLARE CURSOR"}, nil
}

// addCursor opens a new cursor, or closes its rows if their query has failed with err or the node lacks the memory.
func (s *Session) addCursor(name string, c *cursor.Cursor, err error) error {
	if size := c.Rows.Spool.MemoryBytes(); err == nil && size >= minRetainedBytes {
		err = s.countRetained(size)
	}
	if err != nil {
		c.Rows.Close()
		return err
	}
	s.cursors.Add(name, c, s.block.tx != nil)
	return nil
}

// fetch runs FETCH and MOVE.
func (st *statement) fetch(ctx context.Context) (*Result, error) {
	s, f := st.session, st.node.GetFetchStmt()
	s.undo.noteCursorUse(&s.cursors, f.Portalname)
	c, err := s.cursors.Find(f.Portalname)
	if err == nil && !f.Ismove {
		err = st.preparedStmt.checkResultColumns(c.Columns) // since it was prepared, the name may have been given to another cursor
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
	return r, st.fetchRows(r, more)
}

// fetchRows gives r the rows of a FETCH. It leaves those beyond ResultBytes or RowsPerFetch to Result.More, if it can.
func (st *statement) fetchRows(r *Result, more cursor.Batches) error {
	s := st.session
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
