package function_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var updateDigests = flag.Bool("digests.update", false, "rewrite testdata/digests.txt")

// edgeFloats include those whose conversion to an integer depends on the processor.
var edgeFloats = []float64{0, 1, -1, 0.5, 1 << 31, 1 << 63, -1 << 63, 1e19, -1e19, 1e200, -1e200, 1e-200, math.Inf(1), math.Inf(-1), math.NaN()}

// drawFloat uses only exact operations, so that all processors draw the same.
func drawFloat(rng *rand.Rand) float64 {
	switch rng.IntN(8) {
	case 0:
		return edgeFloats[rng.IntN(len(edgeFloats))]
	case 1:
		return float64(rng.IntN(40))
	case 2:
		return math.Ldexp(float64(rng.Int64N(1<<53)-1<<52), rng.IntN(140)-120)
	}
	return math.Ldexp(float64(rng.Int64N(1<<53)-1<<51), rng.IntN(8)-55)
}

// drawTexts has a generator for each kind that may be an argument. Parsing computes with floats too.
var drawTexts = map[value.Kind]func(*rand.Rand) string{
	value.Float8:  func(rng *rand.Rand) string { return fmt.Sprint(drawFloat(rng)) },
	value.Float4:  func(rng *rand.Rand) string { return fmt.Sprint(float32(drawFloat(rng))) },
	value.Int4:    func(rng *rand.Rand) string { return fmt.Sprint(rng.IntN(13)) },
	value.Int8:    func(rng *rand.Rand) string { return fmt.Sprint(rng.Int64()) },
	value.Numeric: func(rng *rand.Rand) string { return fmt.Sprintf("%d.%d", rng.IntN(100), rng.IntN(1000)) },
	value.Interval: func(rng *rand.Rand) string {
		return fmt.Sprintf("0.%d months 1.%d weeks %.7f hours", rng.IntN(100), rng.IntN(100), drawFloat(rng))
	},
}

// A floatOperation is a function, aggregate, operator or cast.
type floatOperation struct {
	args []value.Kind
	call func([]value.Value) (value.Value, error)
}

// floatOperations returns those that take a float, by their names.
func floatOperations() map[string]floatOperation {
	all := map[string]floatOperation{}
	add := func(name string, op floatOperation, args ...value.Kind) {
		hasFloat := slices.Contains(args, value.Float8) || slices.Contains(args, value.Float4)
		if hasFloat && !slices.ContainsFunc(args, func(k value.Kind) bool { return drawTexts[k] == nil }) {
			all[fmt.Sprintf("%s%v", name, args)] = op
		}
	}
	for _, id := range function.WireIDs() {
		name := strings.Fields(id)[1]
		for _, f := range function.Scalars(name) {
			if !f.Volatile && !f.Session {
				add(name, floatOperation{f.Args, f.Call}, f.Args...)
			}
		}
		for _, f := range function.Aggregates(name) {
			add(name, floatOperation{slices.Repeat(f.Args, 4), func(rows []value.Value) (value.Value, error) {
				state := f.Begin()
				for row := range slices.Chunk(rows, len(f.Args)) {
					if err := state.Add(row); err != nil {
						return value.Value{}, err
					}
				}
				return state.Result()
			}}, f.Args...)
		}
	}
	for kind, operators := range map[value.Kind]string{value.Float8: "+-*/^", value.Interval: "*/"} {
		for _, o := range []byte(operators) {
			args := []value.Kind{kind, value.Float8}
			add(string(o), floatOperation{args, func(a []value.Value) (value.Value, error) { return value.Calculate(value.Op(o), a[0], a[1]) }}, args...)
		}
	}
	for _, to := range []value.Kind{value.Int4, value.Int8, value.Numeric, value.Float4} {
		cast := func(a []value.Value) (value.Value, error) { return value.Cast(a[0], value.Type{Kind: to}) }
		add("cast", floatOperation{[]value.Kind{value.Float8}, cast}, value.Float8, to)
	}
	// These squares lie halfway between two floats, so the least error of an intermediate result decides.
	all["tie"] = floatOperation{[]value.Kind{value.Int8}, func(a []value.Value) (value.Value, error) {
		return value.Calculate(value.Pow, value.NewFloat(float64((95_000_000+a[0].Int()%39_000_000)|1)), value.NewFloat(2))
	}}
	return all
}

// callOnce calls the operation with random arguments.
func (op floatOperation) callOnce(rng *rand.Rand) (_ value.Value, err error) {
	args := make([]value.Value, len(op.args))
	for i, kind := range op.args {
		if args[i], err = value.Parse(drawTexts[kind](rng), value.Type{Kind: kind}); err != nil {
			return value.Value{}, err
		}
	}
	return op.call(args)
}

// Indexes and generated columns store these results, so each bit must be the same on all processors and in all versions. The seed is
// part of the recorded digests. .ci/check/arm64 compiles this file by itself, so it avoids testify and the harness, which import much.
func TestFloatResultsArePortable(t *testing.T) {
	const path = "testdata/digests.txt"
	var digests strings.Builder
	operations := floatOperations()
	for _, name := range slices.Sorted(maps.Keys(operations)) {
		rng, digest := rand.New(rand.NewPCG(1, 1)), sha256.New()
		for range 1000 {
			if v, err := operations[name].callOnce(rng); err != nil {
				fmt.Fprintln(digest, sqlstate.Of(err))
			} else {
				fmt.Fprintln(digest, v)
			}
		}
		fmt.Fprintf(&digests, "%.6x %s\n", digest.Sum(nil), name)
	}
	if *updateDigests {
		if err := os.WriteFile(path, []byte(digests.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(digests.String()) {
		if !strings.Contains(string(recorded), line) {
			t.Errorf("%s lacks %q: the results have changed, or a new function needs -digests.update", path, line)
		}
	}
}
