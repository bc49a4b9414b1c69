package plan

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// limit binds LIMIT and OFFSET.
func (b *binder) limit(s *scope, rel Rel, q *pgquery.SelectStmt) (Rel, error) {
	if q.LimitCount == nil && q.LimitOffset == nil {
		return rel, nil
	}
	l := &Limit{Input: rel}
	for _, part := range []struct {
		n    *pgquery.Node
		name string
		to   **Expr
	}{{q.LimitCount, "LIMIT", &l.Count}, {q.LimitOffset, "OFFSET", &l.Offset}} {
		if part.n == nil {
			continue
		}
		e, err := b.expr(&scope{outer: s.outer, ctes: s.ctes, place: part.name}, part.n)
		if err == nil {
			e, err = b.coerce(e, value.Type{Kind: value.Int8}, "argument of "+part.name)
		}
		if err != nil {
			return nil, err
		}
		if e.Op != Constant || !e.Value.IsNull() { // LIMIT ALL is a null
			*part.to = e
		}
	}
	return l, nil
}

// setOperation binds UNION, INTERSECT and EXCEPT.
func (b *binder) setOperation(s *scope, q *pgquery.SelectStmt, outermost bool) (Rel, []namedColumn, error) {
	kind := map[pgquery.SetOperation]SetKind{
		pgquery.SetOperation_SETOP_UNION: Union, pgquery.SetOperation_SETOP_INTERSECT: Intersect, pgquery.SetOperation_SETOP_EXCEPT: Except,
	}[q.Op]
	var sides [2]Rel
	var outs [2][]namedColumn
	for i, side := range []*pgquery.SelectStmt{q.Larg, q.Rarg} {
		var err error
		b.keepUnknown, b.outermost = true, outermost && side.Op != pgquery.SetOperation_SETOP_NONE
		if sides[i], outs[i], err = b.query(s, side); err != nil {
			return nil, nil, err
		}
	}
	name := map[SetKind]string{Union: "UNION", Intersect: "INTERSECT", Except: "EXCEPT"}[kind]
	if len(outs[0]) != len(outs[1]) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "each %s query must have the same number of columns", name)
	}
	set := &Set{Kind: kind}
	out := make([]namedColumn, len(outs[0]))
	var columns [2][]Computed
	for i := range out {
		pair := make([]*Expr, 2)
		for j := range pair {
			pair[j] = &Expr{Op: Column, Type: outs[j][i].typ, ID: outs[j][i].id}
		}
		kind, err := commonKind(pair, name)
		if err != nil {
			return nil, nil, err
		}
		if kind == value.Null { // like PostgreSQL, even if the context expects another type
			kind = value.Text
		}
		typ := commonType(pair, kind)
		if pair[0].Type == pair[1].Type && !unknown(pair[0]) {
			typ = pair[0].Type
		}
		out[i] = namedColumn{name: outs[0][i].name, id: b.newID(), typ: typ}
		set.Columns = append(set.Columns, out[i].id)
		for j := range pair {
			e, err := b.convertToCommon(pair[j], value.Type{Kind: kind, Element: typ.Element, Fixed: typ.Fixed, OID: typ.OID, Enum: typ.Enum}, name)
			if of := literalOf(sides[j], outs[j][i].id); err == nil && unknown(pair[j]) && of != nil && !of.Value.IsNull() {
				_, err = value.Parse(of.Value.Text(), typ.Bare()) // an invalid literal is an error even if its row is never read
				err = atPosition(err, of.At)
			}
			if err != nil {
				return nil, nil, err
			}
			if !q.All {
				err = checkEquality(e)
			}
			if err != nil {
				return nil, nil, err
			}
			columns[j] = append(columns[j], Computed{b.newID(), e})
		}
	}
	if outermost && kind == Union {
		b.padUnion(set, out, outs, &columns)
	}
	set.Left, set.Right = &Project{sides[0], columns[0]}, &Project{sides[1], columns[1]}
	if q.All {
		return set, out, nil
	}
	if kind == Except { // EXCEPT removes duplicates of the left side first
		set.Left = &Aggregate{Input: set.Left, Group: set.Left.Outputs()}
		return set, out, nil
	}
	a := &Aggregate{Input: set, Group: set.Columns[:len(out)]}
	for i, c := range out {
		if shown := b.paddedColumns[c.id]; shown != 0 { // equal rows may differ in trailing blanks
			longest := Aggregation{ID: b.newID(), Func: longestText, Args: []*Expr{columnRef(shown, value.Type{Kind: value.Text})}}
			a.Aggs, b.paddedColumns[out[i].id] = append(a.Aggs, longest), longest.ID
		}
	}
	return a, out, nil
}

// literalOf returns the literal that a column has in all rows, nil if there is none.
func literalOf(r Rel, id ID) *Expr {
	if p, ok := r.(*Project); ok {
		for _, c := range p.Columns {
			if c.ID == id && c.Expr.Op == Constant {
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

// values binds a VALUES list.
func (b *binder) values(s *scope, lists []*pgquery.Node) (Rel, []namedColumn, error) {
	rows := make([][]*Expr, len(lists))
	in := &scope{outer: s.outer, ctes: s.ctes, place: "VALUES"}
	for i, n := range lists {
		for _, item := range n.GetList().GetItems() {
			e, err := b.expr(in, item)
			if err != nil {
				return nil, nil, err
			}
			rows[i] = append(rows[i], e)
		}
		if len(rows[i]) != len(rows[0]) {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, "VALUES lists must all be the same length")
		}
	}
	v := &Values{Rows: rows}
	out := make([]namedColumn, len(rows[0]))
	for i := range out {
		column := make([]*Expr, len(rows))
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
