package plexec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Plan is a statement that a host has prepared for the types of its parameters.
type Plan struct {
	*Statement
	Types []value.Type
	// Key finds it in the plan cache. It is nil if the plan is not kept.
	Key []byte
	// OnDemand is true if the procedure may not need all rows, and reads them with Result.Fetch.
	OnDemand bool
	// FormerTypes is true if the host must bind a query with binder.BindFormer.
	FormerTypes bool
	// Expr is the bound and folded expression of a statement that needs no more than that, and otherwise nil. Columns has its name and
	// type, and Schema the functions that it calls.
	Expr    *plan.Expr
	Columns []plan.Output
	Schema  *catalog.Schema
}

// SetExpression lets the interpreter evaluate the statement, if its optimized query is one expression of the parameters as they are.
func (p *Plan) SetExpression(q *plan.Query, schema *catalog.Schema) {
	sameKind := func(a, b value.Type) bool { return a.Kind == b.Kind }
	if e := plan.SoleExpression(q); e != nil && !plan.ContainsSubquery(e) && slices.EqualFunc(q.Params, p.Types, sameKind) {
		p.Expr, p.Columns, p.Schema = e, q.Columns, schema
	}
}

// An Environment is the state of a session that a Plan depends on.
type Environment struct {
	Settings settings.Values
	Role     uint32
	// Definitions changes when the session runs or undoes DDL.
	Definitions int
}

func (e *Environment) is(other Environment) bool {
	return e.Role == other.Role && e.Definitions == other.Definitions && e.Settings.Is(other.Settings)
}

// A site is a place in a body with the plan of its latest run.
type site struct {
	Plan
	environment Environment
	arguments   []argument
	direct      *exec.Expression // of Plan.Expr; nil if the host must run the statement
	update      *inPlaceUpdate   // the same as a change of its first operand; may be nil
	// fitted is a frame whose variables keep the types of the plan until it declares one again, and declarations its count of these.
	fitted       *frame
	declarations int
}

// An argument is the variable or the field that a parameter stands for.
type argument struct {
	plpgsql.Target
	field int // the position of the field in its record
}

// A Cache has the sites of the functions that a session runs, so that a repeated run costs no search of the plan cache. It may outlive
// a statement only while the schema and the roles stay the same. It is for one goroutine.
type Cache struct {
	runner     *runner.Runner
	bodies     map[*catalog.Function]*functionBody
	sites      map[*plpgsql.Expr]*site
	casts      map[[2]value.Type]*site
	types      map[*plpgsql.Variable]declaredType
	nullRows   map[value.Type]*record // by composite type; see Cache.nullOf
	evaluators []*evaluator           // idle ones
}

// NewCache returns an empty cache. Long statements and values count against the memory of r.
func NewCache(r *runner.Runner) Cache {
	return Cache{runner: r, bodies: map[*catalog.Function]*functionBody{}, sites: map[*plpgsql.Expr]*site{}}
}

// maxKeptSites bounds the cache of an idle session.
const maxKeptSites = 128

// EndStatement drops what refers to a statement's frames, and reports whether the rest is small enough to keep.
func (c *Cache) EndStatement() bool {
	if len(c.sites)+len(c.casts)+len(c.types)+len(c.nullRows)+len(c.bodies) > maxKeptSites {
		return false
	}
	for _, s := range c.sites {
		s.fitted = nil
	}
	c.evaluators = nil
	return true
}

// site returns the site of a statement, with a plan for the present types of its variables.
func (f *frame) site(ctx context.Context, e *plpgsql.Expr, form sqlForm) (*site, error) {
	environment := f.host.Environment()
	if s := f.cache.sites[e]; s != nil && s.environment.is(environment) && s.FormerTypes == f.formerTypes &&
		(s.fitted == f && s.declarations == f.declarations || f.fits(s)) {
		return s, f.shareCursorsOf(s)
	}
	q, err := f.statement(e, form)
	if err != nil {
		return nil, err
	}
	s := &site{Plan: Plan{Statement: q, OnDemand: form == asCursor, FormerTypes: f.formerTypes}, environment: environment}
	if q.hasVariables() && !q.isRowVariable {
		if s.arguments, s.Types, err = f.argumentsOf(q); err != nil {
			return nil, err
		}
	}
	if !q.IsUtility && !q.isRowVariable {
		if err := f.host.Prepare(ctx, &s.Plan); err != nil {
			return nil, err
		}
	}
	if s.Expr != nil {
		s.direct, s.update = exec.CompileExpression(s.Expr), compileUpdate(s.Expr)
	}
	f.cache.sites[e] = s
	return s, f.shareCursorsOf(s)
}

// argumentsOf returns what the parameters of a statement stand for, and their present types.
func (f *frame) argumentsOf(q *Statement) ([]argument, []value.Type, error) {
	first := f.numberedIn(q)
	list, types := make([]argument, first+len(q.references)), make([]value.Type, first+len(q.references))
	for i := range list {
		a := &list[i]
		if i < first {
			a.Variable = f.function.Variables[i]
		} else {
			a.Target = q.references[i-first]
		}
		switch v := &f.variables[a.Variable.Index]; {
		case a.Field != "":
			cell, err := f.field(a.Variable, a.Field)
			if err != nil {
				return nil, nil, err
			}
			a.field, types[i] = slices.Index(v.row.names, a.Field), cell.Type
		case v.isRow:
			types[i] = v.row.packedType()
		default:
			types[i] = v.Type
		}
	}
	return list, types, nil
}

// fits reports whether the plan of a site is valid for the variables. If only a declaration can change that, it notes so in the site.
func (f *frame) fits(s *site) bool {
	if !f.suits(s.Statement) || !f.hasTypesOf(s) {
		return false
	}
	varies := func(d *plpgsql.Variable) bool { return f.variables[d.Index].declared.Kind == value.Null }
	if !slices.ContainsFunc(s.arguments, func(a argument) bool { return varies(a.Variable) }) &&
		!slices.ContainsFunc(s.assumptions, func(a assumption) bool { return varies(a.variable) }) {
		s.fitted, s.declarations = f, f.declarations
	}
	return true
}

// hasTypesOf reports whether the variables have the types for which a site was planned, and its fields the same positions.
func (f *frame) hasTypesOf(s *site) bool {
	for i := range s.arguments {
		a, same := &s.arguments[i], false
		switch v := &f.variables[a.Variable.Index]; {
		case a.Field != "":
			same = v.row != nil && a.field < len(v.row.names) && v.row.names[a.field] == a.Field && v.row.cells[a.field].Type == s.Types[i]
		case v.isRow:
			same = v.row.packedType() == s.Types[i]
		default:
			same = v.Type == s.Types[i]
		}
		if !same {
			return false
		}
	}
	return true
}

// castPlan returns the plan that converts its parameter from one type to another, without the length or the precision of that
// unless it is a domain.
func (f *frame) castPlan(ctx context.Context, from, to value.Type) (*Plan, error) {
	environment, key := f.host.Environment(), [2]value.Type{from, to}
	if s := f.cache.casts[key]; s != nil && s.environment.is(environment) && s.FormerTypes == f.formerTypes {
		return &s.Plan, nil
	}
	operand, name := "$1", unboundedTypeName(to)
	if !binder.IsAssignable(from, to) && !plan.IsString(from) { // PL/pgSQL then converts through the text form
		operand = "pg_catalog.concat($1)"
	}
	if to.Domain != 0 {
		schema, err := f.host.VisibleSchema(ctx)
		if err != nil {
			return nil, err
		}
		if d := schema.DomainOf(to); d != nil {
			name = binder.DomainSQL(d, to)
		}
	}
	q := &Statement{Text: "select cast(" + operand + " as " + name + ")"}
	s := &site{Plan: Plan{Statement: q, Types: []value.Type{from}, FormerTypes: f.formerTypes}, environment: environment}
	if err := f.host.Prepare(ctx, &s.Plan); err != nil {
		return nil, err
	}
	if f.cache.casts == nil {
		f.cache.casts = map[[2]value.Type]*site{}
	}
	f.cache.casts[key] = s
	return &s.Plan, nil
}

// A declaredType is the type that a declaration means in an environment.
type declaredType struct {
	typ         value.Type
	environment Environment
}

// nullOf is the function nullOf, and decodes the fields of a composite type only once.
func (c *Cache) nullOf(t value.Type) variable {
	if t.Kind != value.Record || t.Anonymous() {
		return nullOf(t)
	}
	if c.nullRows[t] == nil {
		if c.nullRows == nil {
			c.nullRows = map[value.Type]*record{}
		}
		c.nullRows[t] = unpack(TypedValue{Type: t})
	}
	row := *c.nullRows[t]
	row.cells = slices.Clone(row.cells)
	return variable{TypedValue: TypedValue{Type: t}, isRow: true, fixed: true, row: &row}
}

// declaredType resolves the type of a declaration.
func (f *frame) declaredType(ctx context.Context, d *plpgsql.Variable) (value.Type, error) {
	environment := f.host.Environment()
	if known, ok := f.cache.types[d]; ok && known.environment.is(environment) {
		return known.typ, nil
	}
	schema, err := f.host.VisibleSchema(ctx)
	if err != nil {
		return value.Type{}, err
	}
	type result struct {
		typ value.Type
		err error
	}
	r, _ := schema.DeriveByPath("variable type\x00"+d.Type, func() any {
		t, err := binder.BindVariableType(schema, d.Type)
		return result{t, err}
	}).(result)
	if r.err != nil {
		return r.typ, WithContext(r.err, "declare "+d.Name+" "+d.Type)
	}
	if f.cache.types == nil {
		f.cache.types = map[*plpgsql.Variable]declaredType{}
	}
	f.cache.types[d] = declaredType{r.typ, environment}
	return r.typ, nil
}
