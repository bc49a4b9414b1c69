package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A statement can change a setting while it runs, by set_config, by a function that calls it, or by any volatile user-defined function.
// What it reads afterwards must see the new value: above all a policy, which would otherwise show the rows of the previous tenant. But the
// optimizer takes settings as constant, and orders joins and subqueries freely. So before it runs,
//
//  1. an input of a join that may change a setting, and such a condition without columns, become the left side of a sequenced join;
//  2. a part of the plan that runs after a change computes its search values when it starts, and so keeps its keys and indexes;
//  3. other expressions that follow a change read the settings for each row.

// ChangesSettings are the calls that may change a setting.
const ChangesSettings = CallsSetConfig | CallsSetter | CallsWriter

// A settingRewriter implements FollowSettingChanges.
type settingRewriter struct {
	query    *Query
	current  func(*Expr) *Expr
	compared ColumnSet // the columns in the conditions of the query
	// sharedCalls has the With operators whose queries have calls that countCalls counts.
	sharedCalls ColumnSet
	err         error
}

// FollowSettingChanges rewrites a bound query, so that its expressions see the settings that it has changed before them. current returns
// an expression whose built-in functions read the settings at each call, and are therefore volatile. It must not descend into subqueries.
func FollowSettingChanges(q *Query, current func(*Expr) *Expr) error {
	w := &settingRewriter{query: q, current: current}
	if w.countCalls(q.Rel) > 1 { // otherwise only the change itself depends on the session
		q.Rel = w.rewrite(q.Rel, false)
	}
	return w.err
}

// countCalls counts the calls in a plan that may read or change a setting. It also fills w.compared.
func (w *settingRewriter) countCalls(r Rel) (n int) {
	if shared, ok := r.(*Shared); ok && w.sharedCalls.Has(shared.From) {
		return 1
	}
	if with, ok := r.(*With); ok {
		if n = w.countCalls(with.Query); n > 0 {
			w.sharedCalls.Add(with.ID)
		}
		return n + w.countCalls(with.Input)
	}
	EachExpr(r, func(e *Expr) {
		if hasCondition(r) {
			w.compared.addReferences(e)
		}
		w.current(e).Walk(func(e *Expr) bool {
			if e.Op == Call && (e.Func.User != nil || (e.Func.Session && e.Func.Volatile)) {
				n++
			}
			if e.Sub != nil {
				n += w.countCalls(e.Sub)
			}
			return true
		})
	})
	for _, in := range r.Inputs() {
		n += w.countCalls(in)
	}
	return n
}

// rewrite returns the new form of a plan. isAfter says that a setting may have changed when it starts.
func (w *settingRewriter) rewrite(r Rel, isAfter bool) Rel {
	calls := CallsBelow(r)
	switch {
	case calls&ChangesSettings == 0 && isAfter:
		return w.readAtStart(r)
	case calls&ChangesSettings == 0:
		return r
	}
	if with, ok := r.(*With); ok { // its query runs at the place of the first reader, which may follow any change
		return with.of(w.rewrite(with.Input, isAfter), w.rewrite(pinSetters(with.Query), isAfter || CallsBelow(with.Input)&ChangesSettings != 0))
	}
	if first, rest := w.splitFirstChange(r); first != nil {
		r = sequencedJoin(pinSetters(first), rest)
	}
	if name := w.unorderedOperator(r); name != "" {
		w.err = sqlstate.New(sqlstate.FeatureNotSupported, "set_config on one side of %s is not supported if the other side depends on a setting", name).
			With("", "Call set_config in an earlier statement, or in an item of FROM before a subquery with the "+name+".")
	}
	if w.hasUnorderedSubquery(r) {
		w.err = sqlstate.New(sqlstate.FeatureNotSupported, "set_config in this subquery of a condition is not supported if the rows depend on a setting").
			With("", "Call set_config in an earlier statement, or in an item of FROM.")
	}
	return rebuild(r, func(in Rel) Rel { return w.rewrite(in, isAfter || followsChange(r, in)) }, func(e *Expr) *Expr {
		switch {
		case isAfter || calls&CallsSetConfig != 0:
			e = w.forEachRow(e)
		case !hasCondition(r): // few volatile functions change a setting, so a condition can still move down to its scan
			e = w.current(e)
		}
		return mapSubqueries(e, func(sub Rel) Rel { return w.rewrite(sub, true) })
	})
}

// pinSetters marks the stable calls that set a setting as volatile, outside of conditions, so that they stay if nothing reads their result.
func pinSetters(r Rel) Rel {
	return rebuild(r, pinSetters, func(e *Expr) *Expr {
		if hasCondition(r) {
			return e
		}
		return mapStableCalls(e, func(call *Expr) { call.Func.Volatile = call.Func.Volatile || call.Func.User.SetsConfig })
	})
}

// ReadsSettingsOfRow reports whether an expression without effects must be computed as its input returns each row, because that may change
// a setting for the row.
func ReadsSettingsOfRow(e *Expr, input Rel) bool {
	return CallsOf(e)&effects == 0 && (CallsBelow(input)&CallsWriter != 0 || setsConfigBeforeRows(input))
}

// unorderedOperator returns the name of an operator that may begin with its right side, if that reads a setting which the left side changes.
func (w *settingRewriter) unorderedOperator(r Rel) (name string) {
	if j, ok := r.(*Join); ok && j.Kind == Full {
		name = "FULL JOIN"
	} else if s, ok := r.(*Set); ok && s.Kind != Union {
		name = "INTERSECT or EXCEPT"
	}
	if name == "" {
		return ""
	}
	left, right := r.Inputs()[0], r.Inputs()[1]
	if !setsConfigBeforeRows(left) || w.countCalls(right) == 0 {
		return ""
	}
	return name
}

// setsConfigBeforeRows reports whether a plan calls set_config other than by a stable function in a condition, as a policy does that caches
// its tenant in a setting.
func setsConfigBeforeRows(r Rel) bool {
	calls := OwnCalls(r)
	return calls&CallsSetConfig != 0 || (calls&CallsSetter != 0 && !hasCondition(r)) || slices.ContainsFunc(r.Inputs(), setsConfigBeforeRows)
}

// followsChange reports whether another input of r may change a setting before the input in starts.
func followsChange(r, in Rel) bool {
	inputs := r.Inputs()
	_, isInOrder := r.(*Set)
	if j, ok := r.(*Join); ok {
		isInOrder = j.Lateral
	}
	if isInOrder {
		return in != inputs[0] && CallsBelow(inputs[0])&ChangesSettings != 0
	}
	return slices.ContainsFunc(inputs, func(other Rel) bool { return other != in && CallsBelow(other)&CallsSetConfig != 0 })
}

// forEachRow returns an expression that reads the settings whenever it is evaluated, except in its subqueries.
func (w *settingRewriter) forEachRow(e *Expr) *Expr {
	return mapStableCalls(w.current(e), func(call *Expr) { call.Func.Volatile = true })
}

// everywhere is forEachRow with the subqueries.
func (w *settingRewriter) everywhere(e *Expr) *Expr {
	return mapSubqueries(w.forEachRow(e), func(sub Rel) Rel { return Map(sub, w.everywhere) })
}

// readAtStart rewrites a plan that changes no setting, so that it reads them anew in each run. Its search values become outer columns.
func (w *settingRewriter) readAtStart(r Rel) Rel {
	if ReadsWorkingTable(r) {
		return Map(r, w.everywhere)
	}
	values := &Project{Input: singleRow()}
	var hoistOperands func(cond *Expr) *Expr
	hoistOperands = func(cond *Expr) *Expr {
		c := *cond
		switch {
		case cond.Op == And, cond.Op == Or, cond.Op == Not:
			c.Args = MapExprs(cond.Args, hoistOperands)
		case isComparison(cond) && readsRow(cond):
			c.Args = MapExprs(cond.Args, func(e *Expr) *Expr {
				if !IsStatementConstant(e) || !IsVolatile(w.everywhere(e)) {
					return e
				}
				w.query.Last++
				values.Columns = append(values.Columns, Computed{w.query.Last, w.everywhere(e)})
				return ColumnRef(w.query.Last, e.Type)
			})
		}
		return &c
	}
	var hoist func(r Rel) Rel
	hoist = func(r Rel) Rel {
		return rebuild(r, hoist, func(e *Expr) *Expr {
			if hasCondition(r) {
				e = hoistOperands(e)
			}
			return mapSubqueries(w.forEachRow(e), hoist)
		})
	}
	hoisted := hoist(r)
	if values.Columns == nil {
		return hoisted
	}
	p := &Project{Input: sequencedJoin(values, hoisted)} // the columns of a subquery are known by their positions
	for _, id := range r.Outputs() {
		p.Columns = append(p.Columns, Computed{id, ColumnRef(id, ColumnType(r, id))})
	}
	return p
}

// splitFirstChange splits a filter or a tree of joins into a part that may change a setting, and the rest, which refers to the columns of
// that part as outer ones. first is nil if no part must run first.
func (w *settingRewriter) splitFirstChange(r Rel) (first, rest Rel) {
	if f, ok := r.(*Filter); ok {
		return w.splitCondition(f)
	}
	if first, rest = w.splitJoinInput(r, func(in Rel) bool { return isUniqueOn(in, nil, false) }); first != nil {
		return first, rest
	}
	// With several rows the rest runs for each. That does not pay for a function that merely is volatile and has a join condition, for which
	// PostgreSQL has no fixed order either.
	first, rest = w.splitJoinInput(r, func(in Rel) bool { return setsConfigBeforeRows(in) || !OutputSet(in).Intersects(w.compared) })
	if first == nil || Volatile(rest) {
		return nil, nil
	}
	if !Volatile(Map(rest, w.everywhere)) && !SharedIn(rest).Intersects(w.sharedCalls) {
		return nil, nil
	}
	return first, rest
}

// splitCondition is splitFirstChange for a filter.
func (w *settingRewriter) splitCondition(f *Filter) (first, rest Rel) {
	if first, rest = splitOneTimeChange(f); first != nil {
		return first, rest
	}
	return w.splitChangeInSubquery(f)
}

// splitOneTimeChange is splitFirstChange for the conditions that PostgreSQL tests once before the scan: those without columns of the input,
// and without volatile calls outside of their subqueries.
func splitOneTimeChange(f *Filter) (first, rest Rel) {
	if _, isList := f.Input.(*Values); isList {
		return nil, nil
	}
	var once, others []*Expr
	columns := OutputSet(f.Input)
	for _, c := range Conjuncts(f.Cond) {
		if ExprColumns(c).Intersects(columns) || hasCall(c, func(call *Expr) bool { return call.Func.Volatile }) {
			others = append(others, c)
		} else {
			once = append(once, c)
		}
	}
	if !slices.ContainsFunc(once, func(c *Expr) bool { return CallsOf(c)&ChangesSettings != 0 }) {
		return nil, nil
	}
	return addFilter(singleRow(), once), addFilter(f.Input, others)
}

// splitJoinInput is splitFirstChange for the first input of a tree of joins that passes a test. It leaves the sides alone whose rows an outer
// join may add to, and lateral ones.
func (w *settingRewriter) splitJoinInput(r Rel, test func(in Rel) bool) (first, rest Rel) {
	j, ok := r.(*Join)
	if !ok || j.Sequenced || (j.Kind != Inner && j.Kind != Left) {
		return nil, nil
	}
	c := *j
	sides := []*Rel{&c.Left}
	if j.Kind == Inner && !j.Lateral {
		sides = append(sides, &c.Right)
	}
	for _, side := range sides {
		if CallsBelow(*side)&ChangesSettings == 0 {
			continue
		}
		if first, rest = w.splitJoinInput(*side, test); first == nil && test(*side) {
			first, rest = *side, singleRow()
		}
		if first != nil {
			*side = rest
			return first, &c
		}
	}
	if j.Kind == Inner && j.On != nil {
		c.On = nil
		return w.splitCondition(&Filter{&c, j.On})
	}
	return nil, nil
}

func sequencedJoin(first, rest Rel) *Join {
	return &Join{Left: first, Right: rest, Lateral: true, Sequenced: true}
}

// singleRow returns a relation with one row and no columns.
func singleRow() Rel { return &Values{Rows: [][]*Expr{{}}} }
