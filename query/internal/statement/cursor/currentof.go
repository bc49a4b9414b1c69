package cursor

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// lockedRows identify the table rows of a cursor with FOR UPDATE or FOR SHARE, by their primary keys, for WHERE CURRENT OF.
//
// The locks keep other transactions from changing these rows. The cursor's own transaction can give a row another key, or a key to
// another row. WHERE CURRENT OF is refused if that may have happened: see Set.NoteKeyChanges.
type lockedRows struct {
	locks []plan.Lock
	// lost has the rows that may have lost their key. A join can return them again.
	lost   map[lostRows]bool
	losses []keyLoss // the same in their order, for rollbackTo
}

// lostRows are one row by its rowKey, or all rows of a table by its OID.
type lostRows struct {
	row   string
	table uint32
}

type keyLoss struct {
	rows lostRows
	mark Mark
}

func (l *lockedRows) lose(rows lostRows, mark Mark) {
	if !l.lost[rows] {
		l.lost[rows] = true
		l.losses = append(l.losses, keyLoss{rows, mark})
	}
}

// rollbackTo forgets the key changes after a mark.
func (l *lockedRows) rollbackTo(m Mark) {
	for i := len(l.losses) - 1; i >= 0 && l.losses[i].mark > m; i-- {
		delete(l.lost, l.losses[i].rows)
		l.losses = l.losses[:i]
	}
}

// SetLocks tells a cursor the locks of its query, whose keys are the hidden columns of its rows.
func (c *Cursor) SetLocks(q *plan.Query) {
	c.Rows.Hidden = q.Hidden
	if q.Hidden > 0 {
		locks := slices.DeleteFunc(slices.Clone(q.Locks), func(l plan.Lock) bool { return l.Key == nil })
		c.locked = lockedRows{locks: locks, lost: map[lostRows]bool{}}
	}
}

func tableOID(t *catalog.Table) uint32 { return system.PlaceOf(t, 0).Table }

// primaryKey returns the key of the current row in the locked table t.
func (c *Cursor) primaryKey(t *catalog.Table) (key []value.Value) {
	i := slices.IndexFunc(c.locked.locks, func(lock plan.Lock) bool { return tableOID(lock.Table) == tableOID(t) })
	for _, column := range c.locked.locks[i].Key {
		key = append(key, c.Rows.keys[column])
	}
	return key
}

// rowKey returns primaryKey with the table as a string.
func (c *Cursor) rowKey(t *catalog.Table) string {
	return string(row.Append([]byte(t.QualifiedName()+"\x00"), c.primaryKey(t)))
}

// CurrentKey is the binder.CursorKey of the session's cursors.
func (s *Set) CurrentKey(name string, t *catalog.Table) ([]value.Value, error) {
	c, err := s.Find(name)
	if err != nil {
		return nil, err
	}
	oid := tableOID(t)
	locks := slices.DeleteFunc(slices.Clone(c.locked.locks), func(l plan.Lock) bool { return tableOID(l.Table) != oid })
	switch {
	case c.committed:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor %q is held from a previous transaction", name)
	case c.locked.locks == nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "WHERE CURRENT OF a cursor without FOR UPDATE or FOR SHARE is not supported").
			With("", "Add FOR UPDATE to the query of the cursor.")
	case len(locks) == 0:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor %q does not have a FOR UPDATE/SHARE reference to table %q", name, t.Name)
	case len(locks) > 1:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor %q has multiple FOR UPDATE/SHARE references to table %q", name, t.Name)
	case c.taken == 0 || c.beyond:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor %q is not positioned on a row", name)
	case locks[0].Table.ID != t.ID, !slices.Equal(locks[0].Table.Key, t.Key): // ALTER TABLE has rewritten the rows
		return nil, sqlstate.New(sqlstate.ObjectInUse, "table %q was altered or truncated after cursor %q was declared", t.Name, name).
			With("", "Declare the cursor again.")
	case c.locked.lost[lostRows{table: oid}], c.locked.lost[lostRows{row: c.rowKey(t)}]:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "WHERE CURRENT OF is not supported after rows of table %q were deleted or had their primary key changed", t.Name).
			With("", "Identify the row by its primary key.")
	}
	return c.primaryKey(t), nil
}

// NoteKeyChanges tells the session's cursors about a change that deletes rows or assigns their primary key. A hidden row ID is never
// assigned or used again.
func (s *Set) NoteKeyChanges(change *binder.Change) {
	if len(s.byName) == 0 {
		return
	}
	if change.Conflict != nil && change.Conflict.Update != nil {
		change = change.Conflict.Update
	}
	t := change.Table
	deletes := !change.New || slices.Contains(change.Merges, catalog.Delete)
	if !t.HasPrimaryKey() || !deletes && !slices.ContainsFunc(change.Sets, func(i int) bool { return slices.Contains(t.Key, i) }) {
		return
	}
	for name, c := range s.byName {
		switch {
		case c.locked.locks == nil:
		case name == change.Cursor:
			c.locked.lose(lostRows{row: c.rowKey(t)}, s.NextMark())
		default:
			c.locked.lose(lostRows{table: tableOID(t)}, s.NextMark())
		}
	}
}
