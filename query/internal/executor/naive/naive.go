package naive

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Input has what a query depends on other than the plan.
type Input struct {
	// Scan calls visit for each row of a table, with a value for each column. The values
	// may be kept.
	Scan func(ctx context.Context, t *catalog.Table, visit func(values []value.Value) error) error
	// Params are the values of the statement's parameters, of their types.
	Params []value.Value
	// Now is when the transaction began, a timestamp.
	Now value.Value
	// Limit is the maximum number of rows of a join, a recursive query or a set-returning function. 0 means no limit.
	Limit int
}

// Answer returns the rows of a query.
func Answer(ctx context.Context, q *plan.Query, in Input) ([][]value.Value, error) {
	return answer(ctx, q, in, nil)
}

// answer is Answer that reports to a verification, which may be nil.
func answer(ctx context.Context, q *plan.Query, in Input, v *verification) ([][]value.Value, error) {
	e := &evaluator{ctx: ctx, in: in, verification: v, frame: make([]value.Value, q.Last+1), once: map[*plan.Expr][][]value.Value{}, working: map[plan.ID][][]value.Value{}, enough: map[*plan.Recursive]int64{}, shared: map[plan.ID]*sharedRows{}}
	list, err := e.rows(q.Rel)
	if err != nil {
		return nil, err
	}
	ids := q.Rel.Outputs()
	out := make([][]value.Value, len(list))
	for i, r := range list {
		e.setFrame(ids, r)
		out[i] = make([]value.Value, len(q.Columns))
		for j, c := range q.Columns {
			out[i][j] = e.frame[c.ID]
		}
	}
	return out, nil
}

// An evaluator runs one statement, by the definition of each operator.
type evaluator struct {
	ctx context.Context //nolint:containedctx // it lives for one call
	in  Input
	// frame has the columns of all current rows, by ID: also those
	// around a subquery.
	frame []value.Value
	// once caches the rows of uncorrelated volatile subqueries.
	once map[*plan.Expr][][]value.Value
	// working has the last rows of recursive queries, by working table, and enough the number
	// of rows after which one can stop.
	working map[plan.ID][][]value.Value
	enough  map[*plan.Recursive]int64
	shared  map[plan.ID]*sharedRows

	verification *verification // nil except in Verify
}

// setFrame makes values the current values of the columns ids.
//
//go:noinline
func (e *evaluator) setFrame(ids []plan.ID, values []value.Value) {
	for i, id := range ids {
		e.frame[id] = values[i]
	}
}

// rows returns the rows of an operator, with a value for each of its Outputs.
func (e *evaluator) rows(r plan.Rel) ([][]value.Value, error) {
	if err := e.ctx.Err(); err != nil {
		return nil, err
	}
	switch r := r.(type) {
	case *plan.Scan:
		return e.scan(r)
	case *plan.SystemScan:
		return systemRows(r), nil
	case *plan.Values:
		return e.values(r)
	case *plan.Filter:
		return e.filter(r)
	case *plan.Project:
		return e.project(r)
	case *plan.Join:
		return e.join(r)
	case *plan.Aggregate:
		return e.aggregate(r)
	case *plan.Expand:
		return e.expand(r)
	case *plan.Window:
		return e.window(r)
	case *plan.ProjectSet:
		return e.projectSet(r)
	case *plan.Sort:
		return e.sort(r)
	case *plan.Limit:
		return e.limit(r)
	case *plan.LockRows: // it has no transaction, and so finds all rows free
		return e.rows(r.Input)
	case *plan.WithParams:
		return e.withParams(r)
	case *plan.Set:
		return e.setOperation(r)
	case *plan.Recursive:
		return e.recursive(r)
	case *plan.With:
		return e.with(r)
	case *plan.Shared:
		return e.sharedRows(r)
	case *plan.WorkingTable:
		return e.working[r.Table], nil
	}
	return nil, sqlstate.New(sqlstate.InternalError, "no way to answer %T", r)
}

// withParams returns the rows of the input, with further parameters.
func (e *evaluator) withParams(r *plan.WithParams) ([][]value.Value, error) {
	own := e.in.Params
	defer func() { e.in.Params = own }()
	all := slices.Clone(own)
	for _, x := range r.Values {
		v, err := e.eval(x)
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	e.in.Params = all
	return e.rows(r.Input)
}

// scan returns all rows of the table, with only the columns that r uses.
func (e *evaluator) scan(r *plan.Scan) (out [][]value.Value, err error) {
	err = e.in.Scan(e.ctx, r.Table, func(values []value.Value) error {
		var kept []value.Value
		for i, id := range r.Columns {
			if id != 0 {
				kept = append(kept, values[i])
			}
		}
		out = append(out, kept)
		return nil
	})
	return out, err
}

// systemRows is scan for a system relation.
func systemRows(r *plan.SystemScan) [][]value.Value {
	rows := r.Table.Rows()
	for n, values := range rows {
		rows[n] = nil
		for i, id := range r.Columns {
			if id != 0 {
				rows[n] = append(rows[n], values[i])
			}
		}
	}
	return rows
}

// values evaluates the expressions of a VALUES list, and returns its rows.
func (e *evaluator) values(r *plan.Values) ([][]value.Value, error) {
	out := make([][]value.Value, len(r.Rows))
	for i, exprs := range r.Rows {
		for _, x := range exprs {
			v, err := e.eval(x)
			if err != nil {
				return nil, err
			}
			out[i] = append(out[i], v)
		}
	}
	return out, nil
}

// filter returns the rows of the input for which the condition is true.
func (e *evaluator) filter(r *plan.Filter) (out [][]value.Value, err error) {
	in, err := e.rows(r.Input)
	ids := r.Input.Outputs()
	for _, values := range in {
		e.setFrame(ids, values)
		ok, err := e.holds(r.Cond)
		if err != nil {
			return nil, err
		}
		if ok {
			out = append(out, values)
		}
	}
	return out, err
}

// holds reports whether a condition is true for the current row, not false or null. A nil condition holds.
func (e *evaluator) holds(x *plan.Expr) (bool, error) {
	if x == nil {
		return true, nil
	}
	v, err := e.eval(x)
	return !v.IsNull() && v.Bool(), err
}

// project evaluates r's expressions for each row of the input.
func (e *evaluator) project(r *plan.Project) ([][]value.Value, error) {
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	ids := r.Input.Outputs()
	out := make([][]value.Value, len(in))
	for i, values := range in {
		e.setFrame(ids, values)
		out[i] = make([]value.Value, len(r.Columns))
		for j, c := range r.Columns {
			if out[i][j], err = e.eval(c.Expr); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// join returns the rows of a join of any kind, by testing the candidates of each left row. A lateral join evaluates its
// right side again for each. It fails if the result grows beyond the limit of rows.
func (e *evaluator) join(r *plan.Join) (out [][]value.Value, err error) {
	left, err := e.rows(r.Left)
	if err != nil {
		return nil, err
	}
	var right [][]value.Value
	if !r.Lateral {
		if right, err = e.rows(r.Right); err != nil {
			return nil, err
		}
	}
	ls, rs := r.Left.Outputs(), r.Right.Outputs()
	partners := e.matchCandidates(r, right)
	used := make([]bool, len(right)) // the right rows that have matched
	for _, l := range left {
		if err := e.ctx.Err(); err != nil { // the rows may be many
			return nil, err
		}
		if e.in.Limit > 0 && len(out) > e.in.Limit {
			return nil, sqlstate.New(sqlstate.ProgramLimit, "a join has more than %d rows", e.in.Limit)
		}
		e.setFrame(ls, l)
		if r.Lateral {
			if right, err = e.rows(r.Right); err != nil {
				return nil, err
			}
			partners = allCandidates(len(right))
		}
		matches, err := e.matches(r.On, ls, rs, l, right, partners(l))
		if err != nil {
			return nil, err
		}
		for _, j := range matches {
			if r.Kind == plan.Full {
				used[j] = true
			}
			if r.Kind != plan.Semi && r.Kind != plan.Anti {
				out = append(out, slices.Concat(l, right[j]))
			}
		}
		switch found := len(matches) > 0; {
		case found && r.Kind == plan.Semi, !found && r.Kind == plan.Anti:
			out = append(out, l)
		case !found && (r.Kind == plan.Left || r.Kind == plan.Full):
			out = append(out, slices.Concat(l, make([]value.Value, len(rs))))
		}
	}
	if r.Kind == plan.Full {
		for j, values := range right {
			if !used[j] {
				out = append(out, slices.Concat(make([]value.Value, len(ls)), values))
			}
		}
	}
	return out, nil
}

// matches returns those candidates, indexes of right, that satisfy on together with the row l. ls and rs are the columns of the sides.
func (e *evaluator) matches(on *plan.Expr, ls, rs []plan.ID, l []value.Value, right [][]value.Value, candidates []int) (list []int, err error) {
	for _, j := range candidates {
		e.setFrame(ls, l)
		e.setFrame(rs, right[j])
		ok, err := e.holds(on)
		if err != nil {
			return nil, err
		}
		if ok {
			list = append(list, j)
		}
	}
	return list, nil
}

// A group has the aggregates of the rows with equal grouping columns.
type group struct {
	of     []value.Value
	states []*state
}

// aggregate groups the input, and returns each group's keys and aggregates, in the order of the groups' first rows.
func (e *evaluator) aggregate(r *plan.Aggregate) ([][]value.Value, error) {
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	groups := map[string]*group{}
	var order []*group
	find := func(of []value.Value) *group {
		key := string(groupKey(of))
		g := groups[key]
		if g == nil {
			g = &group{of: of}
			for i := range r.Aggs {
				g.states = append(g.states, newState(&r.Aggs[i]))
			}
			groups[key] = g
			order = append(order, g)
		}
		return g
	}
	if r.One {
		find(nil)
	}
	ids := r.Input.Outputs()
	for _, values := range in {
		e.setFrame(ids, values)
		of := make([]value.Value, len(r.Group))
		for i, id := range r.Group {
			of[i] = e.frame[id]
		}
		for _, s := range find(of).states {
			if err := s.add(e); err != nil {
				return nil, err
			}
		}
	}
	out := make([][]value.Value, len(order))
	for i, g := range order {
		out[i] = g.of
		for _, s := range g.states {
			v, err := s.result()
			if err != nil {
				return nil, err
			}
			out[i] = append(out[i], v)
		}
	}
	return out, nil
}

// groupKey returns an encoding that is the same for values that GROUP BY and DISTINCT consider equal.
func groupKey(values []value.Value) (b []byte) {
	for _, v := range values {
		b = row.AppendKey(b, v)
	}
	return b
}

func (e *evaluator) sort(r *plan.Sort) ([][]value.Value, error) {
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	sorted, err := sortRows(e, in, r.Input.Outputs(), r.Keys)
	if err == nil && e.verification != nil {
		err = e.rank(r, sorted)
	}
	return sorted, err
}

// sortRows sorts rows. Equal rows keep their order.
func sortRows(e *evaluator, in [][]value.Value, ids []plan.ID, keys []plan.Key) ([][]value.Value, error) {
	type item struct{ by, values []value.Value }
	items := make([]item, len(in))
	for i, values := range in {
		e.setFrame(ids, values)
		items[i].values = values
		for _, k := range keys {
			v, err := e.eval(k.Expr)
			if err != nil {
				return nil, err
			}
			items[i].by = append(items[i].by, v)
		}
	}
	slices.SortStableFunc(items, func(a, b item) int {
		for i, k := range keys {
			if c := compareValues(a.by[i], b.by[i], k); c != 0 {
				return c
			}
		}
		return 0
	})
	out := make([][]value.Value, len(in))
	for i := range items {
		out[i] = items[i].values
	}
	return out, nil
}

// compareValues compares two values by a sort key.
func compareValues(a, b value.Value, k plan.Key) int {
	if a.IsNull() || b.IsNull() {
		c := cmp.Compare(boolInt(a.IsNull()), boolInt(b.IsNull()))
		if k.First {
			return -c
		}
		return c
	}
	if k.Desc {
		return value.Compare(b, a)
	}
	return value.Compare(a, b)
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// limit applies OFFSET and LIMIT to the input. NULL means none, and a negative number is an error. It stops a recursive
// query in the input once there are enough rows.
func (e *evaluator) limit(r *plan.Limit) ([][]value.Value, error) {
	count := func(x *plan.Expr, none int64, name string, code sqlstate.Code) (int64, error) {
		if x == nil {
			return none, nil
		}
		v, err := e.eval(x)
		if err != nil || v.IsNull() {
			return none, err
		}
		if v.Int() < 0 {
			return 0, sqlstate.New(code, "%s must not be negative", name)
		}
		return v.Int(), nil
	}
	from, err := count(r.Offset, 0, "OFFSET", sqlstate.InvalidRowsInOffset)
	if err != nil {
		return nil, err
	}
	n, err := count(r.Count, 1<<62, "LIMIT", sqlstate.InvalidRowsInLimit)
	if err != nil {
		return nil, err
	}
	if r.Count != nil {
		e.setRowLimit(r.Input, from+n)
	}
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	from = min(from, int64(len(in)))
	to := from + min(n, int64(len(in))-from)
	if e.verification != nil {
		return e.verification.limit(r, in, int(from), int(to)), nil
	}
	return in[from:to], nil
}

// setOperation returns the UNION ALL, INTERSECT ALL or EXCEPT ALL of both sides. It removes no duplicates.
func (e *evaluator) setOperation(r *plan.Set) (out [][]value.Value, err error) {
	left, err := e.rows(r.Left)
	if err != nil {
		return nil, err
	}
	right, err := e.rows(r.Right)
	if err != nil {
		return nil, err
	}
	if r.Kind == plan.Union {
		return slices.Concat(left, right), nil
	}
	times := map[string]int{}
	for _, values := range right {
		times[string(groupKey(values))]++
	}
	for _, values := range left {
		key := string(groupKey(values))
		there := times[key] > 0
		if there {
			times[key]--
		}
		if there == (r.Kind == plan.Intersect) {
			out = append(out, values)
		}
	}
	return out, nil
}
