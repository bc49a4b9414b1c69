package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// boundaryValues returns values at the limits of each kind: those of some texts that it accepts.
func boundaryValues() map[value.Kind][]value.Value {
	texts := []string{
		"", "0", "-1", "7", "32767", "-32768", "2147483647", "-2147483648", "9223372036854775807", "-9223372036854775808", "1e-300", "3e38", "-1.7e308",
		"1e400", "NaN", "infinity", "-infinity", "true", `a\`, "%_", "É日", `\xff00`, "4713-01-01 BC", "294276-12-31", "24:00", "178000000 years", "{}",
		`{"a": [1, null]}`, `["\u0000"]`, "null", "empty", "[1,)", "{[1,2)}", "(,)", "::1", "10.0.0.0/8", "a & !b", "101",
	}
	all := map[value.Kind][]value.Value{}
	for k := range value.Kinds() {
		if k == value.Null || k == value.Array || k == value.Record || k == value.Enum {
			continue
		}
		for _, text := range slices.Concat(texts, k.Info().Samples) {
			if v, err := value.Parse(text, value.Type{Kind: k}); err == nil {
				all[k] = append(all[k], v)
			}
		}
	}
	for _, text := range []string{"{}", "{1,NULL}", "{{1,2},{3,4}}", "[2147483645:2147483646]={1,2}"} {
		if v, err := value.Parse(text, value.ArrayOf(value.Type{Kind: value.Int4})); err == nil {
			all[value.Array] = append(all[value.Array], v)
		}
	}
	return all
}

// An expression that the planner computes for any rows must accept all values.
func TestWhatCannotFailAcceptsAllValues(t *testing.T) {
	t.Parallel()
	values, checked := boundaryValues(), 0
	column := func(k value.Kind) *plan.Expr {
		if k == value.Array {
			return plan.ColumnRef(1, value.ArrayOf(value.Type{Kind: value.Int4}))
		}
		return plan.ColumnRef(1, value.Type{Kind: k})
	}
	// check tries all pairs of the first two arguments. The others follow the second.
	check := func(e *plan.Expr) {
		if plan.CanFail(e) || slices.ContainsFunc(e.Args, func(a *plan.Expr) bool { return values[a.Kind()] == nil }) {
			return
		}
		checked++
		args := make([]value.Value, len(e.Args))
		for _, args[0] = range values[e.Args[0].Kind()] {
			for n := range len(values[e.Args[min(1, len(args)-1)].Kind()]) {
				for i := 1; i < len(args); i++ {
					if list := values[e.Args[i].Kind()]; e.Args[i].Op == plan.Constant {
						args[i] = e.Args[i].Value
					} else {
						args[i] = list[n%len(list)]
					}
				}
				if _, err := e.Apply(args); !assert.NoError(t, err, "%v of %v for %v", e, e.Args[0].Type, args) {
					return
				}
				if len(args) == 1 {
					break
				}
			}
		}
	}
	var names []string
	for _, id := range function.WireIDs() {
		if name, isScalar := strings.CutPrefix(id[:strings.LastIndex(id, " ")], "scalar "); isScalar && name != function.FieldOf {
			names = append(names, name)
		}
	}
	for _, name := range slices.Compact(names) {
		for _, f := range function.Scalars(name) {
			for k := range values {
				if len(f.Args) == 0 || (k != value.Int4 && !slices.Contains(f.Args, value.Null)) {
					continue
				}
				e := &plan.Expr{Op: plan.Call, Func: f, Type: value.Type{Kind: f.Result}}
				for _, arg := range f.Args {
					if arg == value.Null {
						arg = k
					}
					e.Args = append(e.Args, column(arg))
				}
				if k == value.Int4 || !slices.Contains(f.Args, value.Array) { // the binder gives an element the type of its array
					check(e)
				}
			}
		}
	}
	for from := range values {
		for to := range values {
			for _, op := range []plan.Op{plan.Cast, plan.Assign} {
				check(&plan.Expr{Op: op, Type: value.Type{Kind: to}, Args: []*plan.Expr{column(from)}})
				check(&plan.Expr{Op: op, Type: value.Type{Kind: to, Size: 2}, Args: []*plan.Expr{column(from)}})
			}
		}
		if !from.Number() {
			continue
		}
		typ := value.Type{Kind: from}
		check(&plan.Expr{Op: plan.Negate, Type: typ, Args: []*plan.Expr{column(from)}})
		for _, op := range []value.Op{value.Add, value.Sub, value.Mul, value.Div, value.Mod} {
			check(&plan.Expr{Op: plan.Calculate, N: int(op), Type: typ, Args: []*plan.Expr{column(from), column(from)}})
			for _, v := range values[from] {
				check(&plan.Expr{Op: plan.Calculate, N: int(op), Type: typ, Args: []*plan.Expr{column(from), {Op: plan.Constant, Type: typ, Value: v}}})
			}
		}
	}
	require.Greater(t, checked, 200)
}
