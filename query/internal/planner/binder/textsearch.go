package binder

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// regconfigType is the type of a text search configuration. Its values are the names.
var regconfigType = mustType("regconfig")

// castToConfiguration binds a cast to regconfig.
func (b *binder) castToConfiguration(e *plan.Expr, at int) (*plan.Expr, error) {
	if !isUntyped(e) && !plan.IsString(e.Type) {
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to regconfig", typeText(e.Type)).At(at)
	}
	call, err := b.callTyped(function.SearchConfiguration, []*plan.Expr{e}, regconfigType, at)
	if err != nil || e.Op != plan.Constant {
		return call, err
	}
	v, err := call.Apply([]value.Value{e.Value})
	return &plan.Expr{Op: plan.Constant, Type: regconfigType, Value: v, At: e.At}, atPosition(err, e.At)
}

// textSearchArguments sets the types of literal arguments of text search functions, in place, so that an overload is
// found. A constant may have the cast to regconfig or "char" that pg_dump writes.
func (b *binder) textSearchArguments(name string, args []*plan.Expr) (err error) {
	switch {
	case (name == "ts_rank" || name == "ts_rank_cd") && len(args) > 2 && isUntyped(args[0]) && (len(args) == 4 || args[1].Kind() == value.TSVector || args[2].Kind() == value.TSQuery):
		args[0], err = b.setType(args[0], value.ArrayOf(value.Type{Kind: value.Float4}))
	case hasConfigurationArgument(name, args) && args[0].Op == plan.Constant:
		if args[0], err = b.castToConfiguration(args[0], args[0].At); err == nil {
			args[0] = plan.Convert(args[0], value.Type{Kind: value.Text})
		}
	case name == "setweight" && len(args) > 1 && args[1].Op == plan.Constant && args[1].Type == charType:
		args[1] = plan.Convert(args[1], value.Type{Kind: value.Text})
	}
	return err
}

// hasConfigurationArgument reports whether the first argument of a call is a text search configuration.
func hasConfigurationArgument(name string, args []*plan.Expr) bool {
	switch name {
	case "ts_headline":
		return len(args) == 4 || len(args) == 3 && args[2].Kind() == value.TSQuery
	case "json_to_tsvector", "jsonb_to_tsvector":
		return len(args) == 3
	}
	return len(args) == 2 && (name == "to_tsvector" || strings.HasSuffix(name, "to_tsquery"))
}

// compareQueries returns operands that compare as two values of tsquery do. Those are stored as text, which has another order.
func (b *binder) compareQueries(left, right *plan.Expr, at int) (order, zero *plan.Expr, err error) {
	order, err = b.callFunction(function.CompareQueries, []*plan.Expr{left, right}, at)
	return order, &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 0), At: at}, err
}

// equalityOperand returns what = compares of an expression: the expression itself, unless it is a tsquery.
func equalityOperand(e *plan.Expr) *plan.Expr {
	if e.Kind() != value.TSQuery {
		return e
	}
	return &plan.Expr{Op: plan.Call, Type: e.Type, Func: function.Scalars(function.UnmarkedQuery)[0], Args: []*plan.Expr{e}, At: e.At}
}
