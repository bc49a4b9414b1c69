package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// indexMethod returns the access method of a CREATE INDEX, or an error if it lacks one of the clauses.
func (b *ddlBinder) indexMethod(s *pgquery.IndexStmt) (*opclass.Method, error) {
	m := opclass.FindMethod(cmp.Or(s.AccessMethod, opclass.BTree))
	hasOrder := func(n *pgquery.Node) bool {
		return n.GetIndexElem().Ordering > pgquery.SortByDir_SORTBY_DEFAULT || n.GetIndexElem().NullsOrdering > pgquery.SortByNulls_SORTBY_NULLS_DEFAULT
	}
	var lacks string
	switch {
	case s.AccessMethod == "bloom":
		return nil, b.unsupported(s.Relation, "a bloom index")
	case m == nil:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", s.AccessMethod)
	case s.Unique && m.Name != opclass.BTree:
		lacks = "unique indexes"
	case s.IndexIncludingParams != nil && !m.CanInclude:
		lacks = "included columns"
	case len(s.IndexParams) > 1 && !m.IsMulticolumn:
		lacks = "multicolumn indexes"
	case m.Name != opclass.BTree && slices.ContainsFunc(s.IndexParams, hasOrder):
		lacks = "ASC/DESC and NULLS FIRST/LAST options"
	default:
		return m, nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support %s", m.Name, lacks)
}

// bindIndexForm sets x.Form from the access method, sort orders, operator classes, INCLUDE and WITH of a CREATE INDEX. x has its key.
func (b *ddlBinder) bindIndexForm(t *catalog.Table, x *catalog.Index, s *pgquery.IndexStmt) error {
	m, err := b.indexMethod(s)
	if err != nil {
		return err
	}
	f := new(catalog.IndexForm)
	if m.Name != opclass.BTree {
		f.Method = m.Name
	}
	for i, n := range s.IndexParams {
		suffix, err := b.indexSuffix(m.Name, n.GetIndexElem(), partType(t, x, i))
		if err != nil {
			return err
		}
		f.Suffixes = append(f.Suffixes, suffix)
	}
	if m.Name != opclass.GIN && slices.Max(f.Suffixes) == "" { // nodes up to 0.4.0 expect those of a GIN index
		f.Suffixes = nil
	}
	for _, n := range s.IndexIncludingParams {
		e := n.GetIndexElem()
		if e.Expr != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "expressions are not supported in included columns")
		}
		column := t.Column(e.Name)
		if column < 0 || t.Columns[column].Hidden {
			return sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", e.Name)
		}
		f.Include = append(f.Include, column)
	}
	if f.With, err = storageParameters(s.Options, m.Parameters...); err != nil {
		return err
	}
	if f.Method+f.With != "" || f.Suffixes != nil || f.Include != nil {
		x.Form = f
	}
	if err := chooseStructure(t, x, b.positionOf(s.Relation.Location)); err != nil {
		return err
	}
	return b.requireDefaultClasses(t, x)
}

// storageParameters returns the options of WITH as PostgreSQL shows them, or an error for one that is not in known.
func storageParameters(options []*pgquery.Node, known ...string) (string, error) {
	var formatted []string
	for _, n := range options {
		d := n.GetDefElem()
		if !slices.Contains(known, d.Defname) {
			return "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", d.Defname)
		}
		text, err := deparseOption(d)
		if err != nil {
			return "", err
		}
		if function.QuoteName(text) != text {
			text = "'" + text + "'"
		}
		formatted = append(formatted, d.Defname+"="+text)
	}
	return strings.Join(formatted, ", "), nil
}

// deparseOption returns the value of an option in WITH as text.
func deparseOption(d *pgquery.DefElem) (string, error) {
	switch {
	case d.Arg.GetInteger() != nil:
		return fmt.Sprint(d.Arg.GetInteger().Ival), nil
	case d.Arg.GetFloat() != nil:
		return d.Arg.GetFloat().Fval, nil
	case d.Arg.GetString_() != nil:
		return d.Arg.GetString_().Sval, nil
	case d.Arg.GetTypeName() != nil: // a word such as off
		names := d.Arg.GetTypeName().Names
		return names[len(names)-1].GetString_().GetSval(), nil
	case d.Arg == nil:
		return "true", nil
	}
	return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for option %q", d.Defname)
}

// indexSuffix checks the collation and operator class of an index element. It returns them with the sort order as
// PostgreSQL shows them after the element, without defaults.
func (b *resolver) indexSuffix(method string, e *pgquery.IndexElem, t value.Type) (suffix string, err error) {
	if len(e.Collation) > 0 {
		_, name := parse.QualifiedName(e.Collation)
		if !slices.Contains([]string{"C", "POSIX", "ucs_basic", "default"}, name) {
			return "", b.unsupported(e, "an index with the collation "+name)
		}
		if name != "default" && method != opclass.GIN {
			suffix += " COLLATE " + function.QuoteName(name)
		}
	}
	class, err := b.classSuffix(method, e, t)
	if err != nil {
		return "", err
	}
	suffix += class
	descending := e.Ordering == pgquery.SortByDir_SORTBY_DESC
	if descending {
		suffix += " DESC"
	}
	switch {
	case descending && e.NullsOrdering == pgquery.SortByNulls_SORTBY_NULLS_LAST:
		suffix += " NULLS LAST"
	case !descending && e.NullsOrdering == pgquery.SortByNulls_SORTBY_NULLS_FIRST:
		suffix += " NULLS FIRST"
	}
	return suffix, nil
}

// usesColumn reports whether an index reads or includes a column, and so is dropped with it.
func usesColumn(x *catalog.Index, column int) bool {
	return slices.Contains(x.Inputs(), column) || x.Form != nil && slices.Contains(x.Form.Include, column)
}

// errComputedKey returns the error for USING INDEX with a partial index or one on expressions.
func errComputedKey(x *catalog.Index) error {
	err := sqlstate.New(sqlstate.WrongObjectType, "index %q contains expressions", x.Name)
	if len(x.Expressions) == 0 {
		err = sqlstate.New(sqlstate.WrongObjectType, "%q is a partial index", x.Name)
	}
	return err.With("Cannot create a primary key or unique constraint using such an index.", "")
}
