package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The relations of pg_catalog and information_schema are not stored. Package system computes their rows from the schema,
// when a SystemScan reads them. Columns and filters that depend on the session are added on
// top, so that the rows can be cached with the schema.

// systemTable returns the system relation of a name, nil if there is none.
func (b *resolver) systemTable(r *pgquery.RangeVar) *system.Relation {
	return system.Lookup(b.schema, r.Schemaname, r.Relname)
}

// fromSystem binds a system relation. The plan is only valid for the schema that it was bound in.
// A relation whose rows the session supplies is the exception: see fromSession.
func (b *binder) fromSystem(relation *system.Relation, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
	b.systemTables = append(b.systemTables, relation)
	if relation.FactsOf().ReadsSecrets() {
		b.needs = append(b.needs, plan.RequiredPrivilege{System: relation, May: catalog.MaySelect})
	}
	if relation.FactsOf() != 0 {
		return b.fromSession(relation, r)
	}
	b.readsSystemTables = true
	v := &plan.SystemScan{Name: relation.Name, Table: relation.In(b.schema)}
	out := make([]namedColumn, len(relation.Columns))
	for i, c := range relation.Columns {
		out[i] = namedColumn{name: c.Name, id: b.newID(), typ: c.Type, from: relation.Place(i)}
		v.Columns, v.Types = append(v.Columns, out[i].id), append(v.Types, c.Type)
	}
	if relation.IsFiltered() {
		v.Columns, v.Types = append(v.Columns, b.newID(), b.newID()), append(v.Types, value.Type{Kind: value.Text}, value.Type{Kind: value.Text})
	}
	rel, err := b.visibleRows(relation, v, out, b.positionOf(r.Location))
	if err != nil {
		return nil, nil, err
	}
	rel = b.overrideFromSession(relation, rel, out, b.positionOf(r.Location))
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, b.positionOf(r.Location))
	src.setNamespace(relation.Schema, r.Alias)
	return rel, []*source{src}, err
}

// visibleRows returns the rows of v that the current role may see, with nulls in the columns that only owners see. It updates
// their IDs in out. The audiences of a filtered relation are the last two columns of v.
func (b *binder) visibleRows(relation *system.Relation, v *plan.SystemScan, out []namedColumn, at int) (_ plan.Rel, err error) {
	if v.Table == nil { // the optimizer removes what it joins
		return &plan.Values{Columns: v.Columns, Types: v.Types}, nil
	}
	if !relation.IsFiltered() {
		return v, nil
	}
	var inAudience [2]*plan.Expr
	for i := range inAudience {
		if inAudience[i], err = b.callFunction(system.InAudience, []*plan.Expr{plan.ColumnRef(v.Columns[len(out)+i], v.Types[len(out)+i])}, at); err != nil {
			return nil, err
		}
	}
	p := &plan.Project{Input: &plan.Filter{Input: v, Cond: inAudience[0]}}
	for i, c := range out {
		e := plan.ColumnRef(c.id, c.typ)
		if relation.Columns[i].IsForOwner() {
			e, out[i].id = &plan.Expr{Op: plan.Case, Type: c.typ, Args: []*plan.Expr{inAudience[1], e, {Op: plan.Constant, Type: c.typ}}}, b.newID()
		}
		p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: e})
	}
	return p, nil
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
func (b *binder) objectName(e *plan.Expr) *plan.Expr {
	if isArray(e) && isRegType(e.Type.ElementType()) {
		return plan.MapElements(e, value.Type{Kind: value.Text}, b.objectName)
	}
	if !isRegType(e.Type) {
		return e
	}
	name, err := b.callFunction(system.Casts[e.Type.OID][1], []*plan.Expr{e}, e.At)
	if err != nil {
		return e
	}
	return name
}

// castRegType casts between a type such as regclass and a name or a number.
func (b *binder) castRegType(e *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	switch {
	case !isRegType(t):
		return plan.Convert(b.objectName(e), t), nil
	case isUntyped(e) && e.Op == plan.Param:
		param, err := b.setType(e, value.Type{Kind: value.Text, OID: t.OID}) // see isRegParameter
		if err != nil {
			return nil, err
		}
		return b.castRegType(param, t, at)
	case isUntyped(e), plan.IsString(e.Type):
		if isUntyped(e) {
			b.resolveObjectLiteral(e, t)
		}
		n, err := b.callFunction(system.Casts[t.OID][0], []*plan.Expr{e}, at)
		if err != nil {
			return nil, err
		}
		c := *n
		c.Type = t
		return &c, nil
	case e.Kind().Integer():
		return plan.Convert(e, t), nil
	}
	return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %s", e.Kind(), system.NameOf(t)).At(at)
}
