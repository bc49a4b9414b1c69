package exec

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A bound compares a column with a value.
type bound struct {
	test   plan.Test
	value  expr
	source *plan.Expr // the comparison
	at     int        // its position among the conjuncts
}

// An interval combines all comparisons of an integer column with values that are the same for all rows,
// into one range check. Days, timestamps and the like are integers too.
type interval struct {
	id         plan.ID
	column     int
	bounds     []bound
	resultList int // the row list for its result
}

// integral reports whether vectors store values of a kind as integers.
func integral(k value.Kind) bool { return k != value.Null && k.Layout() == value.LayoutInts }

// integralColumn returns the integral column whose values an expression has, perhaps cast to a wider
// integer. Otherwise it returns nil.
func integralColumn(x *plan.Expr) *plan.Expr {
	for x.Op == plan.Cast && isWidening(x.Args[0].Type.Kind, x.Type) && x.Type.Kind.Integer() {
		x = x.Args[0]
	}
	if x.Op != plan.Column || !integral(x.Type.Kind) {
		return nil
	}
	return x
}

// intervals combines comparisons into intervals, and returns the other conditions as rest.
func (c *compiler) intervals(list []*plan.Expr, l *layout) (between []*interval, rest []*plan.Expr, err error) {
	for at, x := range list {
		id, b, err := c.integerBound(x, l)
		if err != nil {
			return nil, nil, err
		}
		if b == nil {
			rest = append(rest, x)
			continue
		}
		var of *interval
		for _, i := range between {
			if i.id == id {
				of = i
			}
		}
		if of == nil {
			of = &interval{id: id, column: l.index(id), resultList: c.addRowList()}
			between = append(between, of)
		}
		b.at = at
		of.bounds = append(of.bounds, *b)
	}
	return between, rest, nil
}

// intervalsFirst returns the predicate of a conjunction, which tests its intervals before the rest. If the value of a bound fails, it tests
// the conjuncts in their own order instead, since the earlier ones may guard that value.
func intervalsFirst(between []*interval, rest []predicate) predicate {
	others := allOf(rest)
	if len(between) == 0 {
		return others
	}
	return func(r *run, b *batch.Batch, all []int32) (rows []int32, err error) {
		rows = all
		for _, in := range between {
			if rows, err = in.selectRows(r, b, rows); err == nil {
				err = r.poller.Err(len(rows))
			}
			if err == nil {
				continue
			}
			if slices.ContainsFunc(in.bounds, func(b bound) bool { return !isDataError(err) || plan.CallsOf(b.source)&plan.ChangesSession != 0 }) {
				return nil, err
			}
			return allOf(inOwnOrder(between, rest))(r, b, all)
		}
		return others(r, b, rows)
	}
}

// inOwnOrder returns the predicates of all conjuncts.
func inOwnOrder(between []*interval, rest []predicate) []predicate {
	n := len(rest)
	for _, in := range between {
		n += len(in.bounds)
	}
	parts := make([]predicate, n)
	for _, in := range between {
		for i, b := range in.bounds {
			single := &interval{column: in.column, bounds: in.bounds[i : i+1], resultList: in.resultList}
			parts[b.at] = func(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
				return single.selectRows(r, b, slices.Clone(rows)) // they may be in its own result list
			}
		}
	}
	for i := range parts {
		if parts[i] == nil {
			parts[i], rest = rest[0], rest[1:]
		}
	}
	return parts
}

// integerBound compiles a comparison of an integral column with a value that is the same for all rows, and returns the column
// and the bound. The bound is nil for other conditions, including <>.
func (c *compiler) integerBound(x *plan.Expr, l *layout) (plan.ID, *bound, error) {
	if x.Op != plan.Compare || x.Test == plan.NotEqual {
		return 0, nil, nil
	}
	of, with, test, kind := integralColumn(x.Args[0]), x.Args[1], x.Test, x.Args[0].Type.Kind
	if of == nil || l.index(of.ID) < 0 {
		of, with, test, kind = integralColumn(x.Args[1]), x.Args[0], test.Mirror(), x.Args[1].Type.Kind
	}
	if of == nil || l.index(of.ID) < 0 {
		return 0, nil, nil
	}
	same := true
	with.ReferencedColumns(func(id plan.ID) { same = same && l.index(id) < 0 })
	if !same || with.Sub != nil {
		return 0, nil, nil
	}
	e, err := c.expr(with, l)
	if err != nil || !e.fixed || e.kind != kind {
		return 0, nil, err
	}
	return of.ID, &bound{test: test, value: e, source: x}, nil
}

// evalRange returns the least and the greatest matching value. none reports that no value matches.
func (in *interval) evalRange(r *run) (low, high int64, none bool, err error) {
	low, high = math.MinInt64, math.MaxInt64
	for _, b := range in.bounds {
		v, err := b.value.eval(r, &oneRow, batch.All(1))
		if err != nil || v.Null(0) {
			return 0, 0, true, err
		}
		x := v.Ints[0]
		switch b.test {
		case plan.Equal:
			low, high = max(low, x), min(high, x)
		case plan.GreaterEqual:
			low = max(low, x)
		case plan.LessEqual:
			high = min(high, x)
		case plan.Greater:
			if x == math.MaxInt64 {
				return 0, 0, true, nil
			}
			low = max(low, x+1)
		case plan.Less:
			if x == math.MinInt64 {
				return 0, 0, true, nil
			}
			high = min(high, x-1)
		}
	}
	return low, high, low > high, nil
}

// selectRows returns the rows whose values are in the interval.
func (in *interval) selectRows(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	low, high, none, err := in.evalRange(r)
	if err != nil || none {
		return nil, err
	}
	v := b.Columns[in.column]
	rows = nonNull(rows, v)
	return rowsInRange(v.Ints, low, high, rows, r.rowList(in.resultList, len(rows))), nil
}

// rowsInRange returns the rows with values in [low, high]. It writes them to out, which must be as long as
// rows.
func rowsInRange(of []int64, low, high int64, rows, out []int32) []int32 {
	// One unsigned comparison checks both ends: x - low wraps around if x < low. There is no branch, as
	// the results cannot be predicted: each row is written, and the next one overwrites it unless it
	// matches.
	width, n := uint64(high)-uint64(low), 0
	if len(rows) == len(of) {
		out = out[:len(of)]
		for i, x := range of {
			out[n] = int32(i)
			if uint64(x)-uint64(low) <= width {
				n++
			}
		}
		return out[:n]
	}
	for _, i := range rows {
		out[n] = i
		if uint64(of[i])-uint64(low) <= width {
			n++
		}
	}
	return out[:n]
}
