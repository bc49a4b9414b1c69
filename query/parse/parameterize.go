package parse

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// Parameterize replaces constants in a syntax tree by parameters, numbered from first, so that statements that
// differ only in constants share a plan. It returns the position of each constant.
//
// It keeps constants that affect the plan or the result type: positions in ORDER BY, GROUP BY and DISTINCT ON,
// type modifiers, units of intervals, the field of EXTRACT and similar functions, those by which ON CONFLICT infers an index,
// limits of subqueries, and those that can be part of a grouping expression of a query with grouping sets.
func Parameterize(n *pgquery.Node, first int) []LiftedConstant {
	return ParameterizeExcept(n, first, nil)
}

// ParameterizeExcept is Parameterize, except that it keeps the constants for which stays returns true by their position and whether
// they are in a WHERE clause. stays may be nil.
func ParameterizeExcept(n *pgquery.Node, first int, stays func(at int, where bool) bool) []LiftedConstant {
	l := parameterizer{next: first, stays: stays}
	l.visitNode(n)
	return l.lifted
}

// A LiftedConstant is the position of a replaced constant, in bytes from 0. For a Negative one it is the
// position of the minus sign, before the constant: see [Constant.Negative].
type LiftedConstant struct {
	At       int
	Negative bool
	// Where says that it is in a WHERE clause.
	Where bool
}

type parameterizer struct {
	next    int
	lifted  []LiftedConstant
	queries int // nesting depth of queries
	where   int // nesting depth of WHERE clauses
	stays   func(at int, where bool) bool
}

// visitNode replaces a node by a parameter if it is a constant that may be lifted, and otherwise visits its children. It
// skips type names, and constants that must stay: see Parameterize.
func (l *parameterizer) visitNode(n *pgquery.Node) {
	if n == nil {
		return
	}
	switch of := n.Node.(type) {
	case *pgquery.Node_AConst:
		c := of.AConst
		negative := c.GetIval().GetIval() < 0 || strings.HasPrefix(c.GetFval().GetFval(), "-")
		switch c.Val.(type) {
		case *pgquery.A_Const_Ival, *pgquery.A_Const_Fval, *pgquery.A_Const_Sval:
			if l.stays != nil && l.stays(int(c.Location), l.where > 0) {
				return
			}
			n.Node = &pgquery.Node_ParamRef{ParamRef: &pgquery.ParamRef{Number: int32(l.next), Location: c.Location}}
			l.next++
			l.lifted = append(l.lifted, LiftedConstant{int(c.Location), negative, l.where > 0})
		}
		return
	case *pgquery.Node_FuncCall:
		// The year of extract(year from x) is a word of the text, and no constant.
		f := of.FuncCall
		name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
		extract := f.Funcformat == pgquery.CoercionForm_COERCE_SQL_SYNTAX && name == "extract"
		if extract || (name == "date_trunc" || name == "date_part") && len(f.Args) == 2 && f.Args[0].GetAConst() != nil {
			for _, arg := range f.Args[1:] {
				l.visitNode(arg)
			}
			return
		}
	case *pgquery.Node_CoalesceExpr: // what follows a constant must not be computed
		args := of.CoalesceExpr.Args
		for i, arg := range args {
			if arg.GetAConst() == nil || i == len(args)-1 {
				l.visitNode(arg)
			}
		}
		return
	case *pgquery.Node_TypeName:
		return
	case *pgquery.Node_TypeCast:
		t := of.TypeCast.TypeName
		name := t.Names[len(t.Names)-1].GetString_().GetSval()
		names := len(t.GetArrayBounds()) > 0 && strings.HasPrefix(name, "reg") // '{int,text}'::regtype[]
		if len(t.GetTypmods()) == 0 && !names && name != "bpchar" || of.TypeCast.Arg.GetAConst() == nil {
			l.visitNode(of.TypeCast.Arg)
		}
		return
	case *pgquery.Node_SortBy:
		if of.SortBy.Node.GetAConst() == nil {
			l.visitNode(of.SortBy.Node)
		}
		return
	}
	l.visitFields(n.ProtoReflect())
}

// clausesWithoutGroups are the fields of a SELECT that cannot refer to its grouping expressions.
var clausesWithoutGroups = []protoreflect.Name{"with_clause", "from_clause", "where_clause", "limit_count", "limit_offset"}

// visitFields visits the fields of a message, except those whose constants must stay.
func (l *parameterizer) visitFields(m protoreflect.Message) {
	query, _ := m.Interface().(*pgquery.SelectStmt)
	if query != nil {
		l.queries++
		defer func() { l.queries-- }()
	}
	if _, arbiter := m.Interface().(*pgquery.InferClause); arbiter {
		return
	}
	// With two different parameters, SELECT a + 1 would not be the expression of ROLLUP (a + 1, a), but be computed from a.
	sets := slices.ContainsFunc(query.GetGroupClause(), func(n *pgquery.Node) bool { return n.GetGroupingSet() != nil })
	for field, child := range syntaxtree.Children(m) {
		n, _ := child.Interface().(*pgquery.Node)
		switch {
		case l.queries > 1 && (field == "limit_count" || field == "limit_offset"):
		case sets && !slices.Contains(clausesWithoutGroups, field):
		case (field == "group_clause" || field == "distinct_clause") && n.GetAConst() != nil:
		case field == "where_clause":
			l.where++
			l.visit(child)
			l.where--
		default:
			l.visit(child)
		}
	}
}

// visit dispatches a message to visitNode or visitFields. It skips type names.
func (l *parameterizer) visit(m protoreflect.Message) {
	switch of := m.Interface().(type) {
	case *pgquery.Node:
		l.visitNode(of)
	case *pgquery.TypeName:
	default:
		l.visitFields(m)
	}
}
