package plan

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// bindWith binds the CTEs of a WITH clause.
func (b *binder) bindWith(s *scope, w *pgquery.WithClause) error {
	inner := b.inner
	for i := range w.Ctes {
		var err error
		b.inner = inner
		if w, err = b.bindCTE(s, w, i); err != nil {
			return err
		}
	}
	return nil
}

// bindCTE binds the i-th query of a WITH clause, and adds it to the scope. It returns the clause, with a placeholder
// for the query if that modifies data.
func (b *binder) bindCTE(s *scope, w *pgquery.WithClause, i int) (*pgquery.WithClause, error) {
	e := w.Ctes[i].GetCommonTableExpr()
	if e.SearchClause != nil || e.CycleClause != nil {
		return w, b.unsupported(e, "SEARCH or CYCLE of a WITH query")
	}
	q, recursive, err := e.Ctequery.GetSelectStmt(), false, error(nil)
	if q == nil {
		w, q, err = b.bindModifyingCTE(w, i)
	} else if w.Recursive {
		recursive, err = b.checkRecursion(e)
	}
	if err != nil {
		return w, err
	}
	if s.ctes[e.Ctename] != nil {
		return w, sqlstate.New(sqlstate.DuplicateAlias, "WITH query name %q specified more than once", e.Ctename).At(b.positionOf(e.Location))
	}
	// The name occurs at the definition and at each reference.
	c := &cte{query: q, repeated: strings.Count(strings.ToLower(b.sql), strings.ToLower(e.Ctename)) > 2}
	if recursive {
		c.recursive, c.at = e.Ctename, e.Location
	}
	for _, n := range e.Aliascolnames {
		c.columns = append(c.columns, n.GetString_().GetSval())
	}
	// It can refer to earlier CTEs.
	before := *s
	c.scope = &before
	next := make(map[string]*cte, len(s.ctes)+1)
	for name, old := range s.ctes {
		next[name] = old
	}
	next[e.Ctename] = c
	s.ctes = next
	if b.resultFor(q) != nil {
		return w, nil // it has been bound, and may have no columns
	}
	// An unused CTE has to be valid as well.
	_, out, err := b.cteRows(c)
	if err == nil && len(c.columns) > len(out) {
		err = sqlstate.New(sqlstate.InvalidColumnReference, "WITH query %q has %d columns available but %d columns specified", e.Ctename, len(out), len(c.columns)).
			At(b.positionOf(e.Location))
	}
	return w, err
}
