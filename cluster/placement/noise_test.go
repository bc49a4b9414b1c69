package placement_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/placement"
)

// A meteredCluster has steady rates, and measures them as nodes do: it averages the counts of random transactions.
type meteredCluster struct {
	state   placement.State
	rates   []float64 // operations per second, by shard
	options placement.Options
	random  *rand.Rand
}

func newMeteredCluster(t *testing.T, seed uint64, nodes int, window time.Duration, rateOf func(shard int) float64) *meteredCluster {
	t.Helper()
	c := &meteredCluster{state: newCluster(t, seed, nodes, 2*nodes, nil), options: placement.Options{Window: window, MinOps: 10}, random: newRand(seed)}
	for i := range c.state.Shards {
		c.rates = append(c.rates, rateOf(i))
		c.state.Shards[i].Load = placement.Load{}
	}
	return c
}

// run plans once per window, and returns the moves.
func (c *meteredCluster) run(t *testing.T, windows int) (moves []placement.Move) {
	t.Helper()
	const opsPerTransaction, stepsPerWindow = 3, 4
	step, weight := c.options.Window.Seconds()/stepsPerWindow, 1-math.Exp(-1.0/stepsPerWindow)
	for range windows {
		c.state.Shards = slices.Clone(c.state.Shards)
		for i := range c.state.Shards {
			ops := &c.state.Shards[i].Load.Ops
			for range stepsPerWindow {
				*ops += weight * (opsPerTransaction*poisson(c.random, c.rates[i]*step/opsPerTransaction)/step - *ops)
			}
		}
		plan, err := placement.Plan(c.state, c.options)
		require.NoError(t, err)
		c.state, err = placement.Apply(c.state, plan.Moves...)
		require.NoError(t, err)
		moves = append(moves, plan.Moves...)
	}
	return moves
}

// poisson draws the number of random events with a mean.
func poisson(r *rand.Rand, mean float64) (n float64) {
	if mean > 50 {
		return math.Round(mean + math.Sqrt(mean)*r.NormFloat64())
	}
	for at := r.ExpFloat64(); at < mean; at += r.ExpFloat64() {
		n++
	}
	return n
}

// busiest returns the true rate of the busiest node over the mean.
func (c *meteredCluster) busiest() float64 {
	byNode, sum := make([]float64, len(c.state.Nodes)+1), 0.0
	for i, sh := range c.state.Shards {
		byNode[sh.Leader] += c.rates[i]
		sum += c.rates[i]
	}
	return slices.Max(byNode) * float64(len(c.state.Nodes)) / sum
}

// Under a steady load, light or heavy, uniform or skewed, the plans come to rest.
func TestNoiseMovesNothing(t *testing.T) {
	shapes := map[string]func(shard int) float64{
		"uniform": func(int) float64 { return 1 },
		"zipf":    func(shard int) float64 { return 5 / float64(shard+1) },
		"one hot": func(shard int) float64 { return 1 + 200*float64(1/(shard+1)) },
	}
	for shape, weightOf := range shapes {
		for _, nodes := range []int{12, 50} {
			for _, rate := range []float64{2, 20, 200, 5000} {
				for _, window := range []time.Duration{time.Second, 10 * time.Second} {
					t.Run(fmt.Sprintf("%s/nodes=%d/rate=%g/window=%v", shape, nodes, rate, window), func(t *testing.T) {
						c := newMeteredCluster(t, 1, nodes, window, func(shard int) float64 { return rate * weightOf(shard) })
						c.run(t, 30)
						// Chance can still tip a move whose true gain is near the threshold, but only once.
						require.LessOrEqual(t, len(c.run(t, 30)), nodes/12)
					})
				}
			}
		}
	}
}

// The doubt about small counts does not keep two busy shards on one node.
func TestEvidenceMovesLeaders(t *testing.T) {
	for _, rate := range []float64{100, 5000} {
		c := newMeteredCluster(t, 1, 50, 10*time.Second, func(int) float64 { return rate / 100 })
		c.run(t, 10)
		for i, sh := range c.state.Shards {
			if sh.Leader <= 25 {
				c.rates[i] = rate
			}
		}
		require.Greater(t, c.busiest(), 1.9)
		c.run(t, 10)
		require.Less(t, c.busiest(), 1.1, "rate %v", rate)
	}
}
