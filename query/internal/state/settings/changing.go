package settings

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A plan usually takes the settings as constant: it has the text style built in, gets the current role as a parameter, and reads a setting once.

// FollowChanges rewrites a bound query, so that the expressions that follow a change of settings, such as set_config, read them for
// each row. It precedes TextStyle.Apply, which then only affects the other expressions, and literals.
func FollowChanges(q *plan.Query) error {
	if plan.CallsBelow(q.Rel)&plan.ChangesSettings == 0 {
		return nil
	}
	facts, firstFact := q.Facts, len(q.Params)-len(q.Facts)+1
	var follow func(e *plan.Expr) *plan.Expr
	follow = func(e *plan.Expr) *plan.Expr {
		if e.Op == plan.Param && e.N >= firstFact && e.N-firstFact < len(facts) && slices.Contains(factsOfSettings, facts[e.N-firstFact]) {
			return &plan.Expr{Op: plan.Call, Type: e.Type, Func: plan.ChangingFact, Args: []*plan.Expr{plan.IntegerConstant(int(facts[e.N-firstFact]))}, At: e.At}
		}
		if e.Op == plan.Cast && e.Kind() == value.TimestampTZ && e.Args[0].Op == plan.Now { // the same instant in all zones
			return e
		}
		c := *e
		c.Args = plan.MapExprs(e.Args, follow)
		if e.Op == plan.Call && e.Func == plan.CurrentSetting {
			c.Func = plan.ChangingSetting
		}
		return inCurrentStyle(&c)
	}
	return plan.FollowSettingChanges(q, follow)
}

// factsOfSettings are the facts that depend on the role or the search path.
var factsOfSettings = []system.Fact{system.User, system.SessionUser, system.Roles, system.CurrentSchema, system.CurrentSchemas}

// styleSettings are those that make a TextStyle.
var styleSettings = [...]string{"timezone", dateStyleSetting, "intervalstyle", "extra_float_digits"}

// unusualStyle differs from the default in each part.
var unusualStyle = Values{"timezone": "Asia/Tokyo", dateStyleSetting: "German, DMY", "intervalstyle": "sql_standard", "extra_float_digits": "0"}

// inCurrentStyle returns e, or if its operator depends on the text style, a call that computes it in the style of the moment. The arguments of the
// call are those of e, the start of the transaction, and the styleSettings.
func inCurrentStyle(e *plan.Expr) *plan.Expr {
	switch e.Op {
	case plan.Cast, plan.Assign:
		if from := e.Args[0]; from.Kind() == value.Text && (from.Op == plan.Constant || from.Op == plan.Param) { // PostgreSQL's parser reads a literal
			return e
		}
	case plan.Call:
		if e.Func.Session || e.Func.User != nil {
			return e
		}
	case plan.Calculate, plan.Now:
	default:
		return e
	}
	o := &styledOperator{operator: *e}
	o.operator.Args = make([]*plan.Expr, len(e.Args))
	for i, a := range e.Args {
		o.operator.Args[i] = plan.ColumnRef(plan.ID(i), a.Type)
	}
	if unusualStyle.TextStyle().ApplyToExpr(&o.operator).Same(&o.operator) {
		return e
	}
	args := append(slices.Clone(e.Args), plan.TransactionStart())
	for _, name := range styleSettings {
		missingOK := &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(false)}
		args = append(args, plan.NewCall(plan.ChangingSetting, plan.TextConstant(name), missingOK))
	}
	f := function.Scalar{Name: "in current style", Result: e.Kind(), Nulls: true, Volatile: true}
	for _, a := range args {
		f.Args = append(f.Args, a.Kind()) // TextStyle.Apply would convert an argument of any kind to text
	}
	return &plan.Expr{Op: plan.Call, Type: e.Type, Func: function.LocalContext(f, o.evaluate), Args: args, At: e.At}
}

// A styledOperator is an expression whose arguments are the columns 0, 1 and so on. The column after them has the start of the transaction.
type styledOperator struct {
	operator plan.Expr
	last     atomic.Pointer[styledExpr] // sessions share the plan
}

// A styledExpr is a styledOperator that is rewritten for some values of the styleSettings.
type styledExpr struct {
	style [len(styleSettings)]string
	expr  *plan.Expr
}

// evaluate implements the call that inCurrentStyle returns.
func (o *styledOperator) evaluate(ctx context.Context, args []value.Value) (value.Value, error) {
	operands, settings := args[:len(o.operator.Args)+1], args[len(o.operator.Args)+1:]
	var style [len(styleSettings)]string
	for i, v := range settings {
		style[i] = v.Text()
	}
	last := o.last.Load()
	if last == nil || last.style != style {
		last = &styledExpr{style, o.rewrite(style)}
		o.last.Store(last)
	}
	columns := make(map[plan.ID]value.Value, len(operands))
	for i, v := range operands {
		columns[plan.ID(i)] = v
	}
	return plan.Evaluate(ctx, last.expr, columns)
}

// rewrite returns the operator for a style, in a form that plan.Evaluate can compute.
func (o *styledOperator) rewrite(style [len(styleSettings)]string) *plan.Expr {
	values := Values{}
	for i, name := range styleSettings {
		values[name] = style[i]
	}
	start := plan.Convert(plan.ColumnRef(plan.ID(len(o.operator.Args)), value.Type{Kind: value.TimestampTZ}), value.Type{Kind: value.Timestamp})
	var withoutNow func(e *plan.Expr) *plan.Expr
	withoutNow = func(e *plan.Expr) *plan.Expr {
		if e.Op == plan.Now {
			return start
		}
		c := *e
		c.Args = plan.MapExprs(e.Args, withoutNow)
		if !plan.ParsesTime(e) {
			return &c
		}
		parse := function.Local(function.Scalar{Name: "time of text", Nulls: true}, func(a []value.Value) (value.Value, error) {
			return plan.ParseAt(e, a[:len(a)-1], a[len(a)-1])
		})
		return &plan.Expr{Op: plan.Call, Type: e.Type, Func: parse, Args: append(c.Args, start), At: e.At}
	}
	return withoutNow(values.TextStyle().ApplyToExpr(&o.operator))
}
