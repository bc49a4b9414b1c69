package validate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// scalingFigures returns those of a sample with the efficiencies of the busiest node and of all, the loss per node, and the variance.
func scalingFigures(busiest, all, loss, variance float64) string {
	return fmt.Sprintf("%g efficiency %g mean-efficiency %g node-loss %g load-cv", busiest, all, loss, variance)
}

// writeScaleOut writes the samples of each case and size of a plan. They meet the limits unless f.scaleOut has other figures for the name.
func (f *fakeCluster) writeScaleOut(w *strings.Builder, p *ProcessPlan) {
	if len(p.ScaleOut.Sizes) > 0 {
		earlier := f.ending
		earlier.Text = w.String()
		p.Begin(ScaleOutPart, earlier)
	}
	for _, nodes := range p.ScaleOut.Sizes {
		for _, c := range ScaleOutCases() {
			name, planned := c.Name(nodes), p.ScaleOut.SamplesOf(c)
			figures, isPlanted := f.scaleOut[name]
			if !isPlanted {
				figures = []string{scalingFigures(0.95, 0.97, 0.01, 0.05)}
			}
			for i := 0; i < planned || (isPlanted && i < 3*planned && p.IsNearLimit(name, w.String())); i++ {
				fmt.Fprintf(w, "Benchmark%s 600 %s 1.1 load-max 9 calls/op 3 reference-calls/op 0 leader-changes\n", name, figures[i%len(figures)])
			}
		}
	}
}

func TestEachCaseAndSizeIsJudged(t *testing.T) {
	for _, x := range []struct {
		ScaleOutCase

		nodes           int
		figures, missed string
	}{
		{ScaleOutCase{HashedTables, Tenants, Transfers}, 12, scalingFigures(0.89, 1, 0, 0), "scaling-linear"},
		{ScaleOutCase{DefaultTables, RandomKeys, Reads}, 50, scalingFigures(1, 0.89, 0, 0), "scaling-mean"},
		{ScaleOutCase{HashedTables, RandomKeys, Updates}, 25, scalingFigures(1, 1, 0.11, 0), "scaling-loss"},
		{ScaleOutCase{DefaultTables, Tenants, Updates}, 25, scalingFigures(1, 1, 0, 0.21), "scaling-variance"},
		{ScaleOutCase{DefaultTables, Tenants, Reads}, 50, scalingFigures(0.9, 0.9, 0, 0), ""},
		{ScaleOutCase{HashedTables, RawRandomKeys, Reads}, 50, scalingFigures(0.5, 0.5, 0.5, 0.5), ""},
	} {
		f := newFakeCluster()
		f.scaleOut = map[string][]string{x.Name(x.nodes): {x.figures}}
		o, rows := f.validate(t, "--only", "scaling")
		require.Len(t, o.record(t).ScaleOut, 3*len(ScaleOutCases()))
		require.Equal(t, x.Load == RawRandomKeys, strings.Contains(o.words(), "reads 50 %, updates 97 %"), o.stdout)
		if x.missed == "" {
			require.Equal(t, cli.StatusOK, o.status, o.stdout)
			continue
		}
		require.Equal(t, cli.StatusMiss, o.status, o.stdout)
		require.Equal(t, map[string]verdict.Limit{x.missed: verdict.Miss}, o.verdicts(t))
		require.Equal(t, x.Name(x.nodes), rows[x.missed].Benchmark)
		require.Contains(t, o.words(), fmt.Sprintf("With %d nodes, %s take", x.nodes, x.ScaleOutCase))
	}
}

func TestCaseNearItsLimitGetsMoreSamples(t *testing.T) {
	name := ScaleOutCase{DefaultTables, Tenants, Reads}.Name(12)
	low, high := scalingFigures(0.88, 1, 0, 0), scalingFigures(0.92, 1, 0, 0)
	for _, x := range []struct {
		figures []string
		verdict verdict.Limit
		samples int
	}{
		{[]string{low}, verdict.Miss, 6},
		{[]string{high, high, low}, verdict.Pass, 6},
		{[]string{high, low, low, low, low, low, low, low, low}, verdict.Miss, 8},
		{[]string{low, low, low, low, high, high, high, high, high}, verdict.Pass, 8},
		{[]string{low, low, high}, verdict.Undecided, 18},
	} {
		f := newFakeCluster()
		f.scaleOut = map[string][]string{name: x.figures}
		o, rows := f.validate(t, "--only", "scaling", "--mode", "quick")
		require.Equal(t, []any{x.verdict, x.samples}, []any{rows["scaling-linear"].Verdict, rows["scaling-linear"].Samples}, o.stdout)
	}
}

// The sizes before a failure would pass, and so would those that fit a small machine.
func TestUnfinishedScalingDoesNotPass(t *testing.T) {
	for says, x := range map[string]struct {
		ending ProcessResults
		status int
	}{
		"a wrong sum":            {ProcessResults{ScaleOutFailure: errors.New("a wrong sum")}, cli.StatusMiss},
		"not measured":           {ProcessResults{ScaleOutFailure: ErrNotMeasured}, cli.StatusMissing},
		"is tmpfs: name a dir":   {ProcessResults{NotDurable: errors.New("it is tmpfs")}, cli.StatusMissing},
		"too large: use a large": {ProcessResults{LeftOut: "too large"}, cli.StatusMissing},
	} {
		f := newFakeCluster()
		f.ending = x.ending
		o, rows := f.validate(t, "--only", "scaling")
		require.Equal(t, verdict.Undecided, rows["scaling-linear"].Verdict)
		require.Equal(t, x.status, o.status)
		require.Contains(t, o.words(), says)
	}
}

// A cluster whose commits wait for a timer would be as efficient as its reference.
func TestWaitingClusterDoesNotPass(t *testing.T) {
	for saturation, status := range map[string]int{
		"0.5": cli.StatusMissing, "0.8": cli.StatusOK, "0.8 rate-efficiency 0.8": cli.StatusMissing, "0.89 rate-efficiency 0.98": cli.StatusOK,
	} {
		f := newFakeCluster()
		f.scaleOut = map[string][]string{ScaleOutCase{HashedTables, Tenants, Updates}.Name(12): {scalingFigures(1, 1, 0, 0) + " " + saturation + " saturation"}}
		o, _ := f.validate(t, "--only", "scaling")
		require.Equal(t, status, o.status, o.stdout)
		require.Equal(t, status != cli.StatusOK, strings.Contains(o.words(), "updates of tenants in hashed tables used only"), o.stdout)
	}
}

func TestSizesOfTheScaling(t *testing.T) {
	for args, sizes := range map[string][]int{
		"": {12, 25, 50}, "--nodes 5": {12, 25, 50}, "--mode quick": {12}, "--hosts a,b,c": {12, 25, 50}, "--mode stress": nil, "--only end-to-end": nil,
		"--only scaling --nodes 20": {12, 20}, "--only scaling --nodes 3": {6}, "--only scaling --mode quick --nodes 50": {12, 50},
	} {
		f := newFakeCluster()
		f.validate(t, strings.Fields(args)...)
		require.Equal(t, sizes, f.plan.ScaleOut.Sizes, args)
	}
}
