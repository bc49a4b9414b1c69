package plexec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Session is a Host that has a client's cursors and transaction. That of a constraint or an index is none.
type Session interface {
	// ShareCursor opens a cursor with the rows of next, which returns nil after the last. It chooses a name if that is empty.
	ShareCursor(name string, columns []plan.Output, next func() ([]value.Value, error)) (string, error)
	// FetchCursor returns the next row of a cursor, nil after the last.
	FetchCursor(ctx context.Context, name string) ([]plan.Output, []value.Value, error)
	CloseCursor(name string) error
	// EndTransaction commits or rolls back, and begins the next transaction.
	EndTransaction(ctx context.Context, commits, chains bool) error
}

func (f *frame) session(what string) (Session, error) {
	if s, ok := f.host.(Session); ok {
		return s, nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in a function of a constraint, an index or a generated column", what)
}

func (f *frame) endTransaction(ctx context.Context, end *plpgsql.EndTransaction) error {
	s, err := f.session("the end of a transaction")
	if err != nil {
		return err
	}
	return s.EndTransaction(ctx, end.Commits, end.Chains)
}

var cursorType, _ = system.Type("refcursor")

// defaultCursorName returns the first value of a cursor variable: null, or the name of a bound one.
func defaultCursorName(v *plpgsql.Variable) value.Value {
	if v.Query == nil {
		return value.Value{}
	}
	return value.NewText(v.Name)
}

// cursorSession returns the session for the cursor that a variable names.
func (f *frame) cursorSession(v *plpgsql.Variable) (Session, error) {
	if f.variables[v.Index].Type.OID != cursorType.OID {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "variable %q must be of type cursor or refcursor", v.Name)
	}
	return f.session("a cursor as a value")
}

// sharedCursor is cursorSession with the name, which must not be null.
func (f *frame) sharedCursor(v *plpgsql.Variable) (Session, string, error) {
	name := f.variables[v.Index].Value
	if _, hasSession := f.host.(Session); name.IsNull() || !hasSession {
		return nil, "", sqlstate.New(sqlstate.InvalidCursorName, "cursor %q does not exist", v.Name)
	}
	s, err := f.cursorSession(v)
	return s, name.Text(), err
}

// shareCursorsOf shares the local cursors whose names a statement gets.
func (f *frame) shareCursorsOf(s *site) (err error) {
	for i := 0; err == nil && len(f.cursors) > 0 && i < len(s.arguments); i++ {
		if v := s.arguments[i].Variable; f.cursors[v] != nil {
			err = f.shareCursor(v)
		}
	}
	return err
}

// shareCursor gives the remaining rows of a local cursor to the session, where others find them by name. Until then a cursor computes its
// rows on demand, and does not keep its statement from running at another node.
func (f *frame) shareCursor(v *plpgsql.Variable) error {
	defer f.closeLocalCursor(v)
	s, err := f.cursorSession(v)
	if err != nil {
		return err
	}
	c, state := f.cursors[v], &f.variables[v.Index]
	name, err := s.ShareCursor(state.Value.Text(), c.Columns, c.next)
	if err == nil {
		state.Value = value.NewText(name)
	}
	return err
}
