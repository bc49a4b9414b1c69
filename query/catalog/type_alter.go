package catalog

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// AlterType replaces the definition of a type, also in the other types, functions and tables that have copies of its
// definition or name it. If a label has changed, the caller must rewrite the rows that have it.
func (s *Schema) AlterType(tx *txn.Tx, old, t *Type) (next *Schema, err error) {
	if next, err = s.DropType(tx, old); err == nil {
		err = next.putType(tx, t)
	}
	c := typeChange{old, t}
	for _, d := range s.Types {
		if err == nil && d != old && s.DomainDependencies(d).HasType(old) {
			err = next.putType(tx, c.dependent(d))
		}
	}
	for _, f := range s.Functions {
		if err != nil || !f.HasType(old) {
			continue
		}
		if next, err = next.DropFunction(tx, f); err == nil { // its key has the names of its argument types
			err = next.putFunction(tx, c.function(f))
		}
	}
	for table := range s.AllTables() {
		if err == nil && table.Dependencies.HasType(old) {
			next, err = next.Alter(tx, table, c.table(table))
		}
	}
	if err != nil || old.QualifiedName() == t.QualifiedName() {
		return next, err
	}
	return next.ReplaceSQL(tx, next.SQLMentioning(old.Name), func(p StoredSQL) string { return c.sql(p.Part, p.Text) })
}

// A typeChange converts definitions that use a type from its old version to the next.
type typeChange struct{ old, next *Type }

// valueType converts the old type to the new one: in v itself, its elements and its fields.
func (c typeChange) valueType(v value.Type) value.Type {
	if v.Domain == c.old.OID() {
		v.Domain = c.next.OID()
	} else if c.old.IsTypeOf(v) {
		next := c.next.ValueType()
		v.OID, v.Definition = next.OID, next.Definition
	} else if c.old.IsFieldOf(v) {
		fields, _ := v.Fields()
		v = v.WithFields(c.fields(fields))
	}
	return v
}

// fields returns a copy of a record's fields that uses the new type.
func (c typeChange) fields(old []value.Field) []value.Field {
	list := slices.Clone(old)
	for i, f := range list {
		if list[i].Type = c.valueType(f.Type); f.Domain == c.old.QualifiedName() {
			list[i].Domain = c.next.QualifiedName()
		}
	}
	return list
}

// dependent returns a copy of a domain or a composite type that uses the new type.
func (c typeChange) dependent(d *Type) *Type {
	if d = d.Copy(); d.Composite != nil {
		d.Composite = &Composite{c.fields(d.Composite.Fields)}
		return d
	}
	d.Domain.Default = c.defaultOf(d.Domain.Base, d.Domain.Default)
	d.Domain.Base = c.valueType(d.Domain.Base)
	return d
}

// function returns a copy of a function whose arguments and result use the new type.
func (c typeChange) function(old *Function) *Function {
	f := *old
	f.Args, f.Outputs, f.Result = c.parameters(f.Args), c.parameters(f.Outputs), c.valueType(f.Result)
	f.States = c.parameters(f.States)
	return &f
}

// parameters returns a copy of a function's parameters that use the new type.
func (c typeChange) parameters(old []Argument) []Argument {
	list := slices.Clone(old)
	for i := range list {
		a := &list[i]
		if a.Type.Domain == c.old.OID() {
			a.SQL, a.Default = c.next.SQL()+strings.TrimPrefix(a.SQL, c.old.SQL()), c.sql(Part{}, a.Default)
		}
		if !c.old.IsTypeOf(a.Type) || a.Type.Domain != 0 {
			a.Type = c.valueType(a.Type)
			continue
		}
		a.Default = c.defaultOf(a.Type, a.Default)
		if a.Type, a.SQL = c.valueType(a.Type), c.next.SQL(); a.Type.Kind == value.Array {
			a.SQL += "[]"
		}
	}
	return list
}

// table returns a copy of a table whose columns and defaults use the new type.
func (c typeChange) table(old *Table) *Table {
	t := old.copyWithSQL()
	for i := range t.Columns {
		column := &t.Columns[i]
		if column.Domain == c.old.QualifiedName() {
			column.Domain = c.next.QualifiedName()
		}
		if column.Former != nil && c.old.IsTypeOf(column.Type) {
			text := c.literal(column.Type, *column.Former)
			column.Former = &text
		}
		column.Default, column.Type = c.defaultOf(column.Type, column.Default), c.valueType(column.Type)
	}
	indexes := t.Indexes
	if t.IsPartitioned() {
		indexes = append(slices.Clip(indexes), *t.Inheritance.Key)
	}
	if t.IsPartition() {
		t.Inheritance.Bound = t.Inheritance.Bound.Retyped(func(of value.Type, text string) (value.Type, string) {
			if c.old.IsTypeOf(of) {
				text = c.literal(of, text)
			}
			return c.valueType(of), text
		})
	}
	for _, x := range indexes {
		for i := range x.Expressions {
			x.Expressions[i].Type = c.valueType(x.Expressions[i].Type)
		}
	}
	return t
}

// literal returns the text of a value of the enum, or of an array of it, with the new labels.
func (c typeChange) literal(of value.Type, text string) string {
	v, err := value.Parse(text, of)
	if err != nil || cmp.Or(of.Element, of.Kind) != value.Enum {
		return text
	}
	return c.next.ValueType().Definition.Relabel(v).String()
}

// defaultOf returns a DEFAULT expression with the new labels if it is a literal of the changed enum. It returns other
// expressions unchanged.
func (c typeChange) defaultOf(of value.Type, sql string) string {
	if !c.old.IsTypeOf(of) {
		return sql
	}
	return rewritePart(Part{}, sql, func(n *pgquery.Node) bool {
		n = n.GetSelectStmt().TargetList[0].GetResTarget().Val
		if n.GetTypeCast() != nil {
			n = n.GetTypeCast().Arg
		}
		s := n.GetAConst().GetSval()
		if s != nil {
			s.Sval = c.literal(of, s.Sval)
		}
		return s != nil
	})
}

// sql gives the type its new name in a stored expression.
func (c typeChange) sql(p Part, sql string) string {
	return rewritePart(p, sql, func(n *pgquery.Node) (changed bool) {
		parse.Walk(n.ProtoReflect(), func(n any) bool {
			if t, ok := n.(*pgquery.TypeName); ok && len(t.Names) > 1 && QualifiedName(parse.QualifiedName(t.Names)) == c.old.QualifiedName() {
				t.Names, changed = []*pgquery.Node{pgquery.MakeStrNode(c.next.SchemaName()), pgquery.MakeStrNode(c.next.Name)}, true
			}
			if literal := storedsql.TypeLiteral(n); literal != nil && QualifiedName(SplitRelationLiteral(literal.Sval)) == c.old.QualifiedName() {
				literal.Sval, changed = c.next.SQL(), true
			}
			return true
		})
		return changed
	})
}
