package regression

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLayoutsOfAPlan(t *testing.T) {
	for pairs := minConfirm; pairs <= MaxPairs; pairs++ {
		p := Plan{Screen: pairs, Confirm: pairs, Layouts: 24}
		seen := map[int]bool{}
		for _, stage := range []Stage{Screening, Confirming} {
			for pair := range pairs {
				seen[p.Layout(stage, pair)] = true
			}
		}
		require.Len(t, seen, 2*min(pairs, 24), "the stages share no layout")
		require.Equal(t, MinPairs-1, p.Layout(Screening, MinPairs-1), "the shortest screen has enough layouts")
	}
}

// Many pairs of few layouts are few samples. Counted singly, they would confirm the luck of these layouts.
func TestPairsOfOneLayoutCountOnce(t *testing.T) {
	p := Plan{Screen: 100, Confirm: 100, Layouts: minLayouts}
	random := rand.New(rand.NewPCG(1, 2))
	alarms := map[bool]int{}
	for range 40 {
		luck := map[int]float64{}
		layouts := map[Stage][]int{}
		measured := func(stage Stage) (list []Pair) {
			for pair := range 100 {
				layout := p.Layout(stage, pair)
				layouts[stage] = append(layouts[stage], layout)
				if luck[layout] == 0 {
					luck[layout] = math.Exp(0.3 * random.NormFloat64())
				}
				list = append(list, Pair{Values{"ns/op": 1000}, Values{"ns/op": 1000*luck[layout] + random.Float64()}})
			}
			return list
		}
		s := Series{Screen: measured(Screening), Confirm: measured(Confirming), Layouts: layouts}
		for _, known := range []bool{true, false} {
			if Judge([]Series{s})[0].Confirmed {
				alarms[known]++
			}
			s.Layouts = nil
		}
	}
	require.Zero(t, alarms[true])
	require.Greater(t, alarms[false], 1)
}
