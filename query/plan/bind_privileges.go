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
	// Function is set instead of both for a function that the statement names with its schema, which needs USAGE.
	Function *catalog.Function
	May      catalog.Privileges
	// Columns are the columns that the statement reads and writes, by their position in Table.Columns. Privileges on
	// these columns suffice. If the statement names no column, as with count(*), a privilege on any column suffices.
	Columns map[int]catalog.Privileges
	// View is the view that reads the table, whose owner must have the privilege. If it is nil, the role that runs the
	// statement must have it.
	View *catalog.Table
}

// requirePrivilege records that the statement needs privileges on a table, or on the given columns of it. Tables stay
// in the order in which the statement names them.
func (b *binder) requirePrivilege(t *catalog.Table, may catalog.Privileges, columns ...int) {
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

// requireSelect records that the statement needs SELECT on a column that it refers to. So a statement that changes a
// table needs SELECT only if it reads a column.
func (b *binder) requireSelect(c *namedColumn) {
	for _, n := range b.needs {
		if n.Table != nil && n.View == nil && c.from.Table == system.PlaceOf(n.Table, 0).Table {
			b.requirePrivilege(n.Table, catalog.MaySelect, int(c.from.Column)-1)
			return
		}
	}
}

// requiredPrivileges adds UPDATE on each table whose rows the statement locks, and returns all required privileges.
func (b *binder) requiredPrivileges() []RequiredPrivilege {
	for _, l := range b.locks {
		if !l.throughView {
			b.requirePrivilege(l.Table, catalog.MayUpdate)
		}
	}
	return b.needs
}
