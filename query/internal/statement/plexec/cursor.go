package plexec

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A localCursor is an open cursor of PL/pgSQL. Only its frame can read it, until shareCursor. It does not see later changes.
type localCursor struct {
	Result
	next func() ([]value.Value, error)
}

// runBody runs the outermost block of a procedure, and then closes the cursors that are still open.
func (f *frame) runBody(ctx context.Context) (jump, error) {
	defer func() {
		for _, c := range f.cursors {
			c.close()
		}
		f.held.Release()
	}()
	return f.runBlock(ctx, f.function.Body)
}

// openCursor runs OPEN.
func (f *frame) openCursor(ctx context.Context, s *plpgsql.Open) error {
	if f.cursors[s.Cursor] != nil {
		return sqlstate.New(sqlstate.DuplicateCursor, "cursor %q already in use", s.Cursor.Name)
	}
	for i, param := range s.Cursor.Parameters {
		err := f.declare(ctx, param)
		if err == nil {
			err = f.assignExpr(ctx, plpgsql.Target{Variable: param}, s.Arguments[i])
		}
		if err != nil {
			return err
		}
	}
	r, err := f.queryForRows(ctx, s.Query)
	if err != nil {
		return err
	}
	if f.cursors == nil {
		f.cursors = map[*plpgsql.Variable]*localCursor{}
	}
	f.cursors[s.Cursor] = &localCursor{r, cursorReader(ctx, r, 1, 1)}
	if !s.Cursor.IsCursor() || f.variables[s.Cursor.Index].Value != defaultCursorName(s.Cursor) { // others know its name
		return f.shareCursor(s.Cursor)
	}
	return nil
}

// queryForRows runs a statement that must return rows.
func (f *frame) queryForRows(ctx context.Context, q plpgsql.Query) (Result, error) {
	r, _, err := f.query(ctx, q, asCursor)
	if err == nil && !returnsRows(r) {
		r.close()
		return Result{}, sqlstate.New(invalidCursorDefinition, "cannot open %s query as cursor", r.Command)
	}
	return r, err
}

// A FOR loop over a query computes this many rows at first, and then at a time, as in PostgreSQL.
const firstLoopRows, loopRows = 10, 50

// cursorReader is rowReader for the result of queryForRows. It has first rows computed, and then later at a time.
func cursorReader(ctx context.Context, r Result, first, later int) func() ([]value.Value, error) {
	if fetch := r.Fetch; fetch != nil {
		n := first
		r.More = func() ([][]value.Value, error) {
			rows, err := fetch(ctx, n)
			n = later
			return rows, err
		}
	}
	return rowReader(r)
}

// returnsRows reports whether a result is that of a query. A SELECT can have no columns.
func returnsRows(r Result) bool { return r.Columns != nil || r.Command == "SELECT" }

const invalidCursorDefinition sqlstate.Code = "42P11"

// nextRow returns the next row of the cursor in a variable, nil after the last.
func (f *frame) nextRow(ctx context.Context, v *plpgsql.Variable) ([]plan.Output, []value.Value, error) {
	if c := f.cursors[v]; c != nil {
		row, err := c.next()
		return c.Columns, row, err
	}
	s, name, err := f.sharedCursor(v)
	if err != nil {
		return nil, nil, err
	}
	return s.FetchCursor(ctx, name)
}

// fetch runs FETCH or MOVE, and sets ROW_COUNT and FOUND. After the last row the targets become null.
func (f *frame) fetch(ctx context.Context, s *plpgsql.Fetch) error {
	columns, row, err := f.nextRow(ctx, s.Cursor)
	if err != nil {
		return err
	}
	if f.rowCount = 0; row != nil {
		f.rowCount = 1
	}
	f.setFound(row != nil)
	return f.store(ctx, s.Into, newRecord(columns, row))
}

// closeCursor runs CLOSE.
func (f *frame) closeCursor(v *plpgsql.Variable) error {
	if f.cursors[v] != nil {
		f.closeLocalCursor(v)
		return nil
	}
	s, name, err := f.sharedCursor(v)
	if err != nil {
		return err
	}
	return s.CloseCursor(name)
}

// closeLocalCursor closes the cursor of a variable, if the frame has one.
func (f *frame) closeLocalCursor(v *plpgsql.Variable) {
	if c := f.cursors[v]; c != nil {
		c.close()
		delete(f.cursors, v)
	}
}

// closeCursorsExcept closes the cursors that were opened since open was copied from f.cursors, as a rollback does.
func (f *frame) closeCursorsExcept(open map[*plpgsql.Variable]*localCursor) {
	for v, c := range f.cursors {
		if open[v] != c {
			f.closeLocalCursor(v)
		}
	}
}

// runForCursor runs FOR over a bound cursor.
func (f *frame) runForCursor(ctx context.Context, s *plpgsql.ForCursor) (jump, error) {
	if err := cmp.Or(f.declare(ctx, s.Row), f.openCursor(ctx, &s.Open)); err != nil {
		return jump{}, err
	}
	target := []plpgsql.Target{{Variable: s.Row}}
	j, err := f.loopAndSetFound(ctx, &s.Loop, func() (bool, error) {
		columns, row, err := f.nextRow(ctx, s.Open.Cursor)
		if row == nil || err != nil {
			return false, err
		}
		return true, f.store(ctx, target, newRecord(columns, row))
	})
	return j, cmp.Or(err, f.closeCursor(s.Open.Cursor))
}
