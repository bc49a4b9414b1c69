package regression

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// verdictsByUnit judges a series.
func verdictsByUnit(s Series) map[string]*Row {
	rows := map[string]*Row{}
	for _, r := range Judge([]Series{s}) {
		rows[r.Unit] = r
	}
	return rows
}

func TestOnePairJudgesOnlyCounters(t *testing.T) {
	s := Series{LeftOut: "no time", Screen: []Pair{{Values{"ns/op": 10, "allocs/op": 2, "B/op": 64}, Values{"ns/op": 10, "allocs/op": 2, "B/op": 80}}}}
	rows := verdictsByUnit(s)
	require.True(t, rows["ns/op"].LeftOut)
	require.Equal(t, verdict.Equivalent, rows["allocs/op"].Verdict)
	require.True(t, rows["B/op"].Unconfirmed, "one pair cannot tell a difference from noise")
	s.Screen = slices.Repeat(s.Screen, 3)
	require.Equal(t, verdict.Regress, verdictsByUnit(s)["B/op"].Verdict)
}

// A unit that cannot show a change must not replace one that can.
func TestNoUnitHidesAnother(t *testing.T) {
	for name, p := range map[string]Pair{
		"SetBytes is new":         {Values{"ns/op": 10}, Values{"ns/op": 20, "MB/s": 5}},
		"MB/s is rounded":         {Values{"ns/op": 10, "MB/s": 0}, Values{"ns/op": 20, "MB/s": 0}},
		"an exact counter is new": {Values{"ns/op": 10}, Values{"ns/op": 20, "exact-msgs/op": 5}},
	} {
		pairs := slices.Repeat([]Pair{p}, 12)
		r := verdictsByUnit(Series{Screen: pairs, Confirm: pairs})["ns/op"]
		require.True(t, r != nil && r.Verdict == verdict.Regress, name)
	}
}

func TestRegressionInTheConfirmationAloneDoesNotPass(t *testing.T) {
	pairs := func(head float64) []Pair {
		return slices.Repeat([]Pair{{Values{"ns/op": 10}, Values{"ns/op": head}}}, 12)
	}
	require.True(t, verdictsByUnit(Series{Screen: pairs(8), Confirm: pairs(15)})["ns/op"].Unconfirmed)
}

func TestThresholdOfAnExactCounter(t *testing.T) {
	for head, want := range map[float64]verdict.Change{11: verdict.Equivalent, 12: verdict.Regress} {
		s := Series{Floors: map[string]float64{"exact-msgs/op": 0.1}, Screen: []Pair{{Values{"exact-msgs/op": 10}, Values{"exact-msgs/op": head}}}}
		require.Equal(t, want, verdictsByUnit(s)["exact-msgs/op"].Verdict)
	}
}

func TestCauseStatesEachChangeOnce(t *testing.T) {
	p := Pair{Values{"ns/op": 10, "MB/s": 200, "allocs/op": 0}, Values{"ns/op": 20, "MB/s": 100, "allocs/op": 2}}
	c := Cause{Moved: Moves(&Series{Screen: slices.Repeat([]Pair{p}, 12)})}
	require.Equal(t, []string{"allocs/op: 0 to 2", "MB/s -50.0 %: 200 to 100"}, c.sentences())
}
