package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Fold is a created aggregate for the types of one call. Transition and Final read the state as column 0, and then the arguments. The
// expressions consist of Now and of the operators that Evaluate supports.
type Fold struct {
	Initial, Transition, Final *Expr
	Arguments                  int
	// IsStrict says that the transition function skips a row with a null.
	IsStrict bool
}

// FoldNow is the function by which a Fold asks its caller for the value of Now.
var FoldNow = function.Local(function.Scalar{Name: "now", Result: value.Timestamp}, func([]value.Value) (value.Value, error) {
	return value.Value{}, sqlstate.New(sqlstate.InternalError, "the aggregate needs a transaction")
})

// Aggregate returns the function that computes f. Its only argument is a record of those of the call.
func (f *Fold) Aggregate(name string) *function.Aggregate {
	user := &function.UserAggregate{Result: f.Final.Type, Begin: func(call func(*function.Scalar, []value.Value) (value.Value, error)) function.State {
		return &foldState{Fold: f, call: call}
	}}
	return &function.Aggregate{Name: name, Args: []value.Kind{value.Record}, Result: user.Result.Kind, User: user}
}

// MapFolds returns an operator tree with fn applied to the expressions of its created aggregates, which Map does not reach.
func MapFolds(r Rel, fn func(*Expr) *Expr) Rel {
	mapped := func(a *function.Aggregate) *function.Aggregate {
		if a == nil || a.User == nil {
			return a
		}
		f := *a.User.Begin(nil).(*foldState).Fold //nolint:forcetypeassert // see Fold.Aggregate
		f.Initial, f.Transition, f.Final = fn(f.Initial), fn(f.Transition), fn(f.Final)
		return f.Aggregate(a.Name)
	}
	var rel func(Rel) Rel
	rel = func(r Rel) Rel {
		r = rebuild(r, rel, func(e *Expr) *Expr { return mapSubqueries(e, rel) })
		switch r := r.(type) { // a copy
		case *Aggregate:
			for i := range r.Aggs {
				r.Aggs[i].Func = mapped(r.Aggs[i].Func)
			}
		case *Window:
			for i := range r.Funcs {
				r.Funcs[i].Agg = mapped(r.Funcs[i].Agg)
			}
		}
		return r
	}
	return rel(r)
}

// HasFolds reports whether an operator tree or one of its subqueries calls a created aggregate.
func HasFolds(r Rel) (found bool) {
	switch r := r.(type) {
	case *Aggregate:
		found = slices.ContainsFunc(r.Aggs, func(a Aggregation) bool { return a.Func.User != nil })
	case *Window:
		found = slices.ContainsFunc(r.Funcs, func(f Windowed) bool { return f.Agg != nil && f.Agg.User != nil })
	}
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			found = found || (e.Sub != nil && HasFolds(e.Sub))
			return !found
		})
	})
	return found || slices.ContainsFunc(r.Inputs(), HasFolds)
}

// A foldState follows the PostgreSQL manual, "CREATE AGGREGATE".
type foldState struct {
	*Fold
	call     func(*function.Scalar, []value.Value) (value.Value, error)
	state    value.Value
	hasBegun bool // Initial has been evaluated
	isEmpty  bool // it has neither an initial value nor a row
}

func (s *foldState) begin() (err error) {
	if !s.hasBegun {
		s.state, err = s.evaluate(s.Initial, nil)
		s.hasBegun, s.isEmpty = true, s.state.IsNull()
	}
	return err
}

func (s *foldState) Add(packed []value.Value) (err error) {
	if err := s.begin(); err != nil {
		return err
	}
	args := packed[0].Fields()
	switch {
	case s.IsStrict && slices.ContainsFunc(args, value.Value.IsNull):
		return nil
	case s.IsStrict && s.isEmpty && len(args) > 0:
		if args[0].Kind() != s.Transition.Kind() { // the function has become strict since
			return sqlstate.New(sqlstate.InvalidFunction, "an aggregate without an initial value needs to have compatible input type and transition type")
		}
		s.state = args[0]
	default:
		s.state, err = s.evaluate(s.Transition, slices.Insert(args, 0, s.state))
	}
	s.isEmpty = false
	return err
}

func (s *foldState) Result() (value.Value, error) {
	if err := s.begin(); err != nil {
		return value.Value{}, err
	}
	columns := make([]value.Value, 1+s.Arguments) // FINALFUNC_EXTRA passes nulls
	columns[0] = s.state
	return s.evaluate(s.Final, columns)
}

func (s *foldState) evaluate(e *Expr, columns []value.Value) (_ value.Value, err error) {
	args := make([]value.Value, len(e.Args))
	for i, a := range e.Args {
		if args[i], err = s.evaluate(a, columns); err != nil {
			return value.Value{}, err
		}
	}
	switch e.Op {
	case Constant:
		return e.Value, nil
	case Column:
		return columns[e.ID], nil
	case Now:
		return s.call(FoldNow, nil)
	case Call:
		return s.call(e.Func, args)
	}
	return e.Apply(args)
}
