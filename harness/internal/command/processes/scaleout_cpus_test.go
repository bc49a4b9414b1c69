package processes

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

func TestNeighboursShareACPUNoMoreOftenThanOthers(t *testing.T) {
	crowded, large := &agent.Host{Facts: agent.Facts{Machine: "a", CPUs: 2}}, &agent.Host{Facts: agent.Facts{Machine: "b", CPUs: 24}}
	hosts := append(slices.Repeat([]*agent.Host{crowded}, 24), slices.Repeat([]*agent.Host{large}, 24)...)
	const deals = 1000
	r, withFirst := rand.New(rand.NewPCG(1, 0)), make([]int, 24)
	for range deals {
		cpus := dealCPUs(r, hosts)
		require.Equal(t, slices.Repeat([]int{-1}, 24), cpus[24:])
		require.Equal(t, append(slices.Repeat([]int{0}, 12), slices.Repeat([]int{1}, 12)...), slices.Sorted(slices.Values(cpus[:24])))
		for i := range withFirst {
			if cpus[i] == cpus[0] {
				withFirst[i]++
			}
		}
	}
	for _, shared := range withFirst[1:] {
		require.InDelta(t, 11.0/23, float64(shared)/deals, 0.06)
	}
}

func TestEachDealtCPUGetsSeveralNodes(t *testing.T) {
	for _, c := range []struct{ nodes, cpus, last int }{{24, 8, 3}, {24, 16, 3}, {101, 8, 7}, {8, 2, -1}, {24, 1, -1}} {
		hosts := slices.Repeat([]*agent.Host{{Facts: agent.Facts{CPUs: c.cpus}}}, c.nodes)
		require.Equal(t, c.last, slices.Max(dealCPUs(rand.New(rand.NewPCG(1, 0)), hosts)), "%+v", c)
	}
}
