package regression

import (
	"strings"
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

// stacks makes a profile of stacks, each a list of functions from the leaf on, and how
// many samples of 10 ms it has.
func stacks(list map[string][]string, samples map[string]int64) *profile.Profile {
	p := &profile.Profile{Period: 1e7, SampleType: []*profile.ValueType{{Type: "samples"}, {Type: "cpu"}}}
	for name, functions := range list {
		s := &profile.Sample{Value: []int64{samples[name], samples[name] * 1e7}}
		for _, f := range functions {
			s.Location = append(s.Location, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: f}}}})
		}
		p.Sample = append(p.Sample, s)
	}
	return p
}

func TestCostsBelongToTheModule(t *testing.T) {
	list := map[string][]string{
		"malloc": {"runtime.mallocgc", "example.com/m/log.Append", "example.com/m.Put"},
		"own":    {"example.com/m.Put"},
		"gc":     {"runtime.scan", "runtime.gcBgMarkWorker"},
		"other":  {"example.com/mother.Help", "example.com/m/log.Flush"},
	}
	before := flamegraph.Profile{Runs: []*profile.Profile{stacks(list, map[string]int64{"malloc": 100, "own": 200, "gc": 100, "other": 50})}, Operations: 1000}
	after := flamegraph.Profile{Runs: []*profile.Profile{stacks(list, map[string]int64{"malloc": 800, "own": 410, "gc": 190, "other": 100})}, Operations: 2000}
	costs, err := Costs(before, after, "cpu", "example.com/m")
	require.NoError(t, err)
	require.Equal(t, []Cost{{"log.Append", 1e6, 4e6}}, costs, "of an operation, and what chance explains is left out")
	_, err = Costs(before, after, "alloc_space", "example.com/m")
	require.ErrorContains(t, err, "gate: a profile without alloc_space")
	require.Equal(t, "m.Put", chargedFunction(stacks(map[string][]string{"x": {"example.com/m.Put"}}, nil).Sample[0], "example.com/m"))
	require.Equal(t, "runtime.gcBgMarkWorker", chargedFunction(stacks(map[string][]string{"x": list["gc"]}, nil).Sample[0], "example.com/m"))
}

func TestProfilerIsNoCause(t *testing.T) {
	list := map[string][]string{
		"own":    {"example.com/m.Put"},
		"start":  {"runtime/pprof.StartCPUProfile", "runtime.main"},
		"writer": {"compress/flate.NewWriter", "runtime/pprof.profileWriter"},
	}
	before := flamegraph.Profile{Runs: []*profile.Profile{stacks(list, map[string]int64{"own": 100, "start": 1e6, "writer": 1e6})}, Operations: 1000}
	after := flamegraph.Profile{Runs: []*profile.Profile{stacks(list, map[string]int64{"own": 200, "start": 1e6, "writer": 2e6})}, Operations: 1000}
	costs, err := Costs(before, after, "cpu", "example.com/m")
	require.NoError(t, err)
	require.Equal(t, []Cost{{"m.Put", 1e6, 2e6}}, costs)
}

func TestFractionOfAUnitIsNoCause(t *testing.T) {
	of := func(samples int64) flamegraph.Profile {
		return flamegraph.Profile{Runs: []*profile.Profile{stacks(map[string][]string{"x": {"runtime.mcall"}}, map[string]int64{"x": samples})}, Operations: 1e10}
	}
	costs, err := Costs(of(10), of(400), "cpu", "example.com/m")
	require.NoError(t, err)
	require.Empty(t, costs, "it would read: 0 to 0")
}

func TestMoves(t *testing.T) {
	var s Series
	for i := range 12 {
		s.Screen = append(s.Screen, Pair{
			Values{"ns/op": 100 + float64(i), "commit-ns": 50, "msgs/op": 2, "p50-ns": 7},
			Values{"ns/op": 150 + float64(i), "commit-ns": 95, "msgs/op": 2, "p50-ns": 7.1},
		})
	}
	moves := Moves(&s)
	require.Len(t, moves, 2)
	require.Equal(t, "commit-ns", moves[0].Unit)
	require.Equal(t, "ns/op", moves[1].Unit)

	for i, p := range s.Screen {
		p.Base["ops/s"], p.Head["ops/s"] = 1e7/float64(100+i), 1e7/float64(150+i)
	}
	moves = Moves(&s)
	require.Len(t, moves, 2)
	require.Equal(t, "ops/s", moves[1].Unit, "the mean is the same in other words")

	exact := Pair{Values{"ns/op": 5, "exact-msgs/op": 8}, Values{"ns/op": 9, "exact-msgs/op": 9}}
	moves = Moves(&Series{Screen: []Pair{exact, exact}})
	require.Len(t, moves, 1)
	require.Equal(t, "exact-msgs/op", moves[0].Unit)
}

func TestCases(t *testing.T) {
	c, err := ReadCases(strings.NewReader("# Why.\n\nPHANTOM_NODES=3\nconsensus Propose/clients=64\n . Boot\n"))
	require.NoError(t, err)
	require.Equal(t, Cases{[][2]string{{"consensus", "Propose/clients=64"}, {".", "Boot"}}, []string{"PHANTOM_NODES=3"}}, c)
	for text, want := range map[string]string{
		"":             "no benchmark: expected at least one",
		"a B\na B":     "line 2: a B is listed twice",
		"a B/k=1 more": `line 1: "a B/k=1 more": expected a directory and a benchmark, or a variable`,
	} {
		_, err := ReadCases(strings.NewReader(text))
		require.EqualError(t, err, want)
	}
}
