package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/system"
)

// A RequiredPrivilege is a privilege that a statement needs on a table or a sequence.
type RequiredPrivilege struct {
	Table    *catalog.Table
	Sequence *catalog.Sequence // if Table is nil
	May      catalog.Privileges
	// Columns are the columns that the statement reads and writes, by their place in Table.Columns. Privileges on these are as
	// good as those on the table. Where it names no column, as count(*) does, a privilege on any is.
	Columns map[int]catalog.Privileges
	// View is the view that reads the table, whose owner must have the privilege. Nil: the role that runs the statement must.
	View *catalog.Table
}

// need notes privileges on a table, and on the columns for which they are needed. The order is that in which the statement names
// its tables.
func (b *binder) need(t *catalog.Table, may catalog.Privileges, columns ...int) {
	i := slices.IndexFunc(b.needs, func(n RequiredPrivilege) bool { return n.Table == t && n.View == nil })
	if i < 0 {
		i = len(b.needs)
		b.needs = append(b.needs, RequiredPrivilege{Table: t})
	}
	b.needs[i].May |= may
	for _, place := range columns {
		if b.needs[i].Columns == nil {
			b.needs[i].Columns = map[int]catalog.Privileges{}
		}
		b.needs[i].Columns[place] |= may
	}
}

// refersTo notes a reference to a column. So a statement that changes a table need only be allowed to read it if it refers to a
// column.
func (b *binder) refersTo(c *namedColumn) {
	for _, n := range b.needs {
		if n.Table != nil && n.View == nil && c.from.Table == system.PlaceOf(n.Table, 0).Table {
			b.need(n.Table, catalog.MaySelect, int(c.from.Column)-1)
			return
		}
	}
}

// allNeeds returns what the statement needs, with the privilege to lock rows.
func (b *binder) allNeeds() []RequiredPrivilege {
	for _, l := range b.locks {
		b.need(l.Table, catalog.MayUpdate)
	}
	return b.needs
}
