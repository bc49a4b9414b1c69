package processes

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
)

func TestOnlySustainedGrowthCounts(t *testing.T) {
	type shape func(elapsed float64) float64 // of the share of the run
	flat := func(float64) float64 { return 1 }
	rising := func(x float64) float64 { return 1 + x }
	filling := func(x float64) float64 { return 1 + 3*min(x, 0.6) }
	for name, x := range map[string]struct {
		heap, cost, machine shape
		want                string
	}{
		"steady":             {flat, flat, flat, ""},
		"a leak":             {rising, flat, flat, validate.HeapGrowthUnit},
		"a cache that fills": {filling, filling, flat, ""},
		"a leak that slows":  {func(x float64) float64 { return 1 + 2*x - 0.7*x*x }, flat, flat, validate.HeapGrowthUnit},
		"a step":             {func(x float64) float64 { return 1 + 0.5*float64(int(0.4+x)) }, flat, flat, ""},
		"a late leak":        {func(x float64) float64 { return 1 + 2*max(x-0.7, 0) }, flat, flat, validate.HeapGrowthUnit},
		"a collapse":         {flat, func(x float64) float64 { return 1 + 50*float64(int(0.35+x)) }, flat, validate.CostGrowthUnit},
		"a drift":            {flat, rising, flat, validate.CostGrowthUnit},
		"a slower machine":   {flat, flat, rising, ""},
	} {
		random, rounds := rand.New(rand.NewPCG(1, 1)), make([]soakRound, soakRounds)
		for i := range rounds {
			at, noise := float64(i)/soakRounds, 1+0.05*random.Float64()
			rounds[i].nodes = []census{{held: figures{validate.HeapGrowthUnit: 1e8}}, {held: figures{validate.HeapGrowthUnit: 1e8 * x.heap(at) * noise}}}
			rounds[i].samples = map[string]figures{"case": {"cpu-ns/op": 1e6 * x.cost(at) * x.machine(at) * noise, "ops/s": 1000, validate.ClientsUnit: 0.1 * x.machine(at)}}
		}
		worst := findGrowth(rounds).worst
		for _, unit := range []string{validate.HeapGrowthUnit, validate.CostGrowthUnit} {
			require.Equal(t, unit == x.want, worst[unit] > 0.1, "%s: %v", name, worst)
		}
	}
}
