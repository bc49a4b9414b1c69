package cluster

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

// A starvedCluster has an even table, and nodes that report its loads as they do without enough processors.
type starvedCluster struct {
	state   placement.State
	filter  hotSpotFilter
	random  *rand.Rand
	weights map[placement.ShardID]float64 // added to the weight 1 of each shard
	rates   []float64                     // the average rate of a shard of weight 1, in each quarter of a window so far
}

func newStarvedCluster(t *testing.T, nodes int) *starvedCluster {
	c := &starvedCluster{random: rand.New(rand.NewPCG(uint64(nodes), 0)), weights: map[placement.ShardID]float64{}, rates: []float64{0}}
	for i := range placement.NodeID(nodes) {
		c.state.Nodes = append(c.state.Nodes, placement.Node{ID: i + 1})
	}
	for i := range placement.ShardID(2 * nodes) {
		c.state.Shards = append(c.state.Shards, placement.Shard{ID: i + 1, Replicas: []placement.NodeID{1, 2, 3}, Leader: 1, Tables: [2]uint64{1}})
	}
	for c.run(t, 1, 0) > 0 {
	}
	return c
}

// run plans after each of some windows with a rate per shard, and returns the number of moves. A node's report is up to half a window old,
// and its CPU times are up to three times too high, by a factor that lasts and one that does not.
func (c *starvedCluster) run(t *testing.T, windows int, rate float64) (moves int) {
	for range windows {
		for range 4 {
			last := c.rates[len(c.rates)-1]
			c.rates = append(c.rates, last+(rate-last)*(1-math.Exp(-0.25)))
		}
		slowness := make([]float64, len(c.state.Nodes)+1)
		for n := range slowness {
			slowness[n] = (1 + float64(n%4)/3) * (1 + c.random.Float64()/2)
		}
		c.state.Shards = slices.Clone(c.state.Shards)
		for i := range c.state.Shards {
			sh := &c.state.Shards[i]
			ops := (1 + c.weights[sh.ID]) * c.rates[len(c.rates)-1-int(sh.Leader)%3]
			sh.Load = placement.Load{Ops: ops * (0.9 + 0.2*c.random.Float64()), LeaderCPU: ops * 1e-4 * slowness[sh.Leader]}
			for _, n := range sh.Replicas {
				if n != sh.Leader {
					sh.Load.FollowerCPU += ops * 2e-5 * slowness[n]
				}
			}
		}
		c.filter.apply(&c.state, true)
		plan, err := placement.Plan(c.state, placement.Options{Window: time.Second, MinOps: 25})
		require.NoError(t, err)
		c.state, err = placement.Apply(c.state, plan.Moves...)
		require.NoError(t, err)
		moves += len(plan.Moves)
	}
	return moves
}

// Nothing moves under a uniform load, whether it lasts or comes and goes. Two busy shards on one node are still separated.
func TestOnlyHotSpotsMoveOnStarvedNodes(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 12, 50} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			c := newStarvedCluster(t, nodes)
			for _, rate := range []float64{20, 500, 5000} {
				for _, windows := range []int{1, 2, 10} {
					require.Zero(t, c.run(t, windows, rate)+c.run(t, windows, 0), "%v per second for %d windows", rate, windows)
				}
			}
			var busy []int
			for i, sh := range c.state.Shards {
				if sh.Leader == 1 {
					busy, c.weights[sh.ID] = append(busy, i), 3
				}
			}
			c.run(t, 4, 1000)
			require.NotEqual(t, c.state.Shards[busy[0]].Leader, c.state.Shards[busy[1]].Leader)
			c.run(t, 6, 1000)
			// The busy shards count with their noisy CPU times, which can tip a move whose true gain is near the threshold.
			require.LessOrEqual(t, c.run(t, 10, 1000), 1)
		})
	}
}
