package regression

import (
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

// Short profiles say that they are short, and not that operations wait.
func TestUnexplained(t *testing.T) {
	list := map[string][]string{"a": {"m.A"}, "b": {"m.B"}, "c": {"m.C"}, "d": {"m.D"}}
	// of has as many samples of 10 ms of each function, in ten operations for each millisecond of base.
	of := func(operations, a int64) flamegraph.Profile {
		return flamegraph.Profile{Runs: []*profile.Profile{stacks(list, map[string]int64{"a": a, "b": a, "c": a, "d": a})}, Operations: operations}
	}
	for _, c := range []struct {
		name       string
		effect     float64 // on operations of 1 ms
		base, head flamegraph.Profile
		why        string
		longer     float64
	}{
		{"short", 0.2, of(200, 5), of(200, 6), "20 CPU samples are too few to name the function that costs more", 40.5},
		{"without a sample", 0.2, of(10, 0), of(10, 0), "0 CPU samples are too few to name the function that costs more", 811},
		{"waiting", 0.5, of(20000, 500), of(20000, 500), "CPU time does not explain the slowdown: check what operations wait for", 0},
		{"contended", 0.5, of(1000, 5), of(1000, 6), "20 CPU samples are too few to name the function that costs more", 7.4},
		{"asleep", 0.5, of(20000, 0), of(20000, 0), "CPU time does not explain the slowdown: check what operations wait for", 0},
		{"spread", 0.1, of(20000, 500), of(20000, 550), "CPU of all functions: 1ms to 1.1ms per operation, and no single one costs clearly more", 0},
		{"hardly slower", 0.01, of(200, 5), of(200, 5), "the profiles name no function", 0},
		{"faster", -0.1, of(200, 5), of(200, 5), "the profiles name no function", 0},
	} {
		var s Series
		for range 12 {
			s.Screen = append(s.Screen, Pair{Values{"ns/op": 1e6}, Values{"ns/op": 1e6 * (1 + c.effect)}})
		}
		why, longer, err := s.Unexplained(c.base, c.head, "m")
		require.NoError(t, err)
		require.Equal(t, c.why, why, c.name)
		require.InDelta(t, c.longer, longer, 1, c.name)
	}
	_, _, err := (&Series{}).Unexplained(flamegraph.Profile{Runs: []*profile.Profile{{}}}, flamegraph.Profile{}, "m")
	require.Error(t, err)
}
