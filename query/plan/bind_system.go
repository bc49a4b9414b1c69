package plan

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// systemTable returns the system relation of a name, nil if there is none.
func (b *binder) systemTable(r *pgquery.RangeVar) *system.Relation {
	return system.Lookup(b.schema, r.Schemaname, r.Relname)
}

// fromSystem binds a system relation. The plan contains its rows, so it is only valid for the schema that it was bound in.
// A relation whose rows the session supplies is the exception: see fromSession.
func (b *binder) fromSystem(of *system.Relation, r *pgquery.RangeVar) (Rel, []*source, error) {
	b.systemTables = append(b.systemTables, of)
	if of.FactsOf() != 0 {
		return b.fromSession(of, r)
	}
	b.readsSystemTables = true
	v := &Values{}
	out := make([]namedColumn, len(of.Columns))
	for i, c := range of.Columns {
		out[i] = namedColumn{name: c.Name, id: b.newID(), typ: c.Type, from: of.Place(i)}
		v.Columns, v.Types = append(v.Columns, out[i].id), append(v.Types, c.Type)
	}
	derive := b.schema.Derive
	if of.DependsOnPath() {
		derive = b.schema.DeriveByPath
	}
	v.Rows = derive(of.Schema+"."+of.Name, func() any { return constantRows(of.Rows(b.schema), v.Types) }).([][]*Expr) // cached in the schema and shared by plans
	rel := b.overrideFromSession(of, v, out, b.positionOf(r.Location))
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, b.positionOf(r.Location))
	src.setNamespace(of.Schema, r.Alias)
	return rel, []*source{src}, err
}

// constantRows converts values to constant expressions.
func constantRows(rows [][]value.Value, types []value.Type) [][]*Expr {
	list := make([][]*Expr, len(rows))
	for i, values := range rows {
		cells := make([]Expr, len(values))
		for j, c := range values {
			cells[j] = Expr{Op: Constant, Type: types[j], Value: c}
			list[i] = append(list[i], &cells[j])
		}
	}
	return list
}

// scalarFunctions returns the overloads of a scalar function.
func (b *binder) scalarFunctions(name string) []*function.Scalar {
	if list := function.Scalars(name); list != nil || !system.IsFunction(name) {
		return list
	}
	if b.functions == nil {
		b.functions = system.NewFunctions(b.schema)
	}
	return b.functions.Of(name)
}

// sessionNames has the session information functions that are called without parentheses, such as current_user.
var sessionNames = map[pgquery.SQLValueFunctionOp]string{
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_USER: "current_user", pgquery.SQLValueFunctionOp_SVFOP_CURRENT_ROLE: "current_role",
	pgquery.SQLValueFunctionOp_SVFOP_USER: "user", pgquery.SQLValueFunctionOp_SVFOP_SESSION_USER: "session_user",
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG: "current_catalog", pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA: "current_schema",
}

// isRegType reports whether a type is an OID that is displayed as a name, such as regclass.
func isRegType(t value.Type) bool { return t.Kind == value.Int8 && system.Casts[t.OID][0] != "" }

// objectName converts a value of a type such as regclass, or an array of them, to the object's name. It returns other
// expressions unchanged.
func (b *binder) objectName(e *Expr) *Expr {
	if isArray(e) && isRegType(e.Type.ElementType()) {
		return mapElements(e, value.Type{Kind: value.Text}, b.objectName)
	}
	if !isRegType(e.Type) {
		return e
	}
	name, err := b.callFunction(system.Casts[e.Type.OID][1], []*Expr{e}, e.At)
	if err != nil {
		return e
	}
	return name
}

// castRegType casts between a type such as regclass and a name or a number.
func (b *binder) castRegType(e *Expr, t value.Type, at int) (*Expr, error) {
	switch {
	case !isRegType(t):
		return convert(b.objectName(e), t), nil
	case isUntyped(e), e.Kind() == value.Text:
		n, err := b.callFunction(system.Casts[t.OID][0], []*Expr{e}, at)
		if err != nil {
			return nil, err
		}
		c := *n
		c.Type = t
		return &c, nil
	case e.Kind().Integer():
		return convert(e, t), nil
	}
	return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %s", e.Kind(), system.NameOf(t)).At(at)
}
