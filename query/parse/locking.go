package parse

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// EachLockingSubquery calls fn for each subquery with a locking clause, until fn returns an error. fn may replace the
// subquery. Before the call, the subquery gets the WITH queries of the queries around it. It skips the outermost SELECT,
// and does not look inside a subquery that it has passed to fn.
func EachLockingSubquery(n *pgquery.Node, fn func(*pgquery.SelectStmt) error) error {
	l := lockingSubqueries{fn: fn, outermost: n.GetSelectStmt()}
	l.visit(n.ProtoReflect(), nil)
	return l.err
}

type lockingSubqueries struct {
	fn        func(*pgquery.SelectStmt) error
	outermost *pgquery.SelectStmt // nil if the statement is none
	err       error
}

// visit calls l.fn for each locking subquery in a syntax tree, and stops at the first error, which it stores in l.err. named are
// the WITH queries that are visible in the tree; visit copies them into each subquery first.
func (l *lockingSubqueries) visit(m protoreflect.Message, named []*pgquery.Node) {
	if q, ok := m.Interface().(*pgquery.SelectStmt); ok && q != l.outermost && len(q.LockingClause) > 0 {
		if len(named) > 0 {
			with := &pgquery.WithClause{Ctes: named}
			if q.WithClause != nil {
				with.Ctes = append(withoutNames(named, q.WithClause.Ctes), q.WithClause.Ctes...)
			}
			q.WithClause = proto.CloneOf(with)
		}
		l.err = l.fn(q)
		return
	}
	var with *pgquery.WithClause
	if q, ok := m.Interface().(interface{ GetWithClause() *pgquery.WithClause }); ok && q.GetWithClause() != nil {
		with = q.GetWithClause()
		for i, c := range with.Ctes {
			if l.err == nil {
				l.visit(c.ProtoReflect(), append(withoutNames(named, with.Ctes[:i]), with.Ctes[:i]...))
			}
		}
		named = append(withoutNames(named, with.Ctes), with.Ctes...)
	}
	for field, child := range syntaxtree.Children(m) {
		if l.err == nil && (with == nil || field != "with_clause") {
			l.visit(child, named)
		}
	}
}

// withoutNames returns the WITH queries of list whose names are not among those of others.
func withoutNames(list, others []*pgquery.Node) []*pgquery.Node {
	return slices.DeleteFunc(slices.Clone(list), func(n *pgquery.Node) bool {
		return slices.ContainsFunc(others, func(o *pgquery.Node) bool {
			return o.GetCommonTableExpr().GetCtename() == n.GetCommonTableExpr().GetCtename()
		})
	})
}
