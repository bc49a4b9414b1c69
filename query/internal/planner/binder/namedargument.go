package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// arguments binds the arguments of a function, some of which can be named, as in make_interval(days => 3). Omitted ones
// get their defaults.
func (b *binder) arguments(s *scope, name string, list []*pgquery.Node) ([]*plan.Expr, error) {
	args, err := b.wholeArguments(s, name, list)
	for i := range args {
		args[i] = asOperand(args[i])
	}
	return args, err
}

// wholeArguments is arguments with their domains and collations.
func (b *binder) wholeArguments(s *scope, name string, list []*pgquery.Node) ([]*plan.Expr, error) {
	args := make([]*plan.Expr, 0, len(list))
	names := function.ParameterNames(name)
	for _, n := range list {
		at, arg := len(args), n
		if named := n.GetNamedArgExpr(); named != nil {
			if at, arg = slices.Index(names, named.Name), named.Arg; at < 0 {
				return nil, b.unsupported(n, "an argument named "+named.Name+" of function "+name)
			}
		}
		for len(args) <= at {
			args = append(args, nil)
		}
		if args[at] != nil {
			return nil, sqlstate.New(sqlstate.SyntaxError, "argument name %q used more than once", names[at]).At(b.positionOf(n.GetNamedArgExpr().Location))
		}
		var err error
		if args[at], err = b.wholeExpr(s, arg); err != nil {
			return nil, err
		}
	}
	if name == "make_interval" {
		for len(args) < len(names) {
			args = append(args, nil)
		}
	}
	for i, a := range args {
		if a != nil {
			continue
		}
		text, ok := parameterDefaults[names[i]]
		if name == "make_interval" {
			text, ok = "0", true
		}
		if !ok {
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "function %s without the argument %s does not exist", name, names[i])
		}
		args[i] = &plan.Expr{Op: plan.Constant, Value: value.NewText(text)}
	}
	return args, nil
}

// parameterDefaults has the literals for omitted arguments that others can follow, by the parameter's name.
var parameterDefaults = map[string]string{"vars": "{}", "create_if_missing": "true"}

// zonedFunction binds the forms of to_timestamp and make_timestamptz that depend on the time zone. It
// returns nil for other calls.
func (b *binder) zonedFunction(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	var e *plan.Expr
	var err error
	switch {
	case name == "to_timestamp" && len(args) == 2:
		return b.callFunction(function.TimestampOfText, append(args, plan.TextConstant("UTC")), at) // see InTimeZone
	case name == "make_timestamptz" && len(args) == 6:
		e, err = b.callFunction("make_timestamp", args, at)
	case name == "make_timestamptz" && len(args) == 7:
		var zone *plan.Expr
		if zone, err = b.callFunction(function.POSIXZone, args[6:], at); err != nil {
			return nil, errNoFunction(name, args, at)
		}
		if e, err = b.callFunction("make_timestamp", args[:6], at); err == nil {
			e, err = b.callFunction("timezone", []*plan.Expr{zone, e}, at)
		}
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return plan.Convert(e, value.Type{Kind: value.TimestampTZ}), nil
}
