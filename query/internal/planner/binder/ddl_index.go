package binder

import (
	"reflect"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxIndexes is how many indexes, CHECK constraints and foreign keys a table can have in its lifetime, in total. They share
// their numbers, which are never reused.
const maxIndexes = 1<<16 - 2

// BindIndex binds a CREATE INDEX. It returns the table and the new index, which has no ID yet. If the statement
// repeats one whose backfill did not finish, BindIndex returns the existing index.
func BindIndex(schema *catalog.Schema, sql string, s *pgquery.IndexStmt) (*catalog.Table, catalog.Index, error) {
	b := newDDLBinder(schema, sql)
	x := catalog.Index{Name: s.Idxname, Unique: s.Unique, NullsNotDistinct: s.Unique && s.NullsNotDistinct}
	t, err := b.relation(s.Relation)
	if err == nil && t.IsView() {
		err = sqlstate.New(sqlstate.WrongObjectType, "cannot create index on relation %q", t.Name).With("This operation is not supported for views.", "")
	}
	if err == nil {
		err = refuseWhileMoving(t)
	}
	if err != nil {
		return nil, x, err
	}
	at := b.positionOf(s.Relation.Location)
	if err := b.defineIndex(t, &x, s); err != nil {
		return nil, x, err
	}
	if unfinished := unfinishedIndex(t, x); unfinished != nil {
		return t, *unfinished, nil
	}
	if err := b.refuseZoneArithmetic(t, s); err != nil {
		return nil, x, err
	}
	x.Name, err = b.indexName(t, x, at)
	return t, x, err
}

// defineIndex sets the key, the form and the condition of a new index.
func (b *ddlBinder) defineIndex(t *catalog.Table, x *catalog.Index, s *pgquery.IndexStmt) (err error) {
	if !isDefaultTablespace(s.TableSpace) {
		return b.unsupported(s.Relation, "TABLESPACE")
	}
	for _, n := range s.IndexParams {
		e := n.GetIndexElem()
		switch i := t.Column(e.Name); {
		case e.Expr != nil:
			err = b.addIndexPart(t, x, e.Expr)
		case i < 0 || t.Columns[i].Hidden:
			err = sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", e.Name).At(b.positionOf(s.Relation.Location))
		default:
			x.Columns = append(x.Columns, i)
		}
		if err != nil {
			return err
		}
	}
	if err := b.bindIndexForm(t, x, s); err != nil || s.WhereClause == nil {
		return err
	}
	return b.addIndexCondition(t, x, s.WhereClause)
}

// unfinishedIndex returns the table's index with the same definition whose backfill has not finished, nil if
// there is none. If x has no name, any name matches.
func unfinishedIndex(t *catalog.Table, x catalog.Index) *catalog.Index {
	i := slices.IndexFunc(t.Indexes, func(o catalog.Index) bool {
		return o.Filling && o.Unique == x.Unique && o.NullsNotDistinct == x.NullsNotDistinct &&
			reflect.DeepEqual(o.Form, x.Form) && o.HasTokens == x.HasTokens && o.Constraint == x.Constraint && slices.Equal(o.Columns, x.Columns) && sameComputed(&o, &x) && (x.Name == "" || o.Name == x.Name)
	})
	if i < 0 {
		return nil
	}
	return &t.Indexes[i]
}

// keyColumns resolves the columns of a key or an index. missing is the error text for an unknown column.
func (b *ddlBinder) keyColumns(t *catalog.Table, names []string, missing string, at int) ([]int, error) {
	columns := make([]int, len(names))
	for i, name := range names {
		if columns[i] = t.Column(name); columns[i] < 0 || t.Columns[columns[i]].Hidden {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, missing, name).At(at)
		}
		if err := checkKeyType(t.Columns[columns[i]].Type, at); err != nil {
			return nil, err
		}
	}
	return columns, nil
}

// indexName returns the name of a new index: its own, or one generated from the table and the columns. It returns
// an error if the given name is taken, or the table has had maxIndexes indexes.
func (b *ddlBinder) indexName(t *catalog.Table, x catalog.Index, at int) (string, error) {
	taken := b.nameTakenFor(t)
	switch {
	case t.LastIndex >= maxIndexes:
		return "", sqlstate.New(sqlstate.ProgramLimit, "table %q has reached the limit of %d indexes, including dropped ones", t.Name, maxIndexes).At(at)
	case x.Name != "" && taken(x.Name):
		err := sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", x.Name)
		if _, o := b.schema.Index(catalog.QualifiedName(t.Namespace, x.Name)); o.Filling {
			err = err.With("The index is still being built, or its build was interrupted. Queries do not use it.", "Repeat the statement that created the index to finish it.")
		}
		return "", err.At(at)
	case x.Name != "":
		return x.Name, nil
	}
	return freeName(t.Name, strings.Join(t.PartNames(&x), "_"), indexLabel(&x), taken), nil
}
