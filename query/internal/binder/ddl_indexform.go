package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// operatorClasses are those of btree and hash indexes that sort strings byte by byte or are the default of their type. All
// strings are sorted byte by byte here, so an index finds the same rows with each.
var operatorClasses = []string{
	"text_pattern_ops", "varchar_pattern_ops", "bpchar_pattern_ops", "text_ops", "varchar_ops", "bpchar_ops", "name_ops", "int2_ops", "int4_ops",
	"int8_ops", "float8_ops", "numeric_ops", "bool_ops", "bytea_ops", "date_ops", "timestamp_ops", "timestamptz_ops", "uuid_ops", "enum_ops",
	"citext_ops", "citext_pattern_ops",
}

// bindIndexForm checks the clauses of CREATE INDEX that do not affect lookups: access method, sort order, operator
// classes, INCLUDE and WITH. It stores them in x.Form, so that the definition can be shown. It leaves USING gin, which
// does affect lookups, to bindGinForm.
func (b *ddlBinder) bindIndexForm(t *catalog.Table, x *catalog.Index, s *pgquery.IndexStmt) error {
	f := new(catalog.IndexForm)
	switch method := cmp.Or(s.AccessMethod, "btree"); {
	case method == "hash" && (s.Unique || len(s.IndexParams) > 1 || len(s.IndexIncludingParams) > 0):
		what := map[bool]string{true: "unique indexes", false: "multicolumn indexes"}[s.Unique]
		if !s.Unique && len(s.IndexIncludingParams) > 0 {
			what = "included columns"
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method \"hash\" does not support %s", what)
	case method == "hash":
		f.Method = method
	case method == catalog.Gin:
		return bindGinForm(x, s)
	case method != "btree":
		return b.unsupported(s.Relation, "an index by "+method)
	}
	for _, n := range s.IndexParams {
		suffix, err := b.indexSuffix(n.GetIndexElem())
		if err != nil {
			return err
		}
		f.Suffixes = append(f.Suffixes, suffix)
	}
	if !slices.ContainsFunc(f.Suffixes, func(s string) bool { return s != "" }) {
		f.Suffixes = nil
	}
	for _, n := range s.IndexIncludingParams {
		e := n.GetIndexElem()
		if e.Expr != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "expressions are not supported in included columns")
		}
		columns, err := b.keyColumns(t, []string{e.Name}, "column %q does not exist", b.positionOf(s.Relation.Location))
		if err != nil {
			return err
		}
		f.Include = append(f.Include, columns...)
	}
	var err error
	if f.With, err = storageParameters(s.Options, "fillfactor", "deduplicate_items"); err != nil {
		return err
	}
	if f.Method+f.With != "" || f.Suffixes != nil || f.Include != nil {
		x.Form = f
	}
	return nil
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
func (b *resolver) indexSuffix(e *pgquery.IndexElem) (suffix string, err error) {
	last := func(list []*pgquery.Node) string { return list[len(list)-1].GetString_().GetSval() }
	if len(e.Collation) > 0 {
		name := last(e.Collation)
		if !slices.Contains([]string{"C", "POSIX", "ucs_basic", "default"}, name) {
			return "", b.unsupported(e, "an index with the collation "+name)
		}
		if name != "default" {
			suffix += " COLLATE " + function.QuoteName(name)
		}
	}
	if len(e.Opclass) > 0 {
		name := last(e.Opclass)
		if !slices.Contains(operatorClasses, name) {
			return "", sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method \"btree\"", name)
		}
		if strings.HasSuffix(name, "_pattern_ops") {
			suffix += " " + name
		}
	}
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

// remapIndexForm returns a copy of an index form with move applied to the positions of its INCLUDE columns.
func remapIndexForm(f *catalog.IndexForm, move func([]int) []int) *catalog.IndexForm {
	if f == nil {
		return nil
	}
	next := *f
	next.Include = move(f.Include)
	return &next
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
