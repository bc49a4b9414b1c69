package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The rows of a CTE that only reads are in with_rows.go, data-modifying CTEs in modifyingcte.go, and recursive ones in recursive.go.

// A withLevel says whether a WITH clause belongs to the statement itself. Only then can its queries change rows.
type withLevel uint8

const (
	nestedWith withLevel = iota
	topLevelWith
)

// bindWith binds the CTEs of w, the WITH clause of a statement. The caller must define s.shared above its plan.
func (b *binder) bindWith(s *scope, statement proto.Message, w *pgquery.WithClause, level withLevel) error {
	order, err := b.dependencyOrder(w)
	if err != nil {
		return err
	}
	references := countReferences(statement, w)
	for _, i := range order {
		if w, err = b.bindCTE(s, w, i, references[i], level); err != nil {
			return err
		}
	}
	return nil
}

// bindWithOfChange is bindWith for a statement that changes rows. completeChange defines the shared rows.
func (b *binder) bindWithOfChange(s *scope, statement proto.Message, w *pgquery.WithClause) error {
	err := b.bindWith(s, statement, w, topLevelWith)
	b.shared = s.shared
	return err
}

// dependencyOrder returns the positions of the queries of a WITH clause in the order in which they are bound. With RECURSIVE, a query
// can refer to later ones.
//
// It is a topological sort. A cycle means mutual recursion, which PostgreSQL does not implement either.
func (b *binder) dependencyOrder(w *pgquery.WithClause) (order []int, err error) {
	pending := make([]int, len(w.Ctes))
	for i := range pending {
		pending[i] = i
	}
	if !w.Recursive || len(pending) == 1 {
		return pending, nil
	}
	names := make([]map[string]bool, len(w.Ctes))
	for i, n := range w.Ctes {
		interrupt.Check(b.ctx)
		names[i] = referencedCTEs(w, n.GetCommonTableExpr())
	}
	for len(pending) > 0 {
		interrupt.Check(b.ctx)
		ready := slices.IndexFunc(pending, func(i int) bool { return len(names[i]) == 0 })
		switch {
		case ready < 0:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "mutual recursion between WITH items is not implemented").At(b.positionOf(w.Location))
		case ready > 0 && slices.ContainsFunc(w.Ctes, isModifyingCTE): // the session runs these in the order of the text
			return nil, b.unsupported(w, "a reference to a later query of a WITH clause that changes rows")
		}
		for _, referenced := range names {
			delete(referenced, w.Ctes[pending[ready]].GetCommonTableExpr().Ctename)
		}
		order = append(order, pending[ready])
		pending = slices.Delete(pending, ready, ready+1)
	}
	return order, nil
}

func isModifyingCTE(n *pgquery.Node) bool {
	return n.GetCommonTableExpr().Ctequery.GetSelectStmt() == nil
}

// referencedCTEs returns the names of the other queries of w to which e refers.
func referencedCTEs(w *pgquery.WithClause, e *pgquery.CommonTableExpr) map[string]bool {
	names := map[string]bool{}
	parse.Walk(e.Ctequery.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && r.Relname != e.Ctename && definesCTE(w, r.Relname) {
			names[r.Relname] = true
		}
		return true
	})
	for name := range names { // an inner WITH or a schema can give the name another meaning
		f := selfReferenceFinder{name: name}
		if f.search(e.Ctequery.ProtoReflect(), ""); len(f.found) == 0 {
			delete(names, name)
		}
	}
	return names
}

// bindCTE binds the i-th query of a WITH clause, and adds it to the scope. It returns the clause, with a placeholder
// for the query if that modifies data.
func (b *binder) bindCTE(s *scope, w *pgquery.WithClause, i, references int, level withLevel) (*pgquery.WithClause, error) {
	e := w.Ctes[i].GetCommonTableExpr()
	q, recursive, err := e.Ctequery.GetSelectStmt(), false, error(nil)
	if q == nil {
		w, q, err = b.bindModifyingCTE(w, i, level)
	} else if w.Recursive {
		recursive, err = b.checkRecursion(e)
	}
	if err != nil {
		return w, err
	}
	if hasTraversal(e) && !recursive {
		return w, sqlstate.New(sqlstate.SyntaxError, "WITH query is not recursive").At(b.positionOf(e.Location))
	}
	if s.ctes[e.Ctename] != nil {
		return w, sqlstate.New(sqlstate.DuplicateAlias, "WITH query name %q specified more than once", e.Ctename).At(b.positionOf(e.Location))
	}
	c := &cte{query: q}
	if recursive {
		c.recursive, c.at, c.definition = e.Ctename, e.Location, e
	}
	for _, n := range e.Aliascolnames {
		c.columns = append(c.columns, n.GetString_().GetSval())
	}
	// It can refer to earlier CTEs.
	c.scope = &scope{outer: s.outer, ctes: s.ctes}
	next := make(map[string]*cte, len(s.ctes)+1)
	for name, old := range s.ctes {
		next[name] = old
	}
	next[e.Ctename] = c
	s.ctes = next
	if b.resultFor(q) != nil {
		return w, nil // it has been bound, and may have no columns
	}
	return w, b.bindRows(s, c, e, references)
}
