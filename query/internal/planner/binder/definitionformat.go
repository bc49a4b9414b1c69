package binder

import (
	"cmp"
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/released"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// Each node binds stored SQL itself. So a definition must wait until the cluster's format has all that it binds to, in its own SQL and
// in the functions that it calls. Package released tells since when.

// A formatChecker finds a part of a definition that the nodes of a format lack.
type formatChecker struct {
	schema *catalog.Schema
	format uint64
	seen   map[uint32]bool // functions
	lacks  string          // names the first such part
}

// LaterPart names a type or a function that stored SQL needs, and that the nodes of a format lack. It is empty if
// there is none.
func LaterPart(schema *catalog.Schema, p catalog.StoredSQL, format uint64) string {
	c := formatChecker{schema: schema, format: format, seen: map[uint32]bool{}}
	if IsQuery(p) {
		if q, err := bindStored(schema, p, nil); err == nil {
			for _, s := range q.statements {
				c.statement(s, p.Text)
				if p.Kind == catalog.ViewPart && len(s.binder.locks) > 0 && !p.Table.IsMaterialized() {
					c.note(meta.FormatLockingViews, "a locking clause")
				}
			}
			return c.lacks
		}
	} else if n, err := parseExpr(p.Text); err == nil {
		b, s := expressionBinder(schema, p)
		if e, err := b.expr(s, n); err == nil {
			c.statement(&boundStatement{binder: b, tree: n, plans: []plan.Rel{&plan.Filter{Input: noRows, Cond: e}}}, p.Text)
			return c.lacks
		}
	}
	c.words(p.Text, schema) // such as the parts of an aggregate, whose parameters have no types here
	return c.lacks
}

// LaterPartOfFunction is LaterPart for the calls of a function.
func LaterPartOfFunction(schema *catalog.Schema, f *catalog.Function, format uint64) string {
	c := formatChecker{schema: schema, format: format, seen: map[uint32]bool{}}
	c.callee(f)
	return c.lacks
}

func (c *formatChecker) note(since uint64, what string) {
	if since > c.format && c.lacks == "" {
		c.lacks = what
	}
}

func (c *formatChecker) statement(s *boundStatement, sql string) {
	for _, r := range s.plans {
		c.rel(r, sql)
	}
	if s.binder.laterForm != "" {
		c.note(meta.FormatQueryForms, s.binder.laterForm)
	}
	parse.Walk(s.tree.ProtoReflect(), func(n any) bool {
		if f, ok := n.(*pgquery.FuncCall); ok && s.binder.calls[f].candidate == nil && storedsql.PinOf(f) == 0 {
			c.unlistedFunction(functionName(f))
		}
		if name, ok := n.(*pgquery.TypeName); ok { // the plan lacks the type of a folded constant
			t, _ := s.binder.wholeTypeName(name)
			c.valueType(t)
		}
		return true
	})
	for _, n := range s.binder.needs {
		if n.Function != nil {
			c.callee(n.Function)
		}
	}
}

func (c *formatChecker) rel(r plan.Rel, sql string) {
	switch r := r.(type) {
	case *plan.Aggregate:
		for i := range r.Aggs {
			if !plan.IsAnyValue(&r.Aggs[i]) { // older nodes group by the column instead
				c.aggregate(r.Aggs[i].Func, sql)
			}
		}
	case *plan.Window:
		for _, w := range r.Funcs {
			c.aggregate(w.Agg, sql)
		}
	}
	var visit func(e *plan.Expr)
	visit = func(e *plan.Expr) {
		c.valueType(e.Type)
		for _, a := range e.Args { // first, because a new type explains a new overload of an old name
			visit(a)
		}
		if e.Sub != nil {
			c.rel(e.Sub, sql)
		}
		if e.Op == plan.Call && e.Func.Name == castOfElements {
			c.note(meta.FormatArrayCasts, "a cast to "+system.TypeText(e.Type))
		}
		if e.Op == plan.Call && slices.Contains(function.Scalars(e.Func.Name), e.Func) {
			c.function(e.Func.Name, e.Func.Wire(), sql)
		}
	}
	plan.EachExpr(r, visit)
	for _, in := range r.Inputs() {
		c.rel(in, sql)
	}
}

// aggregate judges a built-in aggregate. a may be nil.
func (c *formatChecker) aggregate(a *function.Aggregate, sql string) {
	if a != nil && a.User == nil {
		c.function(a.Name, a.Wire(), sql)
	}
}

func (c *formatChecker) valueType(t value.Type) {
	if t.Contains(func(k value.Kind) bool { return k.Info().Format > c.format }) {
		c.lacks = cmp.Or(c.lacks, "type "+system.TypeText(t))
	}
}

// function judges an overload by its line in the lists of package released.
func (c *formatChecker) function(name, line, sql string) {
	since := released.Since(line)
	switch {
	case name == function.AddToAddress: // older nodes swap the operands
	case since > released.Latest() && !storedsql.Mentions(sql, name): // the binder has chosen it, and older ones choose another
	case name == rowAddressFunction().Name:
		c.note(since, rowAddress)
	default:
		c.note(since, "function "+name)
	}
}

// unlistedFunction judges a built-in function that is not sent in plans.
func (c *formatChecker) unlistedFunction(name string) {
	if line := "function " + name; system.IsFunction(name) || released.Since(line) <= released.Latest() {
		c.note(released.Since(line), line)
	}
}

// callee judges a created function, and those that it calls.
func (c *formatChecker) callee(f *catalog.Function) {
	if c.seen[f.Number] || f.Extension != "" || f.Form != "" { // these have waited for their format themselves
		return
	}
	c.seen[f.Number] = true
	schema, sql := c.schema.WithSearchPath(append(f.InlinePath(), c.schema.SearchPath()...), ""), BodyOf(c.schema, f)
	statements, ok := bindCalledBody(ScopeOfBody(schema, f), f, sql)
	if !ok {
		c.words(sql, schema)
	}
	for _, s := range statements {
		c.statement(s, sql)
	}
}

// bindCalledBody binds the body of a function in SQL. It reports false if only a call can do that.
func bindCalledBody(schema *catalog.Schema, f *catalog.Function, sql string) (list []*boundStatement, ok bool) {
	if f.Language != "sql" || slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
		return nil, false
	}
	statements, err := parseBody(sql)
	params, failed := inputTypes(schema, f)
	if err != nil || failed != nil {
		return nil, false
	}
	for _, n := range statements {
		if numberParameters(schema, sql, f, params, n) != nil {
			return nil, false
		}
		s, err := definitionBinder(context.Background(), schema, sql, params).bindDefinition(n, queryOptions{outermost: true})
		if err != nil {
			return nil, false
		}
		list = append(list, s)
	}
	return list, true
}

// words judges SQL or PL/pgSQL that cannot be bound, by the names in it. A built-in function counts if all its overloads are too new.
func (c *formatChecker) words(sql string, schema *catalog.Schema) {
	if storedsql.Mentions(sql, rowAddress) {
		c.function(rowAddressFunction().Name, rowAddressFunction().Wire(), sql)
	}
	for _, r := range plpgsql.References(sql) {
		created := schema.VisibleFunctions(r.Namespace, r.Name)
		for _, f := range created {
			c.callee(f)
		}
		if len(created) > 0 || schema.FindType(r.Namespace, r.Name) != nil || cmp.Or(r.Namespace, system.Catalog) != system.Catalog {
			continue
		}
		c.valueType(value.Type{Kind: typeNames[r.Name]})
		c.unlistedFunction(r.Name)
		var formats []uint64
		for _, f := range function.Scalars(r.Name) {
			formats = append(formats, released.Since(f.Wire()))
		}
		for _, f := range function.Aggregates(r.Name) {
			formats = append(formats, released.Since(f.Wire()))
		}
		if formats != nil && !r.IsType {
			c.note(slices.Min(formats), "function "+r.Name)
		}
	}
}
