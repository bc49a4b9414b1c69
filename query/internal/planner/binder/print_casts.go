package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// compared returns the operands of a comparison with their implicit casts.
func (t *boundTree) compared(left, right *pgquery.Node) (_, _ *pgquery.Node) {
	if t.binder.bound[left] == nil || t.binder.bound[right] == nil { // rows, which are compared by their fields
		return left, right
	}
	l, r, err := t.binder.convertOperands(asOperand(t.binder.bound[left]), asOperand(t.binder.bound[right]), "=", 0)
	if err != nil {
		return left, right
	}
	if l.Type.Fixed != r.Type.Fixed && plan.IsString(l.Type) { // a char(n) is stored as the text that it is compared as
		return t.operand(left, value.Type{Kind: value.Text}), t.operand(right, value.Type{Kind: value.Text})
	}
	return t.operand(left, l.Type), t.operand(right, r.Type)
}

// argument returns an argument of a function or an operator with its implicit cast. call is the bound parent, in which the
// converted argument is the topmost expression with the argument's position.
func (t *boundTree) argument(n *pgquery.Node, call *plan.Expr) *pgquery.Node {
	e := t.binder.bound[n]
	if e == nil || e.At == 0 {
		return n
	}
	for queue := []*plan.Expr{call}; len(queue) > 0; queue = append(queue[1:], queue[0].Args...) {
		parent := queue[0]
		i := slices.IndexFunc(parent.Args, func(arg *plan.Expr) bool { return arg.At == e.At })
		if i < 0 {
			continue
		}
		switch to := parent.Args[i].Type; {
		case parent.Op != plan.Call:
		case parent.Func.Kind(i) == value.Null && parent.Func.More: // any type, also unknown
			return n
		case parent.Func.Kind(i) == value.Null: // polymorphic
			return t.typedLiteral(n, to)
		case isUntyped(e) && to == value.Type{Kind: value.Int8}: // some functions take a bigint where PostgreSQL's take an integer
			return n
		case plan.IsChar(e.Type) && (slices.Contains(charOperators, parent.Func.Name) || strings.HasSuffix(parent.Func.Name, "length")):
			return n
		case to.Fixed && parent.Func.Kind(i) == value.Text:
			return t.operand(n, value.Type{Kind: value.Text})
		}
		return t.operand(n, parent.Args[i].Type)
	}
	return n
}

// operand is converted for an operand, with only the casts that PostgreSQL needs too. It has operators for mixed integers, floats and
// times, and for a text with any other type.
func (t *boundTree) operand(n *pgquery.Node, to value.Type) *pgquery.Node {
	from := t.binder.bound[n].Type
	isExact := from.Kind.Integer() || from.Kind == value.Numeric
	switch to = operandType(to); {
	case from.Kind == value.Null:
	case isExact && to.Kind.Number() && !to.Kind.Integer():
	case plan.IsString(from) && plan.IsString(to) && from.OID == 0:
	default:
		to = from.Base()
	}
	return t.converted(n, to)
}

// operandType returns the type whose operators a type uses.
func operandType(t value.Type) value.Type {
	if t.Varying() {
		return value.Type{Kind: value.Text}
	}
	return t.Base()
}

// converted returns an expression with a cast to a type without modifiers, unless it has that type.
func (t *boundTree) converted(n *pgquery.Node, to value.Type) *pgquery.Node {
	e := t.binder.bound[n]
	switch {
	case e == nil || isUntyped(e):
		return t.typedLiteral(n, to)
	case system.TypeOID(e.Type) == system.TypeOID(to) && e.Type.Domain == to.Domain:
		return n
	}
	return castNode(n, to)
}

func (t *boundTree) convertAll(list []*pgquery.Node, to value.Type) {
	for i, n := range list {
		list[i] = t.converted(n, to)
	}
}

// explicitCast returns the replacement for a TypeCast. A cast of literals becomes constants, and one that does nothing disappears.
func (t *boundTree) explicitCast(n *pgquery.Node) *pgquery.Node {
	c, to := n.GetTypeCast(), t.binder.bound[n].Type
	items := c.Arg.GetAArrayExpr().GetElements()
	switch from := t.binder.bound[c.Arg]; {
	case len(c.TypeName.Typmods) > 0, t.binder.formerTypes && plan.IsString(to):
	case to.Domain != 0:
		c.Arg = t.typedLiteral(c.Arg, to)
	case isUntypedLiteral(c.Arg) && hasCastName(to):
		return t.typedLiteral(c.Arg, to)
	case from != nil && from.Type == to:
		return c.Arg
	case len(items) > 0 && to.Kind == value.Array && !slices.ContainsFunc(items, func(n *pgquery.Node) bool { return n.GetAConst() == nil }):
		t.convertAll(items, to.ElementType())
		return c.Arg
	}
	return n
}

func isUntypedLiteral(n *pgquery.Node) bool {
	return n.GetAConst().GetSval() != nil || n.GetAConst().GetIsnull()
}

// typedLiteral returns a quoted literal or NULL as a constant of a type. It returns other expressions unchanged.
func (t *boundTree) typedLiteral(n *pgquery.Node, to value.Type) *pgquery.Node {
	switch {
	case !isUntypedLiteral(n) || !hasCastName(to):
		return n
	case n.GetAConst().Isnull, t.literals == asWritten:
		return castNode(n, to)
	}
	return constantNode(n.GetAConst().GetSval().Sval, to)
}

// constantNode returns a constant in the output format of its type, where that depends on no session. As in PostgreSQL, it is quoted
// and cast unless the grammar gives it the right type.
func constantNode(text string, t value.Type) *pgquery.Node {
	literal := pgquery.MakeAConstStrNode(text, -1)
	word, _ := value.ClockWord(text)
	if t.OID != 0 || plan.IsTimestampTZ(t) || plan.DependsOnLocale(text, t) || (plan.HasClock(t) && word != "") {
		return castNode(literal, t)
	}
	v, err := value.Parse(text, withoutModifiers(t))
	if err != nil {
		return castNode(literal, t)
	}
	switch text = v.String(); {
	case t.Kind == value.Bool:
		literal.GetAConst().Val = &pgquery.A_Const_Boolval{Boolval: &pgquery.Boolean{Boolval: v.Bool()}}
		return literal
	case t.Kind == value.Int4 && v.Int() >= 0:
		return pgquery.MakeAConstIntNode(v.Int(), -1)
	case t.Kind == value.Numeric && text[0] != '-' && strings.Contains(text, "."):
		literal.GetAConst().Val = &pgquery.A_Const_Fval{Fval: &pgquery.Float{Fval: text}}
		return literal
	}
	return castNode(pgquery.MakeAConstStrNode(text, -1), t)
}

// hasCastName reports whether stored SQL can name a type.
func hasCastName(t value.Type) bool {
	return plan.ScalarType(t).Kind != value.Null && !t.Anonymous() && !system.IsRowType(t)
}

// castNode adds a cast to a type without its modifiers and its domain.
func castNode(n *pgquery.Node, t value.Type) *pgquery.Node {
	if !hasCastName(t) {
		return n
	}
	return withCast(n, system.QualifiedNameOf(t))
}
