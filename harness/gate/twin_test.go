package gate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/gate"
)

func TestTwinIsJudgedByFewPairs(t *testing.T) {
	for _, c := range []struct {
		heads []float64 // the base has 1000
		want  gate.Verdict
	}{
		{[]float64{1003}, gate.Equivalent},
		{[]float64{900}, gate.Improve},
		{[]float64{1008}, gate.Inconclusive},
		{[]float64{1020}, gate.Inconclusive},
		{[]float64{1020, 1019}, gate.Regress},
		{[]float64{1011, 1008, 1009}, gate.Equivalent},
		{[]float64{1011, 1001, 1003}, gate.Equivalent},
		{[]float64{1009, 1012, 1011}, gate.Regress},
		{[]float64{1030, 1000, 1020}, gate.Unstable},
	} {
		for _, unit := range []string{gate.Instructions, "exact-msgs/op", "virtual-ns/op"} {
			s := gate.Series{Benchmark: "Put/clock=virtual"}
			for _, v := range c.heads {
				s.Screen = append(s.Screen, gate.Pair{Base: gate.Values{unit: 1000, "ns/op": 1}, Head: gate.Values{unit: v, "ns/op": 2}})
			}
			rows := gate.Judge([]gate.Series{s})
			require.Len(t, rows, 1, "its time is not judged")
			require.Equal(t, c.want, rows[0].Verdict, c)
			require.Equal(t, c.want != gate.Inconclusive, s.Settled(), c)
			require.Equal(t, c.want == gate.Inconclusive || c.want == gate.Unstable, rows[0].Unconfirmed, c)
		}
	}
}
