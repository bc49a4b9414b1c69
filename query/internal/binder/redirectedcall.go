package binder

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
)

// Stored SQL is bound by names at each use. So a new overload of a function, or a new default of one, can take over its calls or
// make them ambiguous.

// A RedirectedCaller is an object whose stored SQL would no longer call the same overloads.
type RedirectedCaller struct {
	Kind, Name string
	Owner      uint32
	// Stores is true if the call is in a constraint, an index or a generated column, so that stored data depends on its results.
	Stores bool
}

// RedirectedCallers returns the objects whose calls of functions with the name of f differ between two versions of the schema.
func RedirectedCallers(before, after *catalog.Schema, f *catalog.Function) (list []RedirectedCaller) {
	compare := func(c RedirectedCaller, bind func(*binder)) {
		if !slices.Equal(overloadsCalled(before, f, bind), overloadsCalled(after, f, bind)) {
			list = append(list, c)
		}
	}
	for _, t := range before.TablesByName(nil) {
		compare(RedirectedCaller{t.Kind(), t.Name, t.Access.OwnerID(), true}, func(b *binder) { b.bindRowExpressions(t) })
		compare(RedirectedCaller{t.Kind(), t.Name, t.Access.OwnerID(), false}, func(b *binder) { b.bindStatementExpressions(t) })
	}
	for _, t := range before.AllTypes() {
		if d := t.Domain; d != nil {
			compare(RedirectedCaller{"domain", t.Name, t.Access.OwnerID(), true}, func(b *binder) { _, _ = b.checkDomain(plan.ColumnRef(b.newID(), d.Base), t) })
			compare(RedirectedCaller{"domain", t.Name, t.Access.OwnerID(), false}, func(b *binder) { b.bindStoredValue(&scope{}, d.Default) })
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before.Functions)) {
		o := before.Functions[key]
		compare(RedirectedCaller{o.Kind(), o.Name, o.Access.OwnerID(), false}, func(b *binder) {
			for _, a := range o.Args {
				b.bindStoredValue(&scope{}, a.Default)
			}
		})
	}
	return list
}

// overloadsCalled returns the keys of the overloads of f that bind resolves in a schema. A call that fails to bind is missing.
func overloadsCalled(schema *catalog.Schema, f *catalog.Function, bind func(*binder)) (keys []string) {
	b := &binder{schema: schema.WithoutSearchPath()}
	bind(b)
	for _, n := range b.needs {
		if o := n.Function; o != nil && o.Name == f.Name && o.Namespace == f.Namespace {
			keys = append(keys, o.Key())
		}
	}
	return keys
}

// bindRowExpressions records the calls in the constraints, indexes and generated columns of a table.
func (b *binder) bindRowExpressions(t *catalog.Table) {
	b.needs = slices.Concat(CallsOfChecks(b.schema, t, t.Checks), CallsOfIndexes(b.schema, t, t.Indexes...))
	for i := range t.Columns {
		if sql := t.Columns[i].Generated; sql != "" {
			b.bindStoredValue(b.rowScope(t), sql)
		}
	}
}

// bindStatementExpressions records the calls in the query of a view, and in the defaults and trigger conditions of a table.
func (b *binder) bindStatementExpressions(t *catalog.Table) {
	if t.View != nil {
		view, _, _ := bindStoredQuery(b.schema, t)
		b.needs = view.needs
	}
	for i := range t.Columns {
		b.bindStoredValue(&scope{}, t.Columns[i].Default)
	}
	for i := range t.Triggers {
		if n, err := parseExpr(t.Triggers[i].Condition); err == nil {
			_, _ = b.triggerCondition(t, &t.Triggers[i], n)
		}
	}
}

// bindStoredValue records the calls in an expression, which may be empty.
func (b *binder) bindStoredValue(s *scope, sql string) {
	if sql == "" {
		return
	}
	if n, err := parseExpr(sql); err == nil {
		_, _ = b.expr(s, n)
	}
}
