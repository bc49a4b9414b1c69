package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// BindCopy binds a COPY FROM. It returns the table and the positions of the columns that the input has.
func BindCopy(schema *catalog.Schema, sql string, s *pgquery.CopyStmt) (*catalog.Table, []int, error) {
	b := &binder{schema: schema, sql: sql}
	t, err := b.table(s.Relation)
	if err == nil {
		err = refuseWhileMoving(t)
	}
	if err != nil {
		return nil, nil, err
	}
	list := make([]*pgquery.Node, len(s.Attlist))
	for i, n := range s.Attlist {
		list[i] = &pgquery.Node{Node: &pgquery.Node_ResTarget{ResTarget: &pgquery.ResTarget{Name: n.GetString_().GetSval(), Location: -1}}}
	}
	into, err := b.insertColumns(t, list)
	generated := func(i int) bool { return t.Columns[i].Generated != "" }
	if i := slices.IndexFunc(into, generated); i >= 0 && len(list) > 0 {
		return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "column %q is a generated column", t.Columns[into[i]].Name).
			With("Generated columns cannot be used in COPY.", "")
	}
	return t, slices.DeleteFunc(into, generated), err
}

// Constant reports whether a query of BindDefault always returns the same value.
func (q *Query) Constant() bool {
	p, ok := q.Rel.(*Project)
	return ok && len(p.Columns) == 1 && p.Columns[0].Expr.Op == Constant
}
