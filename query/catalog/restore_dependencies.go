package catalog

import (
	"reflect"
	"slices"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// restoreDependencies creates the types and functions that a restored table needs and the database lacks. It returns the table with the
// types of this database. Those that exist must mean the same for the restored rows.
func (s *Schema) restoreDependencies(tx *txn.Tx, t *Table) (_ *Schema, _ *Table, err error) {
	if s, err = s.restoreExtensions(tx, t.Dependencies); err != nil {
		return nil, nil, err
	}
	var changes typeChanges
	for _, was := range t.Dependencies.Types {
		wanted := was.Copy()
		repin(wanted, nil) // the functions have other numbers here
		if wanted.Access = nil; was.Domain != nil {
			wanted.Domain.Base = changes.valueType(was.Domain.Base)
		}
		if was.Composite != nil {
			wanted.Composite = &Composite{slices.Clone(was.Composite.Fields)}
			for i, f := range was.Composite.Fields {
				wanted.Composite.Fields[i].Type = changes.valueType(f.Type)
			}
		}
		switch there := s.Types[was.QualifiedName()]; {
		case there == nil:
			if err = s.requireNamespace(was.SchemaName()); err == nil {
				s, err = s.CreateType(tx, *wanted)
			}
		case !there.includes(wanted):
			err = errOtherDefinition("type " + was.SQL())
		}
		if err != nil {
			return nil, nil, err
		}
		changes = append(changes, typeChange{was, s.Types[was.QualifiedName()]})
	}
	for _, was := range t.Dependencies.Functions {
		switch there := s.Functions[was.Key()]; {
		case there == nil:
			if err = s.requireNamespace(was.SchemaName()); err == nil {
				s, err = s.PutFunction(tx, changes.function(was))
			}
		case !there.ComputesAs(was):
			err = errOtherDefinition("function " + was.Name)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return s, changes.table(t), nil
}

// functionNumbers maps the numbers of the functions of a database in the backup to those with the same signatures in s.
func (b Backup) functionNumbers(from *Root, s *Schema) (map[uint32]uint32, error) {
	numbers := map[uint32]uint32{}
	for _, row := range b.rowsWithPrefix(from.prefix + functionObjects) {
		f, err := parseFunction(&row)
		if err != nil {
			return nil, err
		}
		if there := s.Functions[f.Key()]; there != nil {
			numbers[f.Number] = there.Number
		}
	}
	return numbers, nil
}

// requireNamespace returns an error unless the SQL schema exists, which a restored table needs.
func (s *Schema) requireNamespace(name string) error {
	if s.Namespace(name) == nil && name != systemCatalog {
		return sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", name).With("", "Create it before the table is restored.")
	}
	return nil
}

// errOtherDefinition returns the error for a type or function that the database defines differently than the backup.
func errOtherDefinition(what string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "%s is defined differently in the backup", what).
		With("", "Restore the table into another database, or restore the whole database.")
}

// includes reports whether the stored values of o are valid for t: equal domains or composite types, or an enum with at least o's labels.
func (t *Type) includes(o *Type) bool {
	if t.Domain != nil || o.Domain != nil || t.Composite != nil || o.Composite != nil {
		t = t.Copy()
		repin(t, nil)
		if t.Domain != nil && o.Domain != nil { // the same statement gives the same domain in each format
			t.Domain.WholeTypes = o.Domain.WholeTypes
		}
		return reflect.DeepEqual(t.Domain, o.Domain) && reflect.DeepEqual(t.Composite, o.Composite)
	}
	return t.Kind == o.Kind && !slices.ContainsFunc(o.Labels, func(l Label) bool {
		return !slices.ContainsFunc(t.Labels, func(m Label) bool { return m.Stored == l.Stored })
	})
}

// typeChanges convert the types of a backup to those of the same names in this database. At most one applies to each value type: the new
// OID of one type can be the old OID of another.
type typeChanges []typeChange

// valueType converts v by the first change that applies to it. It returns v if none does.
func (list typeChanges) valueType(v value.Type) value.Type {
	if i := slices.IndexFunc(list, func(c typeChange) bool { return c.old.OID() == v.Domain }); i >= 0 {
		base := list.valueType(v.Base())
		base.Domain, base.Collation = list[i].next.OID(), v.Collation
		return base
	}
	for _, c := range list {
		if c.old.IsTypeOf(v) {
			return c.valueType(v)
		}
	}
	return v
}

// function returns a copy of a function with its types converted, and without its Access. It must not run as its new owner, a superuser.
func (list typeChanges) function(old *Function) Function {
	f := *old.copyWithSQL()
	f.Access = nil
	f.Result = list.valueType(f.Result)
	f.States = slices.Clone(f.States)
	for i := range f.States {
		f.States[i].Type = list.valueType(f.States[i].Type)
	}
	f.SecurityDefiner = false
	repin(&f, nil)
	for i := range f.Args {
		f.Args[i].Type = list.valueType(f.Args[i].Type)
	}
	return f
}

// table returns a copy of a table with the types of its columns and index expressions converted.
func (list typeChanges) table(old *Table) *Table {
	t := old.copyWithSQL()
	for i := range t.Columns {
		t.Columns[i].Type = list.valueType(t.Columns[i].Type)
	}
	for _, x := range t.Indexes {
		for i := range x.Expressions {
			x.Expressions[i].Type = list.valueType(x.Expressions[i].Type)
		}
	}
	return t
}
