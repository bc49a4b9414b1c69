package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A view is stored as SQL text, and bound as a subquery at each use. The optimizer then treats it like any other, except
// behind a security barrier. CREATE VIEW qualifies the names in the text and expands its stars (resolvednames.go), so that
// it keeps its meaning.

// fromView binds a view in FROM, as a subquery.
func (b *binder) fromView(t *catalog.Table, r *pgquery.RangeVar, locks *lockingQuery) (plan.Rel, []*source, error) {
	if slices.Contains(b.views, t) {
		return nil, nil, errViewRecursion(t)
	}
	if locks != nil {
		b.laterForm = "a locking clause for a view"
	}
	rel, out, err := b.viewQuery(t, queryOptions{locks: locks})
	if err != nil {
		return nil, nil, err
	}
	for i := range out {
		out[i] = namedColumn{name: t.Columns[i].Name, id: out[i].id, typ: out[i].typ, from: system.PlaceOf(t, i)}
	}
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, b.positionOf(r.Location))
	if err != nil {
		return nil, nil, err
	}
	src.definition = t
	src.setNamespace(t.SchemaName(), r.Alias)
	return plan.BehindBarrier(rel, t), []*source{src}, err
}

func errViewRecursion(v *catalog.Table) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in rules for relation %q", v.Name)
}

// viewQuery binds the query of a view.
func (b *binder) viewQuery(t *catalog.Table, opts queryOptions) (plan.Rel, []namedColumn, error) {
	q, err := parseQuery(t.View.Query)
	if err != nil {
		return nil, nil, err
	}
	defer b.enterView(t)()
	rel, out, err := b.query(nil, q, opts)
	if err == nil && len(out) < len(t.Columns) {
		err = sqlstate.New(sqlstate.InternalError, "the query of view %q has %d columns, expected %d", t.Name, len(out), len(t.Columns))
	}
	if err != nil {
		return nil, nil, err
	}
	b.restoreDomains(t, out)
	return rel, out, nil
}

// restoreDomains gives the results of a view's query the domains with which its columns were created. The stored text can lose one: it has
// a CASE for a NULLIF.
func (b *binder) restoreDomains(view *catalog.Table, out []namedColumn) {
	for i := range view.Columns {
		if d := b.schema.Types[view.Columns[i].Domain]; d != nil {
			out[i].typ.Domain = d.OID()
		}
	}
}

// enterView makes b bind parts of a view's query until leave is called. The privileges that they need are recorded as those of the
// view's owner.
func (b *binder) enterView(t *catalog.Table) (leave func()) {
	saved := *b
	b.sql, b.bytes, b.runes, b.systemColumns = t.View.Query, 0, 0, nil
	b.needs, b.names = nil, nil
	b.views = append(slices.Clip(b.views), t)
	return func() {
		for _, n := range b.needs {
			if n.View == nil {
				n.View = t
			}
			saved.needs = append(saved.needs, n)
		}
		b.sql, b.bytes, b.runes, b.systemColumns = saved.sql, saved.bytes, saved.runes, saved.systemColumns
		b.needs, b.names = saved.needs, saved.names
		b.views = saved.views
	}
}

// parseQuery parses the stored query of a view.
func parseQuery(text string) (*pgquery.SelectStmt, error) {
	list, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	return list[0].Stmt.GetSelectStmt(), nil
}
