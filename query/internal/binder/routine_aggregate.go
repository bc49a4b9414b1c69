package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/routine"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// createdAggregates returns the created aggregates that a call can mean.
func (b *binder) createdAggregates(f *pgquery.FuncCall) []*catalog.Function {
	if len(f.Funcname) == 1 && b.isStored(f.Location) {
		return nil
	}
	return slices.DeleteFunc(b.overloads(f), func(o *catalog.Function) bool { return o.Form != routine.Aggregate || newCandidate(o, f) == nil })
}

// callsCreatedAggregate reports whether a call with the overloads in list means an aggregate.
func (b *binder) callsCreatedAggregate(s *scope, f *pgquery.FuncCall, list []*catalog.Function) bool {
	n := len(b.createdAggregates(f))
	if n == 0 || (n == len(list) && !isBuiltInName(functionName(f))) {
		return n > 0
	}
	args, err := b.userArguments(s, f)
	if err != nil {
		return false
	}
	c, _ := chooseOverload(list, f, args, 0)
	return c != nil && c.function.Form == routine.Aggregate
}

// resolveAggregate resolves an overload of a built-in or a created aggregate. It returns the converted arguments and the type of the result.
func (b *binder) resolveAggregate(f *pgquery.FuncCall, name string, args []*plan.Expr, at int) (*function.Aggregate, []*plan.Expr, value.Type, error) {
	list := b.createdAggregates(f)
	if len(list) == 0 {
		return b.builtInAggregate(f, name, args, at)
	}
	best, err := chooseOverload(list, f, args, at)
	if mayBeBuiltIn(f) && function.Aggregates(name) != nil && (best == nil || !best.takesCreatedType(args)) {
		if a, converted, typ, err := b.builtInAggregate(f, name, args, at); best == nil || !isUnresolved(err) {
			return a, converted, typ, err
		}
	}
	var c *userCall
	if err == nil {
		c, err = b.newUserCall(&scope{}, f, best, args, false)
	}
	if err != nil {
		return nil, nil, value.Type{}, err
	}
	b.requireOfInlined(c.function, nil)
	if c.function.Extension != "" {
		return b.builtInAggregate(f, name, c.args, at)
	}
	// Equal calls must have equal expressions, for SELECT DISTINCT with ORDER BY.
	sameType := func(x, y *plan.Expr) bool { return x.Type == y.Type }
	for _, known := range b.folds {
		if known.routine == c.function && slices.EqualFunc(known.packed.Args, c.args, sameType) {
			packed := *known.packed
			packed.Args, packed.At = c.args, c.at
			return known.aggregate, []*plan.Expr{&packed}, known.aggregate.User.Result, nil
		}
	}
	steps, err := b.bindFold(c)
	if err != nil {
		return nil, nil, value.Type{}, err
	}
	user := &function.UserAggregate{Result: steps.final.Type, Begin: steps.begin}
	a := &function.Aggregate{Name: c.function.SchemaName() + "." + name, Args: []value.Kind{value.Record}, Result: user.Result.Kind, User: user}
	packed := steps.pack(c)
	b.folds = append(b.folds, boundFold{c.function, a, packed})
	return a, []*plan.Expr{packed}, user.Result, nil
}

// A boundFold is an earlier call of a created aggregate in the statement.
type boundFold struct {
	routine   *catalog.Function
	aggregate *function.Aggregate
	packed    *plan.Expr
}

// A fold is a created aggregate for the types of one call. Its expressions read the state as column 0, and then the arguments.
type fold struct {
	transition, final *plan.Expr
	initial           value.Value
	arguments         int
}

func (b *binder) bindFold(c *userCall) (*fold, error) {
	f := c.function
	state, err := b.typeInCall(c.elements, f.States[0])
	if err != nil {
		return nil, err
	}
	t := template{args: []*plan.Expr{plan.ColumnRef(0, state.Base())}, keepsCalls: true}
	for i, a := range c.args {
		t.args = append(t.args, plan.ColumnRef(plan.ID(i+1), a.Type.Base()))
	}
	list, err := b.expandTemplate(&scope{place: "aggregates"}, f.Support.Get(routine.Transition)+", "+cmp.Or(f.Support.Get(routine.Final), "$1"), t)
	if err != nil {
		return nil, err
	}
	if !isPlain(list[0]) || !isPlain(list[1]) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the functions of aggregate %s are not supported for these types", f.Name).At(c.at)
	}
	steps := &fold{transition: list[0], final: list[1], arguments: len(c.args)}
	if user := steps.transition.Func; user != nil && user.User != nil {
		user.Nulls = !b.schema.Functions[user.User.Key].Strict
	}
	if text, ok := f.Options.Lookup(routine.Initial); ok {
		steps.initial, err = value.Parse(text, state)
	}
	return steps, err
}

// pack returns the arguments of a call as one record. The expression is local and volatile, which keeps the aggregate on the session's node.
func (f *fold) pack(c *userCall) *plan.Expr {
	packer := function.Scalar{Name: "row", Args: []value.Kind{value.Null}, More: true, Result: value.Record, Nulls: true, Volatile: true}
	if calls := plan.CallsOf(f.transition) | plan.CallsOf(f.final); calls&(plan.CallsWriter|plan.CallsReader) != 0 {
		packer.User = &function.UserCall{Key: c.function.Key(), Stable: calls&plan.CallsWriter == 0}
	}
	call := function.Local(packer, func(a []value.Value) (value.Value, error) { return value.NewRecord(a), nil })
	return &plan.Expr{Op: plan.Call, Type: value.AnyRecord, Func: call, Args: c.args, At: c.at}
}

func (f *fold) begin(call func(*function.Scalar, []value.Value) (value.Value, error)) function.State {
	return &foldState{fold: f, call: call, state: f.initial, isEmpty: f.initial.IsNull()}
}

// A foldState follows the PostgreSQL manual, "CREATE AGGREGATE".
type foldState struct {
	*fold
	call    func(*function.Scalar, []value.Value) (value.Value, error)
	state   value.Value
	isEmpty bool // it has neither an initial value nor a row
}

func (s *foldState) Add(packed []value.Value) (err error) {
	args := packed[0].Fields()
	isStrict := s.transition.Op != plan.Call || !s.transition.Func.Nulls
	switch {
	case isStrict && slices.ContainsFunc(args, value.Value.IsNull):
		return nil
	case isStrict && s.isEmpty && len(args) > 0:
		if args[0].Kind() != s.transition.Kind() { // the function has become strict since
			return sqlstate.New(sqlstate.InvalidFunction, "an aggregate without an initial value needs to have compatible input type and transition type")
		}
		s.state = args[0]
	default:
		s.state, err = s.evaluate(s.transition, slices.Insert(args, 0, s.state))
	}
	s.isEmpty = false
	return err
}

func (s *foldState) Result() (value.Value, error) {
	columns := make([]value.Value, 1+s.arguments) // FINALFUNC_EXTRA passes nulls
	columns[0] = s.state
	return s.evaluate(s.final, columns)
}

func (s *foldState) evaluate(e *plan.Expr, columns []value.Value) (_ value.Value, err error) {
	args := make([]value.Value, len(e.Args))
	for i, a := range e.Args {
		if args[i], err = s.evaluate(a, columns); err != nil {
			return value.Value{}, err
		}
	}
	switch e.Op {
	case plan.Constant:
		return e.Value, nil
	case plan.Column:
		return columns[e.ID], nil
	case plan.Call:
		return s.call(e.Func, args)
	}
	return e.Apply(args)
}
