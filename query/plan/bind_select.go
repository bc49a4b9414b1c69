package plan

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// selectStatement binds a SELECT without set operations. Only the outermost one can lock rows.
func (b *binder) selectStatement(around *scope, s *pgquery.SelectStmt, loose, outermost bool) (Rel, []namedColumn, error) {
	in := &scope{outer: around.outer, ctes: around.ctes}
	rel, err := b.fromAll(in, s.FromClause)
	if err != nil {
		return nil, nil, err
	}
	g := &groups{binder: b}
	in.groups = g
	if err := b.windowClause(in, s.WindowClause); err != nil {
		return nil, nil, err
	}
	var rows seriesCollector
	in.series = &rows
	targets, err := b.targets(in, s.TargetList)
	in.series = nil
	if err != nil {
		return nil, nil, err
	}
	if s.WhereClause != nil {
		in.groups, in.place = nil, "WHERE"
		where, err := b.selectingRows(s.WhereClause)
		if err != nil {
			return nil, nil, err
		}
		cond, err := b.condition(in, where, "WHERE")
		if err != nil {
			return nil, nil, err
		}
		rel = &Filter{rel, cond}
		in.groups, in.place = g, ""
	}
	if err := b.typeInsertedParams(s, targets); err != nil {
		return nil, nil, err
	}
	if err := b.groupBy(in, g, s, targets); err != nil {
		return nil, nil, err
	}
	var having *Expr
	if s.HavingClause != nil {
		g.used, g.place = true, "HAVING"
		if having, err = b.condition(in, s.HavingClause, "HAVING"); err != nil {
			return nil, nil, err
		}
		g.place = ""
	}
	if rows.series != nil {
		if g.used {
			return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "functions that return rows are not supported beside groups")
		}
		rel = rows.addSeries(rel)
	}
	out := make([]namedColumn, len(targets))
	for i, t := range targets {
		out[i] = namedColumn{name: t.name, id: b.newID(), typ: t.expr.Type, from: in.origin(t.expr)}
	}
	exprs := make([]*Expr, len(targets))
	for i := range targets {
		exprs[i] = targets[i].expr
	}
	keys, err := b.orderBy(in, s.SortClause, out, exprs)
	if err != nil {
		return nil, nil, err
	}
	on, err := b.distinctOn(in, s.DistinctClause, out, exprs, keys)
	if err != nil {
		return nil, nil, err
	}
	keys = append(keys, on...)
	if g.used {
		// Window functions are computed after grouping.
		all := slices.Clip(exprs)
		g.windows.rewrite(func(e *Expr) *Expr {
			all = append(all, e)
			return e
		})
		if rel, err = g.aggregate(rel, in, having, all, keys); err != nil {
			return nil, nil, err
		}
		next := copy(exprs, all)
		g.windows.rewrite(func(*Expr) *Expr {
			next++
			return all[next-1]
		})
	}
	if len(g.windows.all) > 0 {
		if rows.series != nil {
			return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "functions that return rows are not supported beside window functions")
		}
		rel = g.windows.addWindows(b, rel)
	}
	if err := refuseLocking(s, g.used, rows.series != nil, len(g.windows.all) > 0); err != nil {
		return nil, nil, err
	}
	if len(s.LockingClause) > 0 {
		locks, more, of, err := b.locking(in, s)
		if err != nil {
			return nil, nil, err
		}
		if outermost {
			b.locks, out, exprs = locks, append(out, more...), append(exprs, of...)
		} else {
			b.within = true
		}
	}
	rel, out, err = b.project(rel, out, exprs, keys, distinctness{len(s.DistinctClause) > 0 && len(on) == 0, len(on)})
	for i := range targets {
		if loose && unknown(targets[i].expr) && targets[i].expr.Op == Constant {
			out[i].typ = value.Type{}
		}
	}
	return rel, out, err
}

// fromAll binds a FROM clause. Without one the result has one row without columns.
func (b *binder) fromAll(s *scope, list []*pgquery.Node) (Rel, error) {
	if len(list) == 0 {
		return &Values{Rows: [][]*Expr{{}}}, nil
	}
	var rel Rel
	for _, n := range list {
		next, sources, err := b.from(s, n)
		if err != nil {
			return nil, err
		}
		if s.sources = append(s.sources, sources...); rel == nil {
			rel = next
			continue
		}
		if err := refuseDuplicates(s.sources); err != nil {
			return nil, err
		}
		rel = &Join{Left: rel, Right: next, Lateral: lateral(rel, next)}
	}
	return rel, nil
}

// A target is an item of a SELECT list.
type target struct {
	name string
	expr *Expr
}

// targets binds a SELECT list or a RETURNING clause.
func (b *binder) targets(s *scope, list []*pgquery.Node) (out []target, err error) {
	for _, n := range list {
		t := n.GetResTarget()
		if source, ok := star(t.Val); ok {
			b.names.begin(t.Val.GetColumnRef())
			more, err := b.expandStar(s, source, b.positionOf(t.Location))
			b.names.end()
			if err != nil {
				return nil, err
			}
			out = append(out, more...)
			continue
		}
		e, err := b.expr(s, t.Val)
		if err != nil {
			return nil, err
		}
		name := t.Name
		if name == "" {
			name = defaultName(t.Val)
		}
		out = append(out, target{name, e})
	}
	if len(out) > maxColumns {
		return nil, sqlstate.New(sqlstate.TooManyColumns, "target lists can have at most %d entries", maxColumns)
	}
	return out, nil
}

// star reports whether an item is * or t.*, and returns the table name.
func star(n *pgquery.Node) (source string, ok bool) {
	fields := n.GetColumnRef().GetFields()
	if len(fields) == 0 || fields[len(fields)-1].GetAStar() == nil {
		return "", false
	}
	if len(fields) > 1 {
		source = fields[len(fields)-2].GetString_().GetSval()
	}
	if len(fields) > 2 {
		source = schemaPrefix(fields[len(fields)-3].GetString_().GetSval(), source)
	}
	return source, true
}

// expandStar returns the columns of * or t.*.
func (b *binder) expandStar(s *scope, source string, at int) (out []target, err error) {
	known, around := false, s
	for source != "" && around.outer != nil && !around.hasSource(source) {
		around.correlated, around = true, around.outer
	}
	if err := refuseAmbiguous(around.sources, source, at); err != nil {
		return nil, err
	}
	for _, from := range around.sources {
		if source != "" && !from.isNamed(source) {
			continue
		}
		known = true
		for _, c := range from.columns {
			if c.isVisible(source) {
				b.refersTo(&c)
				b.names.resolve(s, around, from, &c)
				out = append(out, target{c.name, &Expr{Op: Column, Type: c.typ, ID: c.id, At: at}})
			}
		}
	}
	switch {
	case !known && source != "":
		return nil, noSource(s, source, at)
	case !known:
		return nil, sqlstate.New(sqlstate.SyntaxError, "SELECT * with no tables specified is not valid").At(at)
	}
	return out, nil
}

func (s *scope) hasSource(name string) bool {
	return slices.ContainsFunc(s.sources, func(from *source) bool { return from.isNamed(name) })
}

// defaultName returns the name of a result column without an alias.
func defaultName(n *pgquery.Node) string {
	name, _ := inferredName(n)
	return cmp.Or(name, "?column?")
}

// inferredName returns the column name that PostgreSQL derives from an expression, empty if there is none. A
// weak name, that of a type or of CASE, gives way to the name of an inner expression.
func inferredName(n *pgquery.Node) (name string, weak bool) {
	last := func(list []*pgquery.Node) string { return list[len(list)-1].GetString_().GetSval() }
	inner := func(n *pgquery.Node, or string) (string, bool) {
		if n != nil {
			if name, weak := inferredName(n); name != "" && !weak {
				return name, false
			}
		}
		return or, true
	}
	switch n := n.GetNode().(type) {
	case *pgquery.Node_ColumnRef:
		return last(n.ColumnRef.Fields), false
	case *pgquery.Node_FuncCall:
		return last(n.FuncCall.Funcname), false
	case *pgquery.Node_AIndirection:
		if name := last(n.AIndirection.Indirection); name != "" {
			return name, false
		}
		return inferredName(n.AIndirection.Arg)
	case *pgquery.Node_CollateClause:
		return inferredName(n.CollateClause.Arg)
	case *pgquery.Node_AArrayExpr:
		return "array", false
	case *pgquery.Node_TypeCast:
		return inner(n.TypeCast.Arg, last(n.TypeCast.TypeName.Names))
	case *pgquery.Node_CaseExpr:
		return inner(n.CaseExpr.Defresult, "case")
	case *pgquery.Node_CoalesceExpr:
		return "coalesce", false
	case *pgquery.Node_MinMaxExpr:
		if n.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return "greatest", false
		}
		return "least", false
	case *pgquery.Node_SqlvalueFunction:
		return clockNames[n.SqlvalueFunction.Op] + sessionNames[n.SqlvalueFunction.Op], false
	case *pgquery.Node_AExpr:
		if n.AExpr.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", false
		}
	case *pgquery.Node_SubLink:
		switch n.SubLink.SubLinkType {
		case pgquery.SubLinkType_EXISTS_SUBLINK:
			return "exists", false
		case pgquery.SubLinkType_ARRAY_SUBLINK:
			return "array", false
		case pgquery.SubLinkType_EXPR_SUBLINK:
			s := n.SubLink.Subselect.GetSelectStmt()
			for s.GetLarg() != nil {
				s = s.Larg
			}
			if list := s.GetTargetList(); len(list) > 0 {
				if t := list[0].GetResTarget(); t.Name != "" {
					return t.Name, false
				} else if t.Val != nil {
					return defaultName(t.Val), false
				}
			}
		}
	}
	return "", false
}

// orderBy binds an ORDER BY clause. A key is a result column, by name or number, or an expression. exprs are the
// expressions of the result; nil means that keys can only refer to the result.
func (b *binder) orderBy(s *scope, list []*pgquery.Node, out []namedColumn, exprs []*Expr) (keys []Key, err error) {
	for _, n := range list {
		by := n.GetSortBy()
		e, err := b.outputOrExpr(s, by.Node, out, exprs, "ORDER BY", true)
		if err != nil {
			return nil, err
		}
		k, err := b.sortKey(n, e)
		if err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// sortKey returns a sort key with the direction and the order of nulls that the clause has.
func (b *binder) sortKey(n *pgquery.Node, e *Expr) (Key, error) {
	k, by := Key{Expr: b.unknownAsText(e)}, n.GetSortBy()
	if err := checkOrder(e); err != nil {
		return k, err
	}
	switch by.SortbyDir {
	case pgquery.SortByDir_SORTBY_DESC:
		k.Desc, k.First = true, true
	case pgquery.SortByDir_SORTBY_USING:
		return k, b.unsupported(n, "ORDER BY USING")
	}
	switch by.SortbyNulls {
	case pgquery.SortByNulls_SORTBY_NULLS_FIRST:
		k.First = true
	case pgquery.SortByNulls_SORTBY_NULLS_LAST:
		k.First = false
	}
	return k, nil
}

// outputOrExpr binds an item of ORDER BY or GROUP BY: the number or the name of a result column, or an
// expression. first says that a result column takes precedence over an input column of the same name.
func (b *binder) outputOrExpr(s *scope, n *pgquery.Node, out []namedColumn, exprs []*Expr, clause string, first bool) (*Expr, error) {
	result := func(i int) *Expr {
		if exprs != nil {
			return exprs[i]
		}
		return &Expr{Op: Column, Type: out[i].typ, ID: out[i].id}
	}
	if c := n.GetAConst(); c != nil {
		i, ok := c.Val.(*pgquery.A_Const_Ival)
		at := b.positionOf(c.Location)
		if !ok {
			return nil, sqlstate.New(sqlstate.SyntaxError, "non-integer constant in %s", clause).At(at)
		}
		number := int(i.Ival.GetIval())
		if number < 1 || number > len(out) {
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "%s position %d is not in select list", clause, number).At(at)
		}
		return result(number - 1), nil
	}
	ref := n.GetColumnRef()
	if ref == nil || len(ref.Fields) != 1 || ref.Fields[0].GetString_() == nil {
		return b.expr(s, n)
	}
	name := ref.Fields[0].GetString_().Sval
	if !first && hasColumn(s.sources, name) {
		return b.expr(s, n)
	}
	found := -1
	for i := range out {
		if out[i].name != name {
			continue
		}
		if found >= 0 && !result(found).Same(result(i)) {
			return nil, sqlstate.New(sqlstate.AmbiguousColumn, "%s %q is ambiguous", clause, name).At(b.positionOf(ref.Location))
		}
		found = i
	}
	if found >= 0 {
		return result(found), nil
	}
	return b.expr(s, n)
}

// A distinctness says which rows count as duplicates: those with equal results, or with equal values of the last sort keys, which are
// for DISTINCT ON alone.
type distinctness struct {
	results bool
	keys    int
}

// project computes the columns of the result. It removes duplicates, and sorts the rows.
func (b *binder) project(rel Rel, out []namedColumn, exprs []*Expr, keys []Key, distinct distinctness) (Rel, []namedColumn, error) {
	p := &Project{Input: rel}
	for i, e := range exprs {
		e = b.unknownAsText(e)
		out[i].typ = e.Type
		p.Columns = append(p.Columns, Computed{out[i].id, e})
	}
	// A sort key is a column of the result, or an additional one that is removed afterwards.
	more := false
	keys = slices.Clone(keys)
	for i, k := range keys {
		at := slices.IndexFunc(p.Columns, func(c Computed) bool { return c.Expr.Same(k.Expr) })
		if at < 0 && distinct.results {
			return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list").At(k.Expr.At)
		}
		if at < 0 {
			at, more = len(p.Columns), true
			p.Columns = append(p.Columns, Computed{b.newID(), k.Expr})
		}
		keys[i].Expr = &Expr{Op: Column, Type: k.Expr.Type, ID: p.Columns[at].ID}
	}
	rel = p
	if distinct.results {
		for _, e := range exprs {
			if err := checkEquality(e); err != nil {
				return nil, nil, err
			}
		}
		rel = &Aggregate{Input: rel, Group: p.Outputs()}
	}
	if n := len(keys) - distinct.keys; distinct.keys > 0 {
		rel, keys, more = b.firstOfEach(rel, keys[n:], keys[:n]), keys[:n], true
	}
	if len(keys) > 0 {
		rel = &Sort{rel, keys}
	}
	if more {
		last := &Project{Input: rel}
		for i := range out {
			last.Columns = append(last.Columns, Computed{out[i].id, &Expr{Op: Column, Type: out[i].typ, ID: out[i].id}})
		}
		rel = last
	}
	return rel, out, nil
}
