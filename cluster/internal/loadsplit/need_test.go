package loadsplit

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnUnevenClusterIsSampled(t *testing.T) {
	equal := func(count int, more ...Shard) []Shard {
		return append(slices.Repeat([]Shard{{Rate: 500, CPU: 0.1}}, count), more...)
	}
	three, fifty := []float64{1, 1, 1}, slices.Repeat([]float64{1}, 50)
	for name, c := range map[string]struct {
		journal    Journal
		shards     []Shard
		capacities []float64
		want       bool
	}{
		"two shards for each node":     {shards: equal(100), capacities: fifty},
		"idle":                         {shards: []Shard{{Rate: 100}}, capacities: three},
		"one node":                     {shards: equal(2), capacities: []float64{1}},
		"shares that fit capacities":   {shards: equal(4), capacities: []float64{2, 1, 1}},
		"one shard too many":           {shards: equal(4), capacities: three, want: true},
		"a node of twice the size":     {shards: equal(3), capacities: []float64{2, 1, 1}, want: true},
		"a shard with many requests":   {shards: equal(99, Shard{Rate: 1500, CPU: 0.1}), capacities: fifty, want: true},
		"a shard with costly requests": {shards: equal(99, Shard{Rate: 500, CPU: 0.3}), capacities: fifty, want: true},
		"a trial":                      {journal: Journal{Trial: &Trial{}}, shards: equal(3), capacities: three, want: true},
		"boundaries made by load":      {journal: Journal{Keys: []string{"a"}}, shards: equal(3), capacities: three, want: true},
	} {
		require.Equal(t, c.want, New(testOptions).NeedsSamples(&c.journal, c.shards, c.capacities), name)
	}
}

func TestLargeClusterChecksItsBoundariesInSeries(t *testing.T) {
	for nodes, want := range map[int]int{3: 100, 9: 100, 50: 20} {
		m, sampled := New(testOptions), 0
		for range 100 {
			if m.NeedsSamples(&Journal{Keys: []string{"a"}}, slices.Repeat([]Shard{{Rate: 500}}, nodes), slices.Repeat([]float64{1}, nodes)) {
				sampled++
			}
		}
		require.Equal(t, want, sampled, "%d nodes", nodes)
	}
}
