package ddl

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A new overload cannot take over a pinned call, so it costs no work for the definitions that have one. Those from before
// format 4 call by name. They get their pins when the overloads of that name first change.

// callsByName returns a test for stored SQL that calls the name of a function without a pin.
func callsByName(f *catalog.Function) func(sql string) bool {
	namespace := f.SchemaName()
	return func(sql string) bool { return storedsql.CallsByName(sql, namespace, f.Name) }
}

// pinCallsOf pins the stored SQL that calls the name of a function without a pin. Before the format is raised, only the casts of the
// arguments are stored. SQL that does not bind stays as it is.
func pinCallsOf(tx *txn.Tx, schema *catalog.Schema, f *catalog.Function) (*catalog.Schema, error) {
	return schema.RewriteSQL(tx, callsByName(f), func(p catalog.StoredSQL) string {
		if text, err := binder.PinCalls(schema, p); err == nil {
			return text
		}
		return p.Text
	})
}

// putOverload is putFunction for a function that can suit calls which others of its name have.
func (ch *Change) putOverload(tx *txn.Tx, schema *catalog.Schema, f *catalog.Function) (*catalog.Schema, error) {
	before, err := pinCallsOf(tx, schema, f)
	if err != nil {
		return nil, err
	}
	after, err := ch.putFunction(tx, before, f)
	if err != nil {
		return nil, err
	}
	return after, refuseChangedEntries(before, after, f)
}

// refuseChangedEntries returns an error if f, which is new in after, takes over a call in the body of a function whose results an index or
// a generated column stores.
func refuseChangedEntries(before, after *catalog.Schema, f *catalog.Function) error {
	mayCall := func(o *catalog.Function) bool {
		return o.Options.StandardBody() == nil && storedsql.Mentions(o.Body, f.Name)
	}
	for _, t := range before.TablesByName(func(t *catalog.Table) bool {
		return t.Dependencies != nil && slices.ContainsFunc(t.Dependencies.Functions, mayCall)
	}) {
		if !slices.Equal(binder.StoredCallees(before, t), binder.StoredCallees(after, t)) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "an overload that changes the results of a function in an index or a generated column is not supported").
				With("A function of "+describeRelation(before, t)+" calls another function "+f.Name, "Cast the arguments of that call to the types of its parameters.")
		}
	}
	return nil
}
