package experiment

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestLeadersCoverEachSiteAndContention(t *testing.T) {
	var all []*candidate
	add := func(name string, isParallel bool, counts map[int]float64) *candidate {
		all = append(all, &candidate{Case: Case{Name: name}, calls: &gorunner.Calls{Timed: counts, Time: time.Second, IsParallel: isParallel}, isIncidental: counts == nil, Sites: []int{0}})
		return all[len(all)-1]
	}
	for k := range 30 {
		add(fmt.Sprint("Hot/k=", k), false, map[int]float64{0: float64(100 + k)})
	}
	densest, rare, parallel, setUp := all[29], add("Rare", false, map[int]float64{0: 1, 1: 1}), add("Parallel", true, map[int]float64{0: 1}), add("SetUp", false, nil)
	countLeaders := func() (n int) {
		chooseLeaders(all)
		for _, c := range all {
			if c.Role == Leading {
				n++
			}
		}
		return n
	}
	require.Equal(t, minLeaders, countLeaders())
	require.Equal(t, []Role{Leading, Leading, Leading, Screened, Incidental}, []Role{densest.Role, rare.Role, parallel.Role, all[0].Role, setUp.Role})
	for _, c := range all {
		c.isOpaque = true
	}
	require.Equal(t, maxLeaders, countLeaders())
}

func TestMemoryMustDifferInEveryRun(t *testing.T) {
	u := memoryUnit{name: "live-heap-B", threshold: 0.25, least: 10, pairs: 3}
	for _, c := range []struct {
		base, head []float64
		want       verdict.Change
		isSuspect  bool
	}{
		{[]float64{100}, []float64{120}, verdict.Equivalent, false},
		{[]float64{2}, []float64{9}, verdict.Equivalent, false},
		{[]float64{100, 100}, []float64{200, 200}, verdict.Inconclusive, true},
		{[]float64{100, 100, 100}, []float64{200, 200, 130}, verdict.Regress, false},
		{[]float64{100, 100, 170}, []float64{200, 200, 200}, verdict.Inconclusive, false},
		{[]float64{200, 200, 200}, []float64{100, 100, 100}, verdict.Improve, false},
	} {
		var pairs []regression.Pair
		for i := range c.base {
			pairs = append(pairs, regression.Pair{Base: regression.Values{u.name: c.base[i]}, Head: regression.Values{u.name: c.head[i]}})
		}
		r := u.judge(pairs)
		require.Equal(t, c.want, r.Verdict, c)
		require.Equal(t, c.isSuspect, r.Unconfirmed, c)
	}
}
