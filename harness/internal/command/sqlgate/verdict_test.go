package sqlgate

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestMain(m *testing.M) { harness.Main(m) }

// regressionsOf counts the regressions among 1,000 statements whose time changes by a factor, in runs that vary by 25 %.
func regressionsOf(factor float64) (n int) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		r := &row{}
		for look := firstLook; look == firstLook || r.IsSuspect && look <= 4*firstLook; look *= 2 {
			for len(r.Before.times) < look {
				r.Before.times = append(r.Before.times, 1e6*math.Exp(0.25*random.NormFloat64()))
				r.After.times = append(r.After.times, 1e6*factor*math.Exp(0.25*random.NormFloat64()))
			}
			r.judgement, r.Before = judgement{}, r.Before.summarized()
			r.judgeCosts(0.3, 0)
		}
		if isRegression(r) {
			n++
		}
	}
	return n
}

func TestTimesDecideOnlyBeyondNoise(t *testing.T) {
	require.Zero(t, regressionsOf(1))
	require.LessOrEqual(t, regressionsOf(1.2), 5)
	require.GreaterOrEqual(t, regressionsOf(2), 990)
}

func TestCountsDecideByThemselves(t *testing.T) {
	for _, x := range []struct {
		before, after trace.Work
		want          verdict.Change
	}{
		{trace.Work{Read: 4}, trace.Work{Read: 5000}, verdict.Regress},
		{trace.Work{Read: 5000}, trace.Work{Read: 4}, verdict.Improve},
		{trace.Work{Read: 5000}, trace.Work{Read: 6000}, ""},
		{trace.Work{Buffers: 4, Written: 1}, trace.Work{Buffers: 12, Read: 1, Written: 1}, ""}, // another index and a foreign key
		{trace.Work{Written: 1}, trace.Work{Written: 2}, verdict.Regress},
	} {
		r := &row{Before: cost{Work: x.before}, After: cost{Work: x.after}}
		r.judgeCosts(0.3, 0)
		require.Equal(t, x.want, r.Verdict, x)
	}
}

func TestStatusFollowsTheRows(t *testing.T) {
	slow, suspect := judgement{Place: "a:1", Verdict: verdict.Regress, IsByTime: true}, judgement{Place: "a:2", Verdict: verdict.Inconclusive, IsSuspect: true, IsByTime: true}
	for _, x := range []struct {
		rows     []judgement
		o        options
		status   int
		sentence string
	}{
		{nil, options{}, 0, "no regression seen"},
		{[]judgement{slow, suspect}, options{}, 1, "regression in a:1; no verdict for a:2"},
		{[]judgement{slow, suspect}, options{accepted: []string{"a:1"}}, 3, "no verdict for a:2"},
		{[]judgement{slow}, options{failOn: "counters"}, 0, "only warnings, for a:1"},
		{[]judgement{{Place: "a:3", Verdict: verdict.Invalid}}, options{failOn: "counters"}, 3, "no verdict for a:3"},
	} {
		r := &report{}
		for _, j := range append(x.rows, judgement{Place: "throughput"}) {
			r.Rows = append(r.Rows, &row{judgement: j})
		}
		r.conclude(&x.o)
		require.Equal(t, []any{x.status, x.sentence}, []any{r.Status, r.Sentence})
	}
}

func TestDiff(t *testing.T) {
	require.Equal(t, []string{"  a", "- b", "+ x", "  c", "+ y"}, diff([]string{"a", "b", "c"}, []string{"a", "x", "c", "y"}))
}

func TestWALCountsByItsShareOfTheWorkload(t *testing.T) {
	for calls, isCertain := range map[float64]bool{10: false, 100: true} {
		grown := &row{Before: cost{WALRecords: 1, calls: calls}, After: cost{WALRecords: 8}}
		same := &row{Before: cost{WALRecords: 4, calls: 100}, After: cost{WALRecords: 5}}
		judgeWAL([]*row{grown, same})
		require.Equal(t, verdict.Regress, grown.Verdict)
		require.Equal(t, isCertain, grown.isCertain())
		require.Empty(t, same.Reasons)
	}
}
