package candidates

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/parse"
)

// expressions analyzes the subqueries in expressions, and the orderings that window functions, min and max need.
func (a *analysis) expressions(s *scope, list ...*pgquery.Node) {
	for _, n := range list {
		if n == nil {
			continue
		}
		parse.Walk(n.ProtoReflect(), func(node any) bool {
			switch x := node.(type) {
			case *pgquery.SubLink:
				outputs := a.statement(x.Subselect, s)
				if left := s.key(x.Testexpr); x.SubLinkType == pgquery.SubLinkType_ANY_SUBLINK && len(outputs) == 1 {
					addJoin(left, outputs[0].ref)
					addJoin(outputs[0], left.ref)
				}
				return false
			case *pgquery.FuncCall:
				if _, name := parse.QualifiedName(x.Funcname); x.Over != nil {
					s.ordering(x.Over.OrderClause, nil)
				} else if (name == "min" || name == "max") && len(x.Args) == 1 {
					if k := s.key(x.Args[0]); k.ref != nil {
						k.ref.orderings = append(k.ref.orderings, []string{k.sql})
					}
				}
			}
			return true
		})
	}
}

// ordering notes an ORDER BY whose keys all belong to one table. An index can be read backwards, so only mixed directions need DESC.
func (s *scope) ordering(list []*pgquery.Node, outputs []column) {
	var keys []string
	var ref *reference
	for _, n := range list {
		by := n.GetSortBy()
		k := s.key(by.Node)
		if position := int(by.Node.GetAConst().GetIval().GetIval()); position > 0 && position <= len(outputs) {
			k = outputs[position-1]
		} else if fields := by.Node.GetColumnRef().GetFields(); len(fields) == 1 {
			if i := slices.IndexFunc(outputs, func(c column) bool { return c.name == fields[0].GetString_().GetSval() }); i >= 0 {
				k = outputs[i]
			}
		}
		if k.ref == nil || ref != nil && k.ref != ref {
			return
		}
		if isDescending(n) != isDescending(list[0]) {
			k.sql += " DESC"
		}
		ref, keys = k.ref, append(keys, k.sql)
	}
	if ref != nil {
		ref.orderings = append(ref.orderings, keys)
	}
}

func isDescending(n *pgquery.Node) bool {
	return n.GetSortBy().SortbyDir == pgquery.SortByDir_SORTBY_DESC
}

// columnsOf returns the columns of this query level in an expression, and whether it has a parameter or a subquery.
func (s *scope) columnsOf(n *pgquery.Node) (all []column, varies bool) {
	if n == nil {
		return nil, false
	}
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		switch x := node.(type) {
		case *pgquery.ColumnRef:
			if c, isOuter := s.resolve(x); isOuter {
				varies = true
			} else {
				all = append(all, c)
			}
		case *pgquery.ParamRef:
			varies = true
		case *pgquery.SubLink:
			varies = true
			return false
		}
		return true
	})
	return all, varies
}

// key returns an expression as the key of an index: a column, or a function or a JSON field of one. It has no reference otherwise.
func (s *scope) key(n *pgquery.Node) column {
	columns, varies := s.columnsOf(n)
	if varies || len(columns) != 1 || columns[0].ref == nil {
		return column{}
	}
	k := columns[0]
	if n.GetColumnRef() != nil {
		return k
	}
	if n.GetFuncCall() == nil && n.GetTypeCast() == nil && !strings.HasPrefix(operatorOf(n.GetAExpr()), "->") {
		return column{}
	}
	n = proto.CloneOf(n)
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		if x, ok := node.(*pgquery.ColumnRef); ok {
			name := k.ref.table.columns[slices.IndexFunc(k.ref.table.columns, func(name string) bool { return k.ref.table.quoted[name] == k.sql })]
			x.Fields = []*pgquery.Node{pgquery.MakeStrNode(name)}
		}
		return true
	})
	sql, err := parse.Expression(n)
	if k.sql = "(" + sql + ")"; err != nil {
		return column{}
	}
	return k
}

func operatorOf(x *pgquery.A_Expr) string {
	if x == nil {
		return ""
	}
	_, name := parse.QualifiedName(x.Name)
	return name
}

// condition analyzes a WHERE or ON clause.
func (a *analysis) condition(s *scope, n *pgquery.Node) {
	a.expressions(s, n)
	s.predicate(n, false)
}

// predicate notes the comparisons that an index can serve. inOr says that they are alternatives.
func (s *scope) predicate(n *pgquery.Node, inOr bool) {
	switch x := n.GetNode().(type) {
	case *pgquery.Node_BoolExpr:
		for _, arg := range x.BoolExpr.Args {
			if x.BoolExpr.Boolop != pgquery.BoolExprType_NOT_EXPR {
				s.predicate(arg, inOr || x.BoolExpr.Boolop == pgquery.BoolExprType_OR_EXPR)
			} else if arg.GetColumnRef() != nil {
				s.predicate(arg, inOr)
			}
		}
	case *pgquery.Node_ColumnRef: // a boolean
		s.comparison(n, "=", nil, inOr)
	case *pgquery.Node_NullTest:
		if x.NullTest.Nulltesttype == pgquery.NullTestType_IS_NULL {
			s.comparison(x.NullTest.Arg, "=", nil, inOr)
		}
	case *pgquery.Node_AExpr:
		e, operator := x.AExpr, operatorOf(x.AExpr)
		switch {
		case e.Kind == pgquery.A_Expr_Kind_AEXPR_OP:
			s.comparison(e.Lexpr, operator, e.Rexpr, inOr)
			s.comparison(e.Rexpr, operator, e.Lexpr, inOr)
		case (e.Kind == pgquery.A_Expr_Kind_AEXPR_IN || e.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ANY) && operator == "=":
			s.comparison(e.Lexpr, "in", e.Rexpr, inOr)
		case e.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN:
			s.comparison(e.Lexpr, "<", e.Rexpr, inOr)
		case e.Kind == pgquery.A_Expr_Kind_AEXPR_LIKE && operator == "~~" && !strings.HasPrefix(e.Rexpr.GetAConst().GetSval().GetSval(), "%"):
			s.comparison(e.Lexpr, "like", e.Rexpr, inOr)
		}
	}
}

// comparison notes that a key is compared with a value, unless that depends on the key's own table.
func (s *scope) comparison(left *pgquery.Node, operator string, value *pgquery.Node, inOr bool) {
	k := s.key(left)
	others, _ := s.columnsOf(value)
	r := k.ref
	if r == nil || slices.ContainsFunc(others, func(c column) bool { return c.ref == r }) {
		return
	}
	var list *[]string
	switch operator {
	case "=":
		list = &r.equal
	case "in":
		list = &r.lists
	case "<", "<=", ">", ">=":
		list = &r.ranges
	case "like":
		list, k.sql = &r.ranges, k.sql+" text_pattern_ops"
	case "@>", "&&", "@@", "?", "?|", "?&":
		list = &r.inverted
	default:
		return
	}
	switch {
	case inOr && list != &r.inverted:
		r.alternatives = appendNew(r.alternatives, k.sql)
	case operator == "=" && len(others) > 0:
		addJoin(k, others[0].ref)
	default:
		*list = appendNew(*list, k.sql)
	}
}

// addJoin notes that a key is equal to a value of another table. other is nil for a computed value.
func addJoin(k column, other *reference) {
	if k.ref == nil {
		return
	}
	i := slices.IndexFunc(k.ref.joins, func(j join) bool { return j.other == other })
	if i < 0 {
		i, k.ref.joins = len(k.ref.joins), append(k.ref.joins, join{other: other})
	}
	k.ref.joins[i].keys = appendNew(k.ref.joins[i].keys, k.sql)
}
