package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Operators, casts and the members of extensions have no body. Each call becomes the expression that they stand for.

// A template is such an expression while it is bound.
type template struct {
	args []*plan.Expr // for $1, $2 and so on
	// keepsCalls says that no function may be inlined.
	keepsCalls bool
}

// expandTemplate binds the expressions in sql, which commas separate. They keep their domains: the stored result type of an operator or
// an aggregate lacks that of its function.
func (b *binder) expandTemplate(s *scope, sql string, t template) (list []*plan.Expr, err error) {
	statements, err := parse.Parse(exprPrefix + sql)
	if err != nil {
		return nil, err
	}
	MarkStored(statements[0].Stmt)
	defer func(outer *template) { b.template = outer }(b.template)
	b.template = &t
	for _, target := range statements[0].Stmt.GetSelectStmt().TargetList {
		e, err := b.wholeExpr(s, target.GetResTarget().Val)
		if err != nil {
			return nil, err
		}
		list = append(list, retyped(e, plan.Collated(e.Type, plan.DefaultCollation)))
	}
	return list, nil
}

// compiledCall binds a call by which a template names a member of an extension that is written in Go. It returns nil for other calls.
func (b *binder) compiledCall(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	if b.template == nil || len(f.Funcname) != 2 || f.Location != storedCall {
		return nil, nil
	}
	namespace, name := parse.QualifiedName(f.Funcname)
	name = namespace + "." + name
	if function.Scalars(name) == nil {
		return nil, nil
	}
	args, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	return b.callFunction(name, args, 0)
}

// routineValue returns the value of the call of a routine without a body.
func (b *binder) routineValue(s *scope, c *userCall) (*plan.Expr, error) {
	list, err := b.expandRoutine(s, c)
	switch {
	case err != nil:
		return nil, err
	case len(list) > 1:
		return b.recordOf(list, c.record, c.at), nil
	case c.record.Kind == value.Record:
		return b.castTo(asOperand(list[0]), c.record, c.at)
	}
	e := *list[0]
	e.At = c.at
	if c.function.Extension != "" { // the function in Go knows only the kind
		e.Type = c.columns[0].typ
	}
	return &e, nil
}

// expandRoutine returns an expression for the result of a call, or one for each output parameter.
func (b *binder) expandRoutine(s *scope, c *userCall) ([]*plan.Expr, error) {
	f, t := c.function, template{args: c.args, keepsCalls: b.template != nil && b.template.keepsCalls}
	b.requireOfInlined(f, nil)
	if f.Extension == "" {
		return b.expandTemplate(s, f.Support.Get(routine.Function), t)
	}
	var e *plan.Expr
	var err error
	switch m := extension.FindMember(f.Extension, f.Body); {
	case m == nil:
		err = sqlstate.New(sqlstate.UndefinedFunction, "extension %q has no function %s in this release", f.Extension, f.Body)
	case m.Comparison != "":
		e, err = b.compare(tests[m.Comparison], c.args[0], c.args[1], c.at)
	case m.SQL == "":
		e, err = b.callFunction(f.Extension+"."+m.Name(), c.args, c.at)
	case len(f.Args) > 0 && (f.Args[0].IsPolymorphic() || f.Args[0].Type.Anonymous()):
		if t.args, err = withFieldNames(c); err == nil {
			return b.expandTemplate(s, m.SQL, t)
		}
	default:
		return b.expandTemplate(s, m.SQL, t)
	}
	return []*plan.Expr{e}, err
}

// withFieldNames returns the arguments of a call, and an array with the names of the first one's fields.
func withFieldNames(c *userCall) ([]*plan.Expr, error) {
	fields, known := c.args[0].Type.Fields()
	if !known || !isRecord(c.args[0]) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "first argument must be a rowtype").At(c.at)
	}
	names := make([]value.Value, len(fields))
	for i, f := range fields {
		names[i] = value.NewText(f.Name)
	}
	return append(slices.Clip(c.args), &plan.Expr{Op: plan.Constant, Type: value.ArrayOf(value.Type{Kind: value.Text}), Value: value.NewArray(names)}), nil
}

func isBuiltInName(name string) bool {
	return function.Scalars(name) != nil || slices.Contains(seriesNames, name)
}

// callCandidate returns the value of a call whose overload is chosen.
func (b *binder) callCandidate(s *scope, f *pgquery.FuncCall, chosen *candidate, args []*plan.Expr) (*plan.Expr, error) {
	c, err := b.plainCall(s, f, chosen, args, false)
	if err != nil {
		return nil, err
	}
	return b.userCallValue(s, c)
}

// subscriptFunction returns the function that reads a subscript of a type that is no container, nil if there is none.
func subscriptFunction(t value.Type) *function.Scalar {
	if list := function.Scalars(t.Kind.Info().Name + ".subscript"); list != nil {
		return list[0]
	}
	return nil
}

// soleSubscript binds the subscripts of a value with a subscriptFunction, and returns them after the value.
func (b *binder) soleSubscript(s *scope, e *plan.Expr, subscripts []*pgquery.Node) ([]*plan.Expr, error) {
	if len(subscripts) != 1 || hasSlice(subscripts) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s allows only one subscript", typeText(e.Type)).At(e.At)
	}
	index, err := b.expr(s, subscripts[0].GetAIndices().Uidx)
	if err == nil {
		index, err = b.assign(index, &catalog.Column{Name: "subscript", Type: value.Type{Kind: subscriptFunction(e.Type).Args[1]}})
	}
	return []*plan.Expr{e, index}, err
}
