package regression_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestTwinIsJudgedByFewPairs(t *testing.T) {
	for _, c := range []struct {
		heads []float64 // the base has 1000
		want  verdict.Change
	}{
		{[]float64{1003}, verdict.Equivalent},
		{[]float64{900}, verdict.Improve},
		{[]float64{1008}, verdict.Inconclusive},
		{[]float64{1020}, verdict.Inconclusive},
		{[]float64{1020, 1019}, verdict.Regress},
		{[]float64{1011, 1008, 1009}, verdict.Equivalent},
		{[]float64{1011, 1001, 1003}, verdict.Equivalent},
		{[]float64{1009, 1012, 1011}, verdict.Regress},
		{[]float64{1030, 1000, 1020}, verdict.Unstable},
	} {
		for _, unit := range []string{regression.Instructions, "exact-msgs/op", "virtual-ns/op"} {
			s := regression.Series{Benchmark: "Put/clock=virtual"}
			for _, v := range c.heads {
				s.Screen = append(s.Screen, regression.Pair{Base: regression.Values{unit: 1000, "ns/op": 1}, Head: regression.Values{unit: v, "ns/op": 2}})
			}
			rows := regression.Judge([]regression.Series{s})
			require.Len(t, rows, 1, "its time is not judged")
			require.Equal(t, c.want, rows[0].Verdict, c)
			require.Equal(t, c.want != verdict.Inconclusive, s.Settled(), c)
			require.Equal(t, c.want == verdict.Inconclusive || c.want == verdict.Unstable, rows[0].Unconfirmed, c)
		}
	}
}
