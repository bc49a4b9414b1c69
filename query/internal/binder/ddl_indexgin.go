package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// ginClasses are the operator classes of gin, with the kinds that they accept. All except jsonb_path_ops are the defaults
// of their types.
var ginClasses = map[string]value.Kind{"array_ops": value.Array, "jsonb_ops": value.JSONB, "jsonb_path_ops": value.JSONB, "tsvector_ops": value.TSVector}

// bindGinForm sets x.HasTokens, and x.Form from CREATE INDEX ... USING gin: the operator classes and storage parameters. It refuses
// UNIQUE, INCLUDE and sort orders.
func bindGinForm(x *catalog.Index, s *pgquery.IndexStmt) (err error) {
	refuse := func(what string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method \"gin\" does not support %s", what)
	}
	switch {
	case s.Unique:
		return refuse("unique indexes")
	case len(s.IndexIncludingParams) > 0:
		return refuse("included columns")
	}
	x.Form = &catalog.IndexForm{Method: catalog.Gin, Suffixes: make([]string, len(s.IndexParams))}
	x.HasTokens = true
	for i, n := range s.IndexParams {
		e := n.GetIndexElem()
		if e.Ordering > pgquery.SortByDir_SORTBY_DEFAULT || e.NullsOrdering > pgquery.SortByNulls_SORTBY_NULLS_DEFAULT {
			return refuse("ASC/DESC and NULLS FIRST/LAST options")
		}
		if _, class := parse.QualifiedName(e.Opclass); class == "jsonb_path_ops" {
			x.Form.Suffixes[i] = " " + class
		}
	}
	x.Form.With, err = storageParameters(s.Options, "fastupdate", "gin_pending_list_limit")
	return err
}

// checkIndexedType returns an error if the index cannot have a key column or expression of type t. class is the
// operator class that the statement names, or empty.
func checkIndexedType(x *catalog.Index, t value.Type, class string, at int) error {
	switch k, known := ginClasses[class]; {
	case !x.Inverted():
		return checkKeyType(t, at)
	case class != "" && !known:
		return sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method \"gin\"", class)
	case class != "" && k != t.Kind:
		return sqlstate.New(sqlstate.DatatypeMismatch, "operator class %q does not accept data type %s", class, typeText(t))
	case t.Kind != value.Array && t.Kind != value.JSONB && t.Kind != value.TSVector:
		return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method \"gin\"", typeText(t)).
			With("", "You must specify an operator class for the index or define a default operator class for the data type.")
	}
	return nil
}
