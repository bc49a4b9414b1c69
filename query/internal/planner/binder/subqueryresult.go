package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A plan does not write rows. So the session runs data-modifying CTEs first, replaces
// each in the syntax tree by a placeholder, and binds the statement again with their rows as constants or parameters.

// A SubqueryResult is the result of a subquery that ran before the statement.
type SubqueryResult struct {
	Columns []plan.Output
	Rows    [][]value.Value

	firstParam int // see UseParameters; 0: the values are constants
}

// UseParameters makes the plan refer to the values of a result as the parameters from first on, row after row. It returns false, and does
// not, if the cast of an argument to one of their types could change it.
func UseParameters(r *SubqueryResult, first int) bool {
	if slices.ContainsFunc(r.Columns, func(c plan.Output) bool {
		t := c.Type
		return t.Kind == value.Null || t.Fixed || t.Domain != 0 || t.OID != 0 && t.Kind != value.Enum
	}) {
		return false
	}
	r.firstParam = first
	return true
}

// HasParameters reports whether UseParameters has succeeded.
func HasParameters(r *SubqueryResult) bool { return r.firstParam > 0 }

// ResultPlaceholder returns the syntax tree that represents the n-th result, from 1, that Bind gets. No SQL
// text parses to it.
func ResultPlaceholder(n int) *pgquery.SelectStmt {
	return &pgquery.SelectStmt{Op: pgquery.SetOperation_SETOP_NONE, TargetList: []*pgquery.Node{
		pgquery.MakeResTargetNodeWithVal(pgquery.MakeParamRefNode(int32(-n), -1), -1),
	}}
}

// resultFor returns the subquery result for which s is a ResultPlaceholder, nil for an ordinary query.
func (b *binder) resultFor(s *pgquery.SelectStmt) *SubqueryResult {
	if len(b.returned) == 0 || len(s.TargetList) != 1 {
		return nil
	}
	n := -int(s.TargetList[0].GetResTarget().GetVal().GetParamRef().GetNumber())
	if n < 1 || n > len(b.returned) {
		return nil
	}
	return &b.returned[n-1]
}

// returnedRows returns the rows of a subquery result as a Values operator, with its columns. A column of untyped
// literals becomes text, unless keepUnknown is set.
func (b *binder) returnedRows(r *SubqueryResult, keepUnknown bool) (plan.Rel, []namedColumn) {
	v := &plan.Values{}
	out := make([]namedColumn, len(r.Columns))
	for i, c := range r.Columns {
		t := c.Type
		if t.Kind == value.Null {
			t.Kind = value.Text
		}
		out[i] = namedColumn{name: c.Name, id: b.newID(), typ: t, from: c.From}
		if keepUnknown {
			out[i].typ = c.Type
		}
		v.Columns, v.Types = append(v.Columns, out[i].id), append(v.Types, t)
	}
	v.Rows = constantRows(r.Rows, v.Types)
	for j, t := range v.Types {
		for i := 0; r.firstParam > 0 && i < len(v.Rows); i++ {
			v.Rows[i][j] = &plan.Expr{Op: plan.Param, Type: t, N: r.firstParam + i*len(v.Types) + j}
		}
		for i := 0; t.Kind == value.Text && t.Fixed && i < len(v.Rows); i++ {
			v.Rows[i][j] = plan.Convert(v.Rows[i][j], t) // RETURNING has added the blanks
		}
	}
	return v, out
}

// constantRows returns rows as constants. A cell that equals the one above shares its expression.
func constantRows(rows [][]value.Value, types []value.Type) [][]*plan.Expr {
	list := make([][]*plan.Expr, len(rows))
	for i, values := range rows {
		list[i] = make([]*plan.Expr, len(values))
		for j, c := range values {
			if i > 0 && rows[i-1][j] == c {
				list[i][j] = list[i-1][j]
			} else {
				list[i][j] = &plan.Expr{Op: plan.Constant, Type: types[j], Value: c}
			}
		}
	}
	return list
}
