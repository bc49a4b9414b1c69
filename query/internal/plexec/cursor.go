package plexec

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A localCursor is an open cursor of PL/pgSQL. Only its frame can read it. It does not see later changes.
type localCursor struct {
	Result
	next func() ([]value.Value, error)
}

func errCursorAsValue(v *plpgsql.Variable) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cursor %q as a value is not supported", v.Name).
		With("", "Only the function that declares a cursor can open, fetch and close it. Return rows with RETURN QUERY.")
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

// openedCursor returns the cursor of a variable. It fails if that is not open.
func (f *frame) openedCursor(v *plpgsql.Variable) (*localCursor, error) {
	if c := f.cursors[v]; c != nil {
		return c, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorName, "cursor %q does not exist", v.Name)
}

// fetch runs FETCH or MOVE, and sets ROW_COUNT and FOUND. After the last row the targets become null.
func (f *frame) fetch(ctx context.Context, s *plpgsql.Fetch) error {
	c, err := f.openedCursor(s.Cursor)
	if err != nil {
		return err
	}
	row, err := c.next()
	if err != nil {
		return err
	}
	if f.rowCount = 0; row != nil {
		f.rowCount = 1
	}
	f.setFound(row != nil)
	return f.store(ctx, s.Into, newRecord(c.Columns, row))
}

// closeCursor runs CLOSE.
func (f *frame) closeCursor(v *plpgsql.Variable) error {
	c, err := f.openedCursor(v)
	if err == nil {
		c.close()
		delete(f.cursors, v)
	}
	return err
}

// closeCursorsExcept closes the cursors that were opened since open was copied from f.cursors, as a rollback does.
func (f *frame) closeCursorsExcept(open map[*plpgsql.Variable]*localCursor) {
	for v, c := range f.cursors {
		if open[v] != c {
			_ = f.closeCursor(v) // cannot fail: the cursor is open
		}
	}
}

// runForCursor runs FOR over a bound cursor.
func (f *frame) runForCursor(ctx context.Context, s *plpgsql.ForCursor) (jump, error) {
	if err := cmp.Or(f.declare(ctx, s.Row), f.openCursor(ctx, &s.Open)); err != nil {
		return jump{}, err
	}
	c := f.cursors[s.Open.Cursor]
	j, err := f.loopOverRows(ctx, &s.Loop, []plpgsql.Target{{Variable: s.Row}}, c.Columns, c.next)
	return j, cmp.Or(err, f.closeCursor(s.Open.Cursor))
}
