package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// values binds a VALUES list.
//
// Each column has the common type of its rows. The VALUES of an INSERT differ: see insertValues.
func (b *binder) values(s *scope, lists []*pgquery.Node) (plan.Rel, []namedColumn, error) {
	rows := make([][]*plan.Expr, len(lists))
	in := &scope{outer: s.outer, ctes: s.ctes, place: "VALUES"}
	for i, n := range lists {
		var err error
		if rows[i], err = b.expandedList(in, n.GetList().GetItems()); err != nil {
			return nil, nil, err
		}
		if len(rows[i]) != len(rows[0]) {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, "VALUES lists must all be the same length")
		}
	}
	v := &plan.Values{Rows: rows}
	out := make([]namedColumn, len(rows[0]))
	for i := range out {
		column := make([]*plan.Expr, len(rows))
		for j := range rows {
			column[j] = rows[j][i]
		}
		typ, err := b.unify(column, "VALUES")
		if err != nil {
			return nil, nil, err
		}
		for j := range rows {
			rows[j][i] = column[j]
		}
		out[i] = namedColumn{name: "column" + value.NewInt(value.Int4, int64(i+1)).String(), id: b.newID(), typ: typ}
		v.Columns = append(v.Columns, out[i].id)
	}
	return v, out, nil
}
