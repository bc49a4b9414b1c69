package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// setOperation binds UNION, INTERSECT and EXCEPT.
//
// The result has the column names of the left side. Types are resolved for each pair of sides, as in PostgreSQL. So in
// SELECT NULL UNION SELECT NULL UNION SELECT 1 the inner union is text already, and the outer one fails.
func (b *binder) setOperation(s *scope, q *pgquery.SelectStmt) (plan.Rel, []namedColumn, error) {
	kind := map[pgquery.SetOperation]plan.SetKind{
		pgquery.SetOperation_SETOP_UNION: plan.Union, pgquery.SetOperation_SETOP_INTERSECT: plan.Intersect, pgquery.SetOperation_SETOP_EXCEPT: plan.Except,
	}[q.Op]
	var sides [2]plan.Rel
	var outs [2][]namedColumn
	for i, side := range []*pgquery.SelectStmt{q.Larg, q.Rarg} {
		var err error
		b.setOperand = side
		if sides[i], outs[i], err = b.query(s, side, queryOptions{keepUnknown: true}); err != nil {
			return nil, nil, err
		}
	}
	name := map[plan.SetKind]string{plan.Union: "UNION", plan.Intersect: "INTERSECT", plan.Except: "EXCEPT"}[kind]
	if len(outs[0]) != len(outs[1]) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "each %s query must have the same number of columns", name)
	}
	set := &plan.Set{Kind: kind}
	out := make([]namedColumn, len(outs[0]))
	var columns [2][]plan.Computed
	for i := range out {
		whole := []*plan.Expr{b.setInput(outs[0][i]), b.setInput(outs[1][i])}
		pair := plan.MapExprs(whole, asOperand)
		typ, common, err := setColumnTypes(pair, name)
		if err != nil {
			return nil, nil, err
		}
		out[i] = namedColumn{name: outs[0][i].name, id: b.newID(), typ: wholeCommonType(typ, whole)}
		set.Columns = append(set.Columns, out[i].id)
		for j := range pair {
			pair[j] = b.literalInDefinition(sides[j], pair[j])
			e, err := b.convertToCommon(pair[j], common, name)
			if err == nil {
				err = checkSetLiteral(sides[j], outs[j][i].id, pair[j], typ)
			}
			if err == nil && !q.All {
				err = checkEquality(&plan.Expr{Op: plan.Column, Type: typ})
			}
			if err != nil {
				return nil, nil, err
			}
			columns[j] = append(columns[j], plan.Computed{ID: b.newID(), Expr: e})
		}
	}
	set.Left, set.Right = &plan.Project{Input: sides[0], Columns: columns[0]}, &plan.Project{Input: sides[1], Columns: columns[1]}
	if q.All {
		return set, out, nil
	}
	return distinctSet(set), out, nil
}

// setInput returns the value of a column of one side of a set operation.
func (b *binder) setInput(c namedColumn) *plan.Expr {
	if param := b.deferredParams[c.id]; param != nil {
		return param
	}
	return plan.ColumnRef(c.id, c.typ)
}

// setColumnTypes returns the type of a column of the set operation name, and the type without modifiers to which the pair of its
// input columns is converted.
func setColumnTypes(pair []*plan.Expr, name string) (result, common value.Type, err error) {
	kind, err := commonKind(pair, name)
	if err != nil {
		return result, common, err
	}
	if kind == value.Null { // like PostgreSQL, even if the context expects another type
		kind = value.Text
	}
	result = commonType(pair, kind)
	if pair[0].Type == pair[1].Type && !isUntyped(pair[0]) {
		result = pair[0].Type
	}
	return result, convertedType(result), nil
}

// convertedType returns the type to which the inputs of a set operation are converted for a column of type t. Each fits its length.
func convertedType(t value.Type) value.Type {
	t.Size, t.Scale = 0, 0
	return t
}

// checkSetLiteral returns an error if the column id of side, to which e refers, is an untyped literal that is invalid for t. That is an
// error even if its row is never read.
func checkSetLiteral(side plan.Rel, id plan.ID, e *plan.Expr, t value.Type) error {
	literal := literalOf(side, id)
	if e.Op != plan.Column || !isUntyped(e) || literal == nil || literal.Value.IsNull() || isRegType(plan.ScalarType(t)) {
		return nil
	}
	_, err := value.Parse(literal.Value.Text(), t.Bare())
	return atPosition(err, literal.At)
}

// distinctSet removes the duplicates of a set operation without ALL.
func distinctSet(set *plan.Set) plan.Rel {
	if set.Kind == plan.Except { // EXCEPT ALL removes one row per match, so duplicates must go first
		set.Left = &plan.Aggregate{Input: set.Left, Group: set.Left.Outputs()}
		return set
	}
	return &plan.Aggregate{Input: set, Group: set.Columns}
}

// literalOf returns the literal that a column has in all rows, nil if there is none.
func literalOf(r plan.Rel, id plan.ID) *plan.Expr {
	if p, ok := r.(*plan.Project); ok {
		for _, c := range p.Columns {
			if c.ID == id && c.Expr.Op == plan.Constant {
				return c.Expr
			}
		}
	}
	for _, in := range r.Inputs() {
		if e := literalOf(in, id); e != nil {
			return e
		}
	}
	return nil
}
