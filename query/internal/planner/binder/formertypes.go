package binder

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// A definition from before format 4 keeps the rules by which its stored results were computed, and so do the bodies of the
// functions that it calls. Such a call is another expression than the same call in a query, which then cannot search its index. So only
// the calls whose results may differ are marked with function.UserCall.FormerTypes.

// BindFormer is BindContext for a query by the former rules, as in the body of such a call.
func BindFormer(ctx context.Context, schema *catalog.Schema, sql string, s *pgquery.SelectStmt, params []value.Type, returned ...SubqueryResult) (*plan.Query, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, ctx: ctx, params: slices.Clone(params), returned: returned, formerTypes: true, formerBody: true}
	return b.bindQuery(s)
}

// changedWords are the words of SQL that can lead to a rule which has changed.
var changedWords = []string{"collate", "bpchar", "char", "character", "nchar", "name", "nullif"}

// hasChangedRules reports whether the rules for a type, or for one of its parts, have changed.
func hasChangedRules(t value.Type) bool {
	changed := func(t value.Type) bool {
		return plan.IsChar(plan.ScalarType(t)) || t.OID == nameType.OID || t.Collation != plan.DefaultCollation
	}
	return changed(t) || t.HasField(func(f value.Field) bool { return changed(f.Type) || f.Domain != "" })
}

// dependsOnRules reports whether a function, or one that it may call, can compute other results by the former rules. It judges by the
// words of the bodies, and so errs towards true. seen has the functions that were examined.
func (b *binder) dependsOnRules(f *catalog.Function, seen map[*catalog.Function]bool) bool {
	seen[f] = true
	mentions := func(word string) bool { return storedsql.Mentions(f.Body, word) }
	if slices.ContainsFunc(changedWords, mentions) || hasChangedRules(f.Result) ||
		slices.ContainsFunc(f.Parameters(), func(p catalog.Parameter) bool { return hasChangedRules(p.Type) }) {
		return true
	}
	for _, t := range b.schema.Types {
		if mentions(t.Name) && hasChangedRules(t.ValueType()) {
			return true
		}
	}
	for _, callee := range b.schema.Functions {
		if !seen[callee] && mentions(callee.Name) && b.dependsOnRules(callee, seen) {
			return true
		}
	}
	return false
}
