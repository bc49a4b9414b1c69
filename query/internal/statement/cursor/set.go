package cursor

import (
	"context"
	"maps"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxCursors bounds the cursors of a session.
const maxCursors = 10_000

// IsEmpty reports whether no cursor is open.
func (s *Set) IsEmpty() bool { return len(s.byName) == 0 }

// Find returns the cursor with a name.
func (s *Set) Find(name string) (*Cursor, error) {
	if c := s.byName[name]; c != nil {
		return c, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorName, "cursor %q does not exist", name)
}

// closeIf closes the cursors for which closes returns true.
func (s *Set) closeIf(closes func(*Cursor) bool) {
	for name, c := range s.byName {
		if closes(c) {
			c.Rows.Close()
			delete(s.byName, name)
		}
	}
}

// CompleteHeld computes the remaining rows of the cursors WITH HOLD, before their transaction commits.
func (s *Set) CompleteHeld(ctx context.Context) error {
	var held []*Cursor
	for _, c := range s.byName {
		if c.hold && !c.committed {
			held = append(held, c)
		}
	}
	slices.SortFunc(held, func(a, b *Cursor) int { return int(a.mark - b.mark) })
	for _, c := range held {
		if err := c.Rows.Complete(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Commit marks the cursors WITH HOLD as committed, so that the end of their transaction does not close them.
func (s *Set) Commit() {
	for _, c := range s.byName {
		c.committed = c.committed || c.hold
	}
}

// CatalogRows returns the rows of pg_cursors.
func (s *Set) CatalogRows() (rows [][]value.Value) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		c := s.byName[name]
		rows = append(rows, []value.Value{
			value.NewText(name), value.NewText(c.sql), value.NewBool(c.hold), value.NewBool(false), value.NewBool(c.scrolls), value.NewTimestamp(c.since.UTC().UnixMicro()),
		})
	}
	return rows
}

// A Set holds the cursors of one session. The zero value is empty.
type Set struct {
	byName map[string]*Cursor
	last   Mark // see NextMark
}

// NewCursor returns a cursor for a DECLARE statement, whose rows are yet to be added. It fails if the options do not fit the query or the set
// has no room for it. The caller must add the cursor to the set, or close its rows.
func (s *Set) NewCursor(sql string, d *pgquery.DeclareCursorStmt, inTransaction bool, disk *exec.Disk) (*Cursor, error) {
	hold, locks := d.Options&cursorHold != 0, len(d.Query.GetSelectStmt().GetLockingClause()) > 0
	switch {
	case !inTransaction && !hold:
		return nil, sqlstate.New(sqlstate.NoActiveTransaction, "DECLARE CURSOR can only be used in transaction blocks")
	case s.byName[d.Portalname] != nil:
		return nil, sqlstate.New(sqlstate.DuplicateCursor, "cursor %q already exists", d.Portalname)
	case d.Query.GetSelectStmt() != nil && !syntax.OnlySelects(d.Query):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE CURSOR must not contain data-modifying statements in WITH")
	case d.Options&cursorBinary != 0:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "BINARY cursors are not supported")
	case d.Options&cursorScroll != 0 && locks:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE SCROLL CURSOR ... FOR UPDATE is not supported")
	case hold && locks:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE CURSOR WITH HOLD ... FOR UPDATE is not supported").With("Holdable cursors must be READ ONLY.", "")
	case len(s.byName) >= maxCursors:
		return nil, sqlstate.New(sqlstate.ConfigurationLimit, "too many open cursors (%d): close some first", maxCursors)
	}
	scrolls := d.Options&cursorNoScroll == 0 && !locks
	return &Cursor{sql: sql, since: time.Now(), hold: hold, scrolls: scrolls, Rows: &Rows{Spool: exec.NewRowSpool(disk), keeps: scrolls}}, nil
}

// Add opens a cursor. Outside a transaction it is committed at once.
func (s *Set) Add(name string, c *Cursor, inTransaction bool) {
	if s.byName == nil {
		s.byName = map[string]*Cursor{}
	}
	c.committed, c.mark = !inTransaction, s.NextMark()
	s.byName[name] = c
}

// Close closes the cursor with a name.
func (s *Set) Close(name string) error {
	c, err := s.Find(name)
	if err == nil {
		s.closeIf(func(other *Cursor) bool { return other == c })
	}
	return err
}

// CloseAll closes all cursors.
func (s *Set) CloseAll() { s.closeIf(func(*Cursor) bool { return true }) }

// EndTransaction closes the cursors of the transaction, except those that Commit has kept.
func (s *Set) EndTransaction() { s.closeIf(func(c *Cursor) bool { return !c.committed }) }

// Mark returns the current state, for a savepoint.
func (s *Set) Mark() Mark { return s.last }

// NextMark returns a mark above all earlier ones, for something that ends with the savepoints so far.
func (s *Set) NextMark() Mark {
	s.last++
	return s.last
}

// DeclaredAt returns the mark of the cursor with a name, or of the oldest cursor if name is empty. It is 0 if there is none.
func (s *Set) DeclaredAt(name string) (m Mark) {
	if c := s.byName[name]; c != nil {
		return c.mark
	}
	for _, c := range s.byName {
		if name == "" && (m == 0 || c.mark < m) {
			m = c.mark
		}
	}
	return m
}

// RollbackTo closes the cursors that were declared after a mark. Earlier ones keep their position, as in PostgreSQL.
func (s *Set) RollbackTo(m Mark) {
	s.closeIf(func(c *Cursor) bool { return c.mark > m })
	for _, c := range s.byName {
		c.locked.rollbackTo(m)
	}
}

// MemoryBytes returns the memory of all cursors' rows.
func (s *Set) MemoryBytes() (n int64) {
	for _, c := range s.byName {
		n += c.Rows.Spool.MemoryBytes()
	}
	return n
}

// A Mark is a state to which a set can be rolled back.
type Mark int
