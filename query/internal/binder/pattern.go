package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// likes maps the operators that the grammar uses for LIKE and ILIKE to functions.
var likes = map[string]string{"~~": "like", "!~~": "like", "~~*": "ilike", "!~~*": "ilike"}

// like binds LIKE, ILIKE and their negations.
func (b *binder) like(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	if isArray(left) || isArray(right) {
		return nil, errNoOperator(name, left, right, at)
	}
	args := []*plan.Expr{left, right}
	if right.Op == plan.Call && right.Func.Name == "like_escape" { // LIKE ... ESCAPE
		args = append(args[:1], right.Args...)
	}
	e, err := b.callFunction(likes[name], args, at)
	if err == nil && name[0] == '!' {
		e = plan.Negation(e)
	}
	return e, err
}

// similar binds SIMILAR TO with a constant pattern, which it translates to a regular expression.
//
// The grammar has already turned it into a regular expression match with a call of similar_to_escape, whose arguments are
// the pattern and the escape character.
func (b *binder) similar(s *scope, x *pgquery.A_Expr, name string) (*plan.Expr, error) {
	left, err := b.expr(s, x.Lexpr)
	if err != nil {
		return nil, err
	}
	words := []string{"", `\`}
	for i, n := range x.Rexpr.GetFuncCall().GetArgs() {
		e, err := b.expr(s, n)
		if err != nil {
			return nil, err
		}
		if e.Op != plan.Constant || i > 1 || !isUntyped(e) && !plan.IsString(e.Type) {
			return nil, b.unsupported(x, "SIMILAR TO with a non-constant pattern")
		}
		if e.Value.IsNull() {
			return &plan.Expr{Op: plan.Constant, Type: plan.Boolean, At: e.At}, nil
		}
		words[i] = plan.Convert(e, value.Type{Kind: value.Text}).Value.Text()
	}
	at := b.positionOf(x.Location)
	pattern, err := function.Similar(words[0], words[1])
	if err != nil {
		return nil, atPosition(err, at)
	}
	match := "~"
	if left.Kind() == value.CIText {
		match = "~*"
	}
	e, err := b.callFunction(match, []*plan.Expr{left, {Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: value.NewText(pattern), At: at}}, at)
	if err == nil && name[0] == '!' {
		e = plan.Negation(e)
	}
	return e, err
}
