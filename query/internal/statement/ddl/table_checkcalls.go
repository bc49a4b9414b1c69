package ddl

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The checks of tables and domains can run without a session, as in a load. A function that needs one would make each such write fail,
// so DDL refuses it unless it is declared IMMUTABLE.

// permitCheckCalls returns an error if a check of a table, which may be nil, calls a function that some node could not run.
func (ch *Change) permitCheckCalls(schema *catalog.Schema, t *catalog.Table) error {
	if t == nil || t.Dependencies == nil || len(t.Dependencies.Functions) == 0 || !binder.ChecksCallMutable(t) {
		return nil
	}
	return ch.permitCallees(schema, t.Dependencies.Functions)
}

// permitDomainCalls is permitCheckCalls for a type, which need not be a domain.
func (ch *Change) permitDomainCalls(schema *catalog.Schema, t *catalog.Type) error {
	if t.Domain == nil || len(schema.Functions) == 0 || !binder.DomainCallsFunction(schema, t) {
		return nil
	}
	return ch.permitCallees(schema, schema.DomainDependencies(t).Functions)
}

func (ch *Change) permitCallees(schema *catalog.Schema, callees []*catalog.Function) error {
	for _, f := range callees {
		if f.Volatility != "immutable" && needsSession(schema.WithSearchPath(f.InlinePath(), ""), f) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "function %s uses a table or the session, and so is not supported in a constraint", f.Name).
				With("", "Use a trigger.")
		}
	}
	return nil
}

// needsSession reports whether the body of a function names a relation, or a built-in function that the session computes.
func needsSession(schema *catalog.Schema, f *catalog.Function) bool {
	return slices.ContainsFunc(plpgsql.Relations(f.Body), func(r plpgsql.Reference) bool {
		return schema.Table(schema.Lookup(r.Namespace, r.Name)) != nil
	}) || slices.ContainsFunc(plpgsql.References(f.Body), func(r plpgsql.Reference) bool {
		return r.Name == plan.CurrentSetting.Name || slices.ContainsFunc(function.Scalars(r.Name), func(f *function.Scalar) bool { return f.Session })
	})
}
