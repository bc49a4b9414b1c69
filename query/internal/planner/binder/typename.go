package binder

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// typeNames has the types that columns can have, by the names of the grammar.
var typeNames = func() map[string]value.Kind {
	all := map[string]value.Kind{"varchar": value.Text}
	for k := range value.Kinds() {
		if info := k.Info(); info.Name != "" && info.Extension == "" {
			all[info.Name] = k
		}
	}
	return all
}()

// BindParameterTypes is BindTypesIn for built-in types.
func BindParameterTypes(sql string, names []*pgquery.Node) ([]value.Type, error) {
	return BindTypesIn(new(catalog.Schema), sql, names)
}

// BindTypesIn binds the types of parameters or variables. Their lengths are ignored, as in PostgreSQL.
func BindTypesIn(schema *catalog.Schema, sql string, names []*pgquery.Node) ([]value.Type, error) {
	b := &resolver{schema: schema, sql: sql}
	list := make([]value.Type, len(names))
	for i, n := range names {
		t, err := b.wholeTypeName(n.GetTypeName())
		if err != nil {
			return nil, err
		}
		list[i] = declaredType(t)
	}
	return list, nil
}

// TypeWithOID returns the user-defined type, the row type or the array of one that has an OID.
func TypeWithOID(schema *catalog.Schema, oid uint32) (value.Type, error) {
	var candidates []value.Type
	for _, t := range schema.Types {
		if t.Domain != nil && (t.OID() == oid || t.OID()+1 == oid) {
			return domainType(t, t.OID() != oid), nil
		} else if t.OID() == oid || t.OID()+1 == oid {
			candidates = append(candidates, t.ValueType())
		}
	}
	if candidates == nil {
		for t := range schema.TablesWith(schemaindex.OfOID(oid)) {
			candidates = append(candidates, system.RowType(t))
		}
	}
	for _, t := range candidates {
		if t.OID == oid {
			return t, nil
		} else if array := value.ArrayOf(t); system.TypeOID(array) == oid {
			return array, nil
		}
	}
	return value.Type{}, sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid)
}

// withoutModifiers returns a type without its length or precision.
func withoutModifiers(t value.Type) value.Type {
	bare := value.Type{Kind: t.Kind, Element: t.Element, OID: t.OID, Definition: t.Definition}
	if t.Fixed {
		return plan.WithScalarKind(bare, value.Char)
	}
	if plan.ScalarType(t).Varying() {
		bare.Scale = value.Varchar.Scale
	}
	return bare
}

// userDefinedType returns the enum, domain or composite type that a name refers to, nil if there is none. Built-in types come first.
// It sets b.namesType if there is one.
func (b *resolver) userDefinedType(n *pgquery.TypeName) (found *catalog.Type) {
	if len(b.schema.Types) == 0 {
		return nil
	}
	defer func() { b.namesType = b.namesType || found != nil }()
	namespace, name := parse.QualifiedName(n.Names)
	_, builtIn := system.Type(name)
	// A user's type keeps a name that was free up to 0.4.0. Stored SQL has such a type with its schema.
	builtIn = builtIn || (typeNames[name] != value.Null && (typeNames[name].Info().Format == 0 || b.isStored(n.Location)))
	if namespace == "" && builtIn {
		return nil
	}
	return b.schema.FindType(namespace, name)
}

// wholeTypeName is typeName for a place in which the name of a domain is allowed.
func (b *resolver) wholeTypeName(n *pgquery.TypeName) (value.Type, error) {
	if d := b.domainOf(n); d != nil {
		return domainType(d, n.ArrayBounds != nil), nil
	}
	return b.typeName(n)
}

// typeName resolves a type name with its modifiers.
func (b *resolver) typeName(n *pgquery.TypeName) (t value.Type, err error) {
	name := n.Names[len(n.Names)-1].GetString_().GetSval()
	at := b.positionOf(n.Location)
	if len(n.ArrayBounds) > 0 { // the number and sizes of dimensions are ignored
		t, err = b.typeName(&pgquery.TypeName{Names: n.Names, TypeOid: n.TypeOid, Setof: n.Setof, Typmods: n.Typmods, Typemod: n.Typemod, Location: n.Location})
		if err == nil {
			t, err = b.arrayType(t, at)
		}
		return t, err
	}
	switch created := b.userDefinedType(n); {
	case created == nil:
	case len(n.Typmods) > 0:
		return t, sqlstate.New(sqlstate.SyntaxError, "type modifier is not allowed for type %q", name).At(at)
	case created.Domain != nil:
		return t, sqlstate.New(sqlstate.FeatureNotSupported, "an array of domain %s, which is itself an array, is not supported", name).At(at)
	default:
		return created.ValueType(), nil
	}
	kind, ok := typeNames[name]
	if ok && kind.Info().Format > 0 && len(n.Names) > 1 { // up to 0.4.0 the name could only mean a table
		if t, found := b.recordTypeNamed(n); found {
			return t, nil
		}
	}
	if system.IsTypeName(name) {
		if err := b.checkBuiltInSchema("type", n.Names, n.Location, sqlstate.UndefinedObject); err != nil {
			if t, found := b.recordTypeNamed(n); found {
				return t, nil
			}
			return t, err
		}
	}
	if t, known := system.Type(name); known && !ok && !n.Setof && len(n.Typmods) == 0 {
		return t, nil
	}
	if !ok {
		if t, found := b.otherTypeNamed(n); found {
			return t, nil
		}
	}
	if !ok || n.Setof {
		return t, b.errUnknownType(n, name, at)
	}
	return withTypeModifiers(kind, name, n.Typmods, at)
}

// otherTypeNamed resolves the name of a record type, or the name of an array type in the catalog, such as _int4.
func (b *resolver) otherTypeNamed(n *pgquery.TypeName) (value.Type, bool) {
	if t, found := b.recordTypeNamed(n); found || n.Setof {
		return t, found
	}
	last := len(n.Names) - 1
	element, isArray := strings.CutPrefix(n.Names[last].GetString_().GetSval(), "_")
	if !isArray || typeNames[element] == value.Null {
		return value.Type{}, false
	}
	t, err := withTypeModifiers(typeNames[element], element, n.Typmods, 0)
	return value.ArrayOf(t), err == nil
}

// errUnknownType returns the error for a type that does not exist or is not supported.
func (b *resolver) errUnknownType(n *pgquery.TypeName, name string, at int) error {
	hint := "The supported types are " + strings.Join(slices.Sorted(maps.Keys(typeNames)), ", ") + ", enums and composite types, arrays of them, and domains."
	code, text := sqlstate.UndefinedObject, "type %q does not exist"
	if namespace, _ := parse.QualifiedName(n.Names); namespace == system.Catalog {
		code, text = sqlstate.FeatureNotSupported, "type %q is not supported"
	}
	for k := range value.Kinds() {
		if info := k.Info(); info.Name == name && info.Extension != "" {
			return sqlstate.New(code, text, name).With("", "It needs CREATE EXTENSION "+info.Extension+", and that extension's schema in the search path.").At(at)
		}
	}
	if k, serial := serialTypes[name]; serial {
		return sqlstate.New(code, text, name).With("", fmt.Sprintf("Only a new column can be %s. Its type is %v.", name, k)).At(at)
	}
	return b.suggestType(sqlstate.New(code, text, name).With("", hint), name).At(at)
}

// withTypeModifiers returns a built-in type with its modifiers: length, precision and scale, or the fields of an interval.
func withTypeModifiers(kind value.Kind, name string, modifiers []*pgquery.Node, at int) (t value.Type, err error) {
	t.Kind = kind
	var mods []int32
	for _, m := range modifiers {
		c, ok := m.GetAConst().GetVal().(*pgquery.A_Const_Ival)
		if !ok {
			return t, sqlstate.New(sqlstate.InvalidParameterValue, "type modifiers must be simple constants").At(at)
		}
		mods = append(mods, c.Ival.GetIval())
	}
	switch {
	case len(mods) == 0 && name == "varchar":
		t = value.Varchar
	case len(mods) == 0:
	case kind == value.Interval:
		if _, ok := typeinfo.IntervalFields[mods[0]]; !ok {
			return t, sqlstate.New(sqlstate.FeatureNotSupported, "this precision of an interval is not supported").At(at)
		}
		t.Scale, t.Size = mods[0], typeinfo.AnyPrecision+1
		if len(mods) > 1 {
			t.Size = min(mods[1], value.MaxPrecision) + 1
		}
	case kind == value.Numeric && len(mods) <= 2:
		t.Size = mods[0]
		if len(mods) == 2 {
			t.Scale = mods[1]
		}
	case kind.Info().HasPrecision && len(mods) == 1 && mods[0] >= 0:
		return value.Precise(kind, min(mods[0], value.MaxPrecision)), nil
	case kind == value.Char && len(mods) == 1:
		t = value.Type{Kind: value.Text, Size: mods[0], Fixed: true}
	case (name == "varchar" || kind.BitString()) && len(mods) == 1:
		t.Size = mods[0]
	default:
		return t, sqlstate.New(sqlstate.SyntaxError, "type modifier is not allowed for type %q", name).At(at)
	}
	if len(mods) > 0 && t.Size < 1 {
		t.Size = -1 // an invalid length, which Check reports
	}
	return t, atPosition(t.Check(), at)
}
