package system

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
)

// An address identifies an object in pg_depend: the relation of pg_catalog that lists it, its OID, and a column number,
// which is 0 for a whole object.
type address struct {
	class  string
	oid    uint32
	column int
}

// The values of pg_depend.deptype.
const (
	dependsNormally      = "n" // dropping the referenced object needs CASCADE
	dependsAutomatically = "a" // it is dropped with the referenced object
	dependsInternally    = "i" // it is a part of the referenced object
	dependsAsMember      = "e" // the referenced extension has created it
)

// dependency returns a row of pg_depend.
//
//go:noinline // a copy for each of its many calls slows the build
func dependency(of, on address, kind string) row {
	return row{
		"classid": Find(Catalog, of.class).oid, "objid": of.oid, "objsubid": of.column,
		"refclassid": Find(Catalog, on.class).oid, "refobjid": on.oid, "refobjsubid": on.column, "deptype": kind,
	}
}

// columnAddress returns the address of a column, which counts from 0. For -1 it is that of the table.
func (t *table) columnAddress(column int) address {
	if column < 0 {
		return address{"pg_class", t.oid, 0}
	}
	return address{"pg_class", t.oid, t.ColumnNumber(column)}
}

// fillDepend adds the rows of pg_depend. pg_dump orders objects by them, and pgAdmin and DBeaver show them.
func fillDepend(w *pgCatalog, add func(row)) {
	for _, fill := range []func(*pgCatalog, func(row)){
		fillNamespaceDepend, fillViewDepend, fillTriggerDepend, fillSignatureDepend, fillCallDepend, fillTypeDepend, fillSequenceDepend, fillConstraintDepend, fillColumnDepend, fillExtensionDepend,
		fillInheritanceDepend, fillPolicyDepend, fillBodyDepend,
	} {
		fill(w, add)
	}
}

// fillNamespaceDepend adds the dependencies of relations, types and functions on their schemas.
func fillNamespaceDepend(w *pgCatalog, add func(row)) {
	in := func(class string, oid uint32, schema string) {
		add(dependency(address{class, oid, 0}, address{"pg_namespace", w.namespaces[schema], 0}, dependsNormally))
	}
	for _, t := range w.tables {
		in("pg_class", t.oid, t.schema)
	}
	for _, o := range w.sequences {
		in("pg_class", o.oid, o.schema)
	}
	for _, t := range w.types {
		in("pg_type", t.OID(), t.SchemaName())
	}
	for _, f := range w.routines {
		if f.Form != routine.Cast {
			in(routineAddress(f).class, functionOID(f), f.SchemaName())
		}
	}
}

// fillConstraintDepend adds the dependencies of constraints on their domains or columns, and those between constraints and indexes.
func fillConstraintDepend(w *pgCatalog, add func(row)) {
	w.eachDomainCheck(func(t *catalog.Type, _ *catalog.Check, oid uint32) {
		add(dependency(address{"pg_constraint", oid, 0}, address{"pg_type", t.OID(), 0}, dependsAutomatically))
	})
	w.eachConstraint(func(c *constraint) {
		self := address{"pg_constraint", c.oid, 0}
		for _, column := range c.columns {
			add(dependency(self, c.of.columnAddress(column), dependsAutomatically))
			if c.check != nil {
				add(dependency(self, c.of.columnAddress(column), dependsNormally))
			}
		}
		if len(c.columns) == 0 {
			add(dependency(self, c.of.columnAddress(-1), dependsAutomatically))
		}
		switch {
		case c.foreign != nil:
			for _, column := range c.foreign.Referenced {
				add(dependency(self, c.to.columnAddress(column), dependsNormally))
			}
			if c.index != nil {
				add(dependency(self, address{"pg_class", c.index.oid, 0}, dependsNormally))
			}
		case c.index != nil:
			add(dependency(address{"pg_class", c.index.oid, 0}, self, dependsInternally))
		}
	})
}

// fillColumnDepend adds the dependencies of defaults, and of indexes without a constraint, on their columns.
func fillColumnDepend(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for i := range t.Columns {
			if c := &t.Columns[i]; hasDefault(c) && !c.Dropped() {
				kind := dependsAutomatically
				if c.Generated != "" {
					kind = dependsInternally
				}
				add(dependency(address{"pg_attrdef", t.defaultOID(i), 0}, t.columnAddress(i), kind))
			}
		}
		for _, x := range t.indexes {
			if x.constraint {
				continue
			}
			for _, column := range x.referencedColumns() {
				add(dependency(address{"pg_class", x.oid, 0}, t.columnAddress(column), dependsAutomatically))
			}
		}
	}
}

// referencedColumns returns the columns that a secondary index has or that its expressions and its condition name. If it has
// only expressions, the list begins with -1, for the whole table.
func (x *index) referencedColumns() []int {
	list := slices.DeleteFunc(x.allColumns(), func(c int) bool { return c < 0 })
	if len(list) == 0 {
		list = append(list, -1)
	}
	for _, e := range x.stored.Expressions {
		list = append(list, x.of.columnsIn(e.Text)...)
	}
	if x.stored.Condition != "" {
		list = append(list, x.of.columnsIn(x.stored.Condition)...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
