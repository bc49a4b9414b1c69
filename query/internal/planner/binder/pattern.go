package binder

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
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

// foldSimilar computes the regular expression for a constant pattern of SIMILAR TO, so that nodes without similar_to_escape can match it.
// The grammar has put that call around the pattern and the escape character.
func foldSimilar(call *plan.Expr) (*plan.Expr, error) {
	var args []value.Value
	for _, a := range call.Args {
		if a.Op != plan.Constant {
			return call, nil
		}
		args = append(args, a.Value)
	}
	pattern, err := call.Apply(args)
	return &plan.Expr{Op: plan.Constant, Type: call.Type, Value: pattern, At: call.At}, atPosition(err, call.At)
}
