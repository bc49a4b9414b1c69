package trendverdict_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
)

func series(name string, from, to int) *history.Series {
	s := &history.Series{Key: history.Key{Benchmark: name, Unit: "ns/op"}}
	for run := from; run < to; run++ {
		s.Points = append(s.Points, history.Point{Run: fmt.Sprintf("%03d", run)})
	}
	return s
}

func TestTrendVerdictShortSeriesAreNotJudgedWhileTheyAreMeasured(t *testing.T) {
	of := func(all ...*history.Series) trendverdict.Summary {
		return trendverdict.Of(&history.Trend{Judged: 1, Series: all}, 0)
	}
	require.Equal(t, trendverdict.Summary{
		Kind: trendverdict.NotJudged, Sentence: "Not judged: too few runs of 1 of 2 series.",
		Cause: "Get (time per op) has 5 of the 14 that a change takes. The longer series show no regression.",
	}, of(series("Put", 0, 30), series("Get", 25, 30)), "a new benchmark")
	require.Equal(t, trendverdict.NotJudged, of(series("Put", 0, 30), series("Put", 30, 33)).Kind, "a new machine")
	require.Equal(t, trendverdict.OK, of(series("Put", 0, 30), series("Get", 0, 5)).Kind, "a removed benchmark")
}

func TestTrendVerdictCauseIsTheLargestRegression(t *testing.T) {
	change := func(name, unit string, state history.State, effect float64) history.Change {
		return history.Change{Key: history.Key{Benchmark: name, Unit: unit}, State: state, Before: 1, Effect: effect, Worse: true, Good: "a", Bad: name}
	}
	trend := &history.Trend{Judged: 4, Changes: []history.Change{
		change("Put", "ns/op", history.StateRegressed, 0.9), change("Get", "ops/s", history.StateRegressed, -0.6),
		change("Scan", "ns/op", trendverdict.StateSuspect, 5), change("Sync", "ns/op", history.StateMachine, 9),
	}}
	require.Equal(t, trendverdict.Summary{
		Kind: trendverdict.Regressed, Sentence: "2 regressions in 2 benchmarks.",
		Cause: "The largest: Get (throughput) changed by -60 % between a and Get.",
	}, trendverdict.Of(trend, 1))
}

func TestTrendVerdictFindingsShareACommit(t *testing.T) {
	s := series("Put", 0, 30)
	for i := range s.Points {
		s.Points[i].Commit = fmt.Sprint("c", i)
	}
	change := func(id, name string, state history.State, good, bad int) history.Change {
		return history.Change{
			ID: "t" + id, Key: history.Key{Benchmark: name}, State: state, Worse: state != history.StateImproved,
			Good: fmt.Sprint("c", good), Bad: fmt.Sprint("c", bad), From: fmt.Sprint("run", bad),
		}
	}
	driftFrom := func(id, name string, run int) history.Change {
		c := change(id, name, history.StateDrift, 0, 29)
		c.From = fmt.Sprint("run", run)
		return c
	}
	trend := &history.Trend{Series: []*history.Series{s}, Changes: []history.Change{
		change("1", "Get", history.StateRegressed, 8, 13), // it overlaps 2 and 3, and must not join them
		change("2", "Put", history.StateRegressed, 9, 10),
		change("3", "Get", history.StateRegressed, 10, 11),
		driftFrom("4", "Put", 5),
		change("5", "Scan", trendverdict.StateSuspect, 9, 10),
		change("6", "Sync", history.StateImproved, 9, 10),
		change("7", "Put", history.StateMachine, 9, 10),
		driftFrom("8", "Put", 10),    // the step of 2, in a noisy unit
		driftFrom("9", "Delete", 10), // no step of this benchmark explains it
	}}
	var groups []string
	for _, f := range trendverdict.Groups(trend) {
		group := f.ID + ":"
		for _, c := range f.Changes {
			group += " " + c.ID
		}
		groups = append(groups, group)
	}
	require.Equal(t, []string{"g2: t2 t8 t5", "g3: t3 t1", "g4: t4 t9", "t6: t6", "t7: t7"}, groups)
}

func TestTrendVerdictSpikeInTheLatestRunIsNamed(t *testing.T) {
	for last, want := range map[float64]string{400: "by +300 %", 20: "by -80 %", 120: ""} {
		s := series("Put", 0, 30)
		for i := range s.Points {
			s.Points[i].Value = 100
		}
		s.Points[29].Value = last
		v := trendverdict.Of(&history.Trend{Judged: 1, Series: []*history.Series{s}}, 0)
		require.Equal(t, trendverdict.OK, v.Kind)
		require.Contains(t, v.Cause, want)
		require.Equal(t, want == "", v.Cause == "")
	}
}
