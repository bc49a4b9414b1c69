package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// Only the session's node can call a stable user-defined function or read a setting. If the call has no columns, the place decides when
// that happens:
//
//   - A search value, which a condition compares with the row, is computed before rows are read. It is then a parameter, which keys,
//     indexes and fragments can use. PostgreSQL's planner also evaluates these calls without a row, for its estimates.
//   - Any other call waits for the first row that needs it, because it may fail. rewrite_stable.go says how often it runs.

// mapSearchValues returns a condition with fn applied to its search values.
func mapSearchValues(cond *Expr, fn func(*Expr) *Expr) *Expr {
	var operand func(*Expr) *Expr
	switch {
	case !callsSession(cond):
		return cond
	case cond.Op == And, cond.Op == Or, cond.Op == Not:
		operand = func(e *Expr) *Expr { return mapSearchValues(e, fn) }
	case isComparison(cond) && readsRow(cond):
		operand = func(e *Expr) *Expr {
			if callsSession(e) && IsStatementConstant(e) {
				return fn(e)
			}
			return e
		}
	default:
		return cond
	}
	c := *cond
	c.Args = MapExprs(cond.Args, operand)
	return &c
}

// inSubquery is the N of a call without columns that was in a scalar subquery without FROM. PostgreSQL's planner does not evaluate it.
const inSubquery = 1

// markSubqueryCalls returns an expression with inSubquery on its calls of the session.
func markSubqueryCalls(e *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Op != Call || !e.Func.Session || !IsStatementConstant(e) {
			return e
		}
		c := *e
		c.N = inSubquery
		return &c
	})
}

// FailsWithoutRow reports whether PostgreSQL's planner evaluates a search value, so that its error needs no row.
func FailsWithoutRow(search *Expr) bool {
	return !ContainsSubquery(search) && !hasCall(search, func(call *Expr) bool { return call.N == inSubquery })
}

// isComparison reports whether a condition is an operator on two or more values, such as =, LIKE, = ANY or @>.
func isComparison(e *Expr) bool {
	return e.Op == Compare || e.Op == Distinct || e.Op == Call && !e.Func.Session && len(e.Args) > 1
}

// hasCall reports whether an expression has a call that passes a test, outside of its subqueries.
func hasCall(e *Expr, test func(call *Expr) bool) (found bool) {
	e.Walk(func(e *Expr) bool {
		found = found || e.Op == Call && test(e)
		return !found
	})
	return found
}

func callsSession(e *Expr) bool { return hasCall(e, func(e *Expr) bool { return e.Func.Session }) }

// waitsForRow reports whether a stable call must not be made before a row needs it, unless it is a search value.
func waitsForRow(call *Expr) bool {
	return call.Func == CurrentSetting || call.Func.User != nil && !call.Func.User.Immutable
}

// hoistSearchValues returns a plan with parameters in the place of its search values, and the values. Equal ones share a parameter.
//
// It leaves a plan alone that can change the session, which a search in a subquery would see. Each search then computes its own
// values: see precomputeCondition.
func (d *distributor) hoistSearchValues(r Rel) (_ Rel, values []*Expr) {
	if changesSession(r) {
		return r, nil
	}
	parameter := func(e *Expr) *Expr {
		if ContainsSubquery(e) {
			return e
		}
		i := slices.IndexFunc(values, e.Same)
		if i < 0 {
			i, values = len(values), append(values, e)
		}
		return &Expr{Op: Param, Type: e.Type, N: d.params + i + 1, At: e.At}
	}
	var hoist func(r Rel) Rel
	hoist = func(r Rel) Rel {
		return rebuild(r, hoist, func(e *Expr) *Expr {
			if hasCondition(r) {
				e = mapSearchValues(e, parameter)
			}
			return mapSubqueries(e, hoist)
		})
	}
	if hoisted := hoist(r); values != nil {
		return hoisted, values
	}
	return r, nil
}

// precomputeCondition is precompute for a condition on the rows of in, whose search values it also appends to s.Given.
func (d *distributor) precomputeCondition(s *fragment, cond *Expr, in Rel) (*Expr, bool) {
	before := s.Given
	parameter := func(e *Expr) *Expr {
		s.Given = append(slices.Clip(s.Given), d.distributeSubqueries(e))
		return &Expr{Op: Param, Type: e.Type, N: d.params + len(s.Given), At: e.At}
	}
	cond, ok := d.precompute(s, mapSearchValues(mapSearchedEffects(cond, in, parameter), parameter))
	if !ok {
		s.Given = before
	}
	return cond, ok
}

// mapSearchedEffects returns a condition on the rows of in with fn applied to the subqueries that have an effect, and still run before rows are
// read: those that no guard precedes in a conjunct on an indexed column. PostgreSQL also runs them first, to search the index.
func mapSearchedEffects(cond *Expr, in Rel, fn func(*Expr) *Expr) *Expr {
	s, isScan := in.(*Scan)
	if !isScan || !changesSessionBy(cond) {
		return cond
	}
	var indexed ColumnSet
	for i, id := range s.Columns {
		isInIndex := func(x catalog.Index) bool { return x.Computes() || slices.Contains(x.Columns, i) }
		if id != 0 && (slices.Contains(s.Table.Key, i) || slices.ContainsFunc(s.Table.Indexes, isInIndex)) {
			indexed.Add(id)
		}
	}
	return Conjunction(MapExprs(Conjuncts(cond), func(c *Expr) *Expr {
		return mapGuardedSubqueries(c, nil, map[ID]*Expr{}, func(e *Expr, g guard) *Expr {
			if len(g) > 0 || readsRow(e) || !changesSessionBy(e) || !ExprColumns(c).Intersects(indexed) {
				return e
			}
			return fn(e)
		})
	}))
}

// staysOnSessionNode reports whether no fragment can test a condition because of its calls.
func staysOnSessionNode(cond *Expr) bool {
	if NeedsSessionNode(cond) {
		return true
	}
	rest := mapSearchValues(cond, func(e *Expr) *Expr { return constantFor(e, value.Value{}) })
	return hasCall(rest, func(e *Expr) bool { return waitsForRow(e) && !isPlainSetting(e) })
}

// isPlainSetting reports whether an expression is a call of current_setting whose arguments a fragment has.
func isPlainSetting(e *Expr) bool {
	return e.Func == CurrentSetting && IsCheapConstant(e.Args[0]) && IsCheapConstant(e.Args[1])
}

// splitSetting divides a plain call of current_setting. The session's node computes lookup, which cannot fail. The fragment computes
// the result of finish for that value, which fails for an unset name as the call would.
func splitSetting(e *Expr) (lookup *Expr, finish func(found *Expr) *Expr) {
	missingOK := &Expr{Op: Constant, Type: Boolean, Value: value.NewBool(true)}
	noSettings := &Expr{Op: Constant, Type: e.Type, Value: function.Table(nil)}
	unset := &Expr{Op: Call, Type: e.Type, Func: function.Scalars(function.Setting)[0], Args: []*Expr{noSettings, e.Args[0], e.Args[1]}, At: e.At}
	return &Expr{Op: Call, Type: e.Type, Func: CurrentSetting, Args: []*Expr{e.Args[0], missingOK}, At: e.At},
		func(found *Expr) *Expr {
			return &Expr{Op: Coalesce, Type: e.Type, Args: []*Expr{found, unset}, At: e.At}
		}
}
