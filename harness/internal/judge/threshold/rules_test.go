package threshold_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
)

func parse(t *testing.T, text string) *threshold.Rules {
	t.Helper()
	r := &threshold.Rules{}
	require.NoError(t, r.Set(text))
	return r
}

func quantity(benchmark, unit string, reported ...string) threshold.Quantity {
	return threshold.Quantity{Package: "example.com/acme/store", Benchmark: benchmark, Processors: 8, Unit: unit, Reported: reported}
}

func TestThresholdSpellings(t *testing.T) {
	for _, c := range []struct {
		q       threshold.Quantity
		yes, no []string
	}{
		{
			quantity("Put/size=1", "ns/op"),
			[]string{
				"", "*", "ns/op", "sec/op", "Put/size=1", "BenchmarkPut/size=1-8", "Put/*", "BenchmarkP*", "Put/* sec/op", "store", "./store/",
				"example.com/acme/store Put/size=1", "acme/store ns/op", "./store Put/* ns/op",
			},
			[]string{"ns", "B/op", "MB/s", "Put", "Put/size=1-4", "Put/size=10", "Put/* B/op", "tore", "other Put/*", "ns/op Put/*"},
		},
		{quantity("Mix/a=1,b=2:c", "p99-ns"), []string{"Mix/a=1,b=2:c", "Mix/a=1,b=2:c p99-sec"}, []string{"Mix/a=1"}},
		{quantity("Mix/r=5%,w=95%", "tps"), []string{`Mix/r=5%\,w=95%`}, nil},
		{quantity("Benchmarks", "B/op"), []string{"Benchmarks", "BenchmarkBenchmarks"}, nil},
		{quantity("Copy", "MB/s", "ns/op", "MB/s"), []string{"B/s", "MB/s", "sec/op"}, []string{"B/op"}},
		{quantity("Copy", "ops/s", "ops/s"), []string{"ops/s"}, []string{"ns/op"}},
	} {
		for _, selector := range slices.Concat(c.yes, c.no) {
			r := parse(t, selector+"=20%")
			share, ok := r.Lookup(c.q)
			require.Equal(t, slices.Contains(c.yes, selector), ok, "%q for %v", selector, c.q)
			require.Equal(t, ok, share == 0.2)
			require.Equal(t, ok, r.Check([]threshold.Quantity{c.q}) == nil)
			require.Equal(t, r, parse(t, r.String()))
		}
	}
}

func TestThresholdDirectoriesAreRelativeToTheModule(t *testing.T) {
	r := parse(t, ".=1%, ./store=2%")
	r.Module = "example.com/acme"
	for pkg, want := range map[string]float64{"example.com/acme": 0.01, "example.com/acme/store": 0.02, "example.com/acme/old/store": 0} {
		share, _ := r.Lookup(threshold.Quantity{Package: pkg, Benchmark: "Put", Unit: "ns/op"})
		require.Equal(t, want, share, pkg)
	}
}

func TestThresholdMostSpecificRuleWins(t *testing.T) {
	ascending := []string{"", "ns/op", "MB/s", "store", "store MB/s", "P*", "Put/*", "Put/a", "store Put/a", "Put/a-8", "Put/* MB/s", "Put/a MB/s"}
	q := quantity("Put/a", "MB/s", "ns/op", "MB/s")
	for i, strong := range ascending {
		for _, weak := range ascending[:i] {
			for _, text := range []string{weak + "=50%," + strong + "=0%", strong + "=0%," + weak + "=50%"} {
				share, ok := parse(t, text).Lookup(q)
				require.True(t, ok && share == 0, text)
			}
		}
	}
	share, _ := parse(t, "10%,50%").Lookup(q)
	require.Equal(t, 0.5, share)
}

func TestThresholdMalformedRules(t *testing.T) {
	for _, text := range []string{"", "10", "Put=", "-1%", "NaN%", "Inf%", "10%,", "2,5%", "a b c d=1%"} {
		require.ErrorContains(t, new(threshold.Rules).Set(text), "expected a percentage", text)
	}
}

func TestThresholdCheckListsWhatExists(t *testing.T) {
	all := []threshold.Quantity{quantity("Put/a", "ns/op"), quantity("Put/a", "allocs/op"), quantity("Get", "ns/op")}
	require.EqualError(t, parse(t, "5%,allocs=0%,Get=1%,Get allocs/op=0%").Check(all), `--threshold "allocs=0%", "Get allocs/op=0%": matches nothing that is compared: `+
		"expected a unit (ns/op, allocs/op), a benchmark (Put/a, Get), or a benchmark, a space and one of its units")
	require.ErrorContains(t, parse(t, "Put ns/op=1%").Check(all), "Put/* selects the sub-benchmarks of Put")
	for i := range 20 {
		all = append(all, quantity(strings.Repeat("X", i+1), "ns/op"))
	}
	require.ErrorContains(t, parse(t, "Y=1%").Check(all), " and 10 more)")
}
