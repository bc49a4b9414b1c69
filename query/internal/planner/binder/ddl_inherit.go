package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// inheritColumns gives a new table the columns of its parents, and returns these.
func (b *ddlBinder) inheritColumns(t *catalog.Table, s *pgquery.CreateStmt) (parents []*catalog.Table, err error) {
	for _, n := range s.InhRelations {
		parent, err := b.table(n.GetRangeVar())
		if err == nil {
			err = AddParent(t, parent, s.Partbound != nil)
		}
		if err != nil {
			return nil, err
		}
		parents = append(parents, parent)
		for _, c := range parent.Columns {
			own := inheritance.Column(t, c.Name)
			switch c = inheritedColumn(c); {
			case c.Hidden:
			case own == nil:
				t.Columns = append(t.Columns, c)
			case (own.Generated == "") != (c.Generated == ""):
				return nil, sqlstate.New(sqlstate.DatatypeMismatch, "inherited column %q has a generation conflict", c.Name)
			case own.Generated != c.Generated:
				return nil, sqlstate.New(invalidColumnDefinition, "column %q inherits conflicting generation expressions", c.Name)
			case own.Default != c.Default && min(own.Default, c.Default) != "" && !declaresDefault(s, c.Name):
				return nil, sqlstate.New(invalidColumnDefinition, "column %q inherits conflicting default values", c.Name).
					With("", "To resolve the conflict, specify a default explicitly.")
			default:
				if err := mergeColumn(own, c); err != nil {
					return nil, err
				}
			}
		}
	}
	return parents, nil
}

const invalidColumnDefinition sqlstate.Code = "42611"

func declaresDefault(s *pgquery.CreateStmt, column string) bool {
	isDefault := func(n *pgquery.Node) bool { return n.GetConstraint().Contype == pgquery.ConstrType_CONSTR_DEFAULT }
	return slices.ContainsFunc(s.TableElts, func(n *pgquery.Node) bool {
		return n.GetColumnDef().GetColname() == column && slices.ContainsFunc(n.GetColumnDef().Constraints, isDefault)
	})
}

// AddParent adds a parent to a table, which must be a copy, if the kinds of the two allow it.
func AddParent(t, parent *catalog.Table, asPartition bool) error {
	h, isTemporary := t.EditInheritance(), catalog.IsTemporary(t.Namespace)
	switch {
	case asPartition && !parent.IsPartitioned():
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "table %q is not partitioned", parent.Name)
	case t.IsPartition():
		return sqlstate.New(sqlstate.WrongObjectType, "%q is already a partition", t.Name)
	case asPartition && len(h.Parents) > 0:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot attach inheritance child as partition")
	case !asPartition && (parent.IsPartitioned() || parent.IsPartition() || t.IsPartitioned()):
		return sqlstate.New(sqlstate.WrongObjectType, "partitions and partitioned tables cannot take part in inheritance")
	case slices.Contains(h.Parents, parent.QualifiedName()):
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q would be inherited from more than once", parent.Name)
	case isTemporary != catalog.IsTemporary(parent.Namespace) && (asPartition || !isTemporary):
		return sqlstate.New(sqlstate.WrongObjectType, "%q and its parent %q must both be temporary, or both permanent", t.Name, parent.Name)
	case isTemporary != catalog.IsTemporary(parent.Namespace): // other sessions could not keep it in step with its parent
		return sqlstate.New(sqlstate.FeatureNotSupported, "a temporary table that inherits from a permanent one is not supported")
	}
	h.Parents, h.Linked = append(h.Parents, parent.QualifiedName()), asPartition
	return nil
}

// inheritedColumn returns a column of a parent as its children get it. As in PostgreSQL 15, only the parent has the identity.
func inheritedColumn(c catalog.Column) catalog.Column {
	if c.Identity != "" {
		c.Identity, c.Default = "", ""
	}
	c.Inherited, c.Comment, c.Former = true, "", nil
	return c
}

func sameColumnType(a, b *catalog.Column) bool {
	return a.Type == b.Type && a.Domain == b.Domain && a.ASCIICase == b.ASCIICase
}

// mergeColumn adds to a column of a new table what it inherits from one of the same name.
func mergeColumn(own *catalog.Column, inherited catalog.Column) error {
	switch {
	case !sameColumnType(own, &inherited):
		return sqlstate.New(sqlstate.DatatypeMismatch, "column %q has a type conflict", own.Name).With(typeText(inherited.Type)+" versus "+typeText(own.Type), "")
	case inherited.Generated != "" && own.Default != "":
		return sqlstate.New(invalidColumnDefinition, "column %q inherits from generated column but specifies default", own.Name)
	}
	own.NotNull = own.NotNull || inherited.NotNull
	own.Default, own.Generated = cmp.Or(own.Default, inherited.Default), cmp.Or(own.Generated, inherited.Generated)
	return nil
}

// declareColumn calls add, which appends a column to a new table. If the table has inherited a column of that name, add gets it, and the
// two become one in its place.
func declareColumn(t *catalog.Table, name string, add func(inherited *catalog.Column) error) error {
	i := t.Column(name)
	if i < 0 || !t.Columns[i].Inherited {
		return add(nil)
	}
	rest := t.Columns[i:]
	t.Columns = t.Columns[:i:i]
	if err := add(&rest[0]); err != nil {
		return err
	}
	t.Columns = append(t.Columns, rest[1:]...)
	return mergeColumn(&t.Columns[i], rest[0])
}

// sameCheck reports whether a check of a child means the same as one of its parent.
func (b *ddlBinder) sameCheck(t *catalog.Table, own, inherited *catalog.Check) bool {
	printed := func(c *catalog.Check) string {
		return printStored(b.schema, boundsql.Expression{Kind: catalog.CheckPart, SQL: c.Condition, Table: t}, asOutput)
	}
	return own.Condition == inherited.Condition || printed(own) == printed(inherited)
}

// CheckChild returns an error with a code if a table lacks a column or a check of a parent. It allows nulls in an inheriting table unless
// that is about to get the parent.
func CheckChild(schema *catalog.Schema, parent, t *catalog.Table, code sqlstate.Code) error {
	differs := func(what, name, how string) error {
		return sqlstate.New(code, "%s %q of table %q must %s its parent %q", what, name, t.Name, how, parent.Name)
	}
	isNew := code == sqlstate.DatatypeMismatch
	for _, c := range parent.Columns {
		switch own := inheritance.Column(t, c.Name); {
		case c.Hidden:
		case own == nil:
			return differs("inherited column", c.Name, "exist, as in")
		case !sameColumnType(own, &c):
			return differs("inherited column", c.Name, "have the same type and collation as in")
		case c.NotNull && !own.NotNull && (isNew || parent.IsPartitioned()):
			return differs("inherited column", c.Name, "be NOT NULL, as in")
		case c.Generated != "" && own.Generated != c.Generated:
			return differs("inherited column", c.Name, "be generated as in")
		}
	}
	for _, c := range t.Columns {
		if parent.IsPartitioned() && !c.Hidden && inheritance.Column(parent, c.Name) == nil {
			return differs("column", c.Name, "also be in")
		}
	}
	for _, c := range parent.Checks {
		switch own := inheritance.Check(t, c.Name); {
		case c.NoInherit:
		case own == nil || !newDDLBinder(schema, "").sameCheck(t, own, &c):
			return differs("inherited constraint", c.Name, "exist, and be the same as in")
		case own.Unvalidated && !c.Unvalidated:
			return differs("inherited constraint", c.Name, "be valid, as in")
		}
	}
	return nil
}
