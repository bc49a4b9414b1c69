package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// classSuffix checks the operator class that an index element of a type names. It returns it as PostgreSQL shows it after the element.
func (b *resolver) classSuffix(method string, e *pgquery.IndexElem, t value.Type) (string, error) {
	if e.Opclass == nil {
		return "", nil
	}
	namespace, name := parse.QualifiedName(e.Opclass)
	c := opclass.Named(method, name)
	if c == nil || !system.FindsClass(b.schema, namespace, c) {
		err := sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method %q", name, method)
		if c != nil && c.Extension != "" {
			err.Hint = "It needs CREATE EXTENSION " + c.Extension + ", and that extension's schema in the search path."
		}
		return "", err
	}
	if e.Opclassopts != nil {
		parameters, err := storageParameters(e.Opclassopts, c.Parameters...)
		return " " + name + " (" + parameters + ")", err
	}
	if c == opclass.Find(method, "", t) {
		return "", nil
	}
	return " " + name, nil
}

// partType returns the type of a part of an index's key.
func partType(t *catalog.Table, x *catalog.Index, position int) value.Type {
	column := x.Columns[position]
	if column < 0 {
		return x.Expressions[-column-1].Type
	}
	return t.Columns[column].Type
}

// chooseStructure finds the operator classes of an index for the present types of its parts. It replaces x.Form by one with their schemes.
func chooseStructure(t *catalog.Table, x *catalog.Index, at int) error {
	var f catalog.IndexForm
	if x.Form != nil {
		f = *x.Form
	}
	f.Schemes, f.Extensions = nil, nil
	isInverted := false
	for position := range x.Columns {
		typ, name := partType(t, x, position), x.DeclaredClass(position)
		c := opclass.Find(x.Method(), name, typ)
		switch {
		case c == nil && name != "":
			return sqlstate.New(sqlstate.DatatypeMismatch, "operator class %q does not accept data type %s", name, typeText(typ))
		case c == nil:
			return errNoDefaultClass(typ, x.Method()).At(at)
		case x.Unique && typ.Kind == value.CIText && c.Kind != value.CIText:
			return sqlstate.New(sqlstate.FeatureNotSupported, "operator class %q is not supported in a unique index of a citext", name).With("", "Cast the column to text.")
		case c.Scheme == inverted.Scalars:
			if err := checkKeyType(typ, at); err != nil {
				return err
			}
		}
		if x.Form == nil { // a B-tree of default classes
			continue
		}
		isInverted = isInverted || c.IsInverted()
		f.Schemes = append(f.Schemes, c.Scheme)
		if c.Extension != "" && c.Extension != plan.ScalarType(typ).Kind.Info().Extension {
			f.Extensions = append(f.Extensions, c.Extension)
		}
	}
	if !isInverted || (f.Method == opclass.GIN && slices.Max(f.Schemes) == inverted.Containers) {
		f.Schemes = nil
	}
	if x.Form != nil {
		x.Form = new(f)
	}
	if f.Method != opclass.GIN || x.ID == 0 { // an old GIN index may lack its entries
		x.HasTokens = isInverted
	}
	return nil
}

// requireDefaultClasses returns an error if an index lacks the extension of an operator class.
func (b *resolver) requireDefaultClasses(t *catalog.Table, x *catalog.Index) error {
	for position := range x.Columns {
		typ := partType(t, x, position)
		if c := opclass.Find(x.Method(), x.DeclaredClass(position), typ); c.Extension != "" && b.schema.Extensions[c.Extension] == nil {
			return errNoDefaultClass(typ, c.Method).With("", "Extension "+c.Extension+" has one.")
		}
	}
	return nil
}

func errNoDefaultClass(t value.Type, method string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method %q", typeText(withoutModifiers(t)), method).
		With("", "You must specify an operator class for the index or define a default operator class for the data type.")
}
