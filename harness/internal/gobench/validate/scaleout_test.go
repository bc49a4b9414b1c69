package validate

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// writeScaleOut writes a line for each case and size of a plan. It meets the limits unless f.scaleOut has other figures for its name.
func (f *fakeCluster) writeScaleOut(w *strings.Builder, p *ProcessPlan) {
	if len(p.ScaleOut.Sizes) > 0 {
		earlier := f.ending
		earlier.Text = w.String()
		p.Begin(ScaleOutPart, earlier)
	}
	for _, nodes := range p.ScaleOut.Sizes {
		for _, c := range p.ScaleOut.Cases {
			name := c.Name(strconv.Itoa(nodes))
			figures, isPlanted := f.scaleOut[name]
			if !isPlanted {
				figures = "1.5 efficiency 0.01 node-loss 0.05 load-cv 0 elections"
			}
			fmt.Fprintf(w, "Benchmark%s 600 %s 1.1 load-max 9 calls/op 5e6 max-ns\n", name, figures)
		}
	}
}

func TestEachSizeOfTheScaleOutIsJudged(t *testing.T) {
	statuses := map[baseline.Verdict]int{baseline.Miss: cli.StatusMiss, baseline.Noise: cli.StatusMissing, baseline.Known: cli.StatusMissing, baseline.Busy: cli.StatusMissing}
	for _, c := range []struct {
		line, figures, row string
		verdict            baseline.Verdict
	}{
		{"hashed/mix=transfers/nodes=12", "0.86 efficiency 0 node-loss 0 load-cv", "hashed-transfers-linear", baseline.Known},
		{"default/mix=reads/nodes=25", "0.69 efficiency 0 node-loss 0 load-cv", "default-reads-linear", baseline.Miss},
		{"default/mix=reads/nodes=50", "0.5 efficiency 0 node-loss 0 load-cv 0.29 reference-busy", "default-reads-linear", baseline.Miss},
		{"default/mix=reads/nodes=50", "0.5 efficiency 0 node-loss 0 load-cv 0.35 reference-busy", "default-reads-linear", baseline.Busy},
		{"default/mix=reads/nodes=50", "1 efficiency 0 node-loss 0 load-cv 0.35 reference-busy 0.2 errors/op", "default-reads-linear", baseline.Miss},
		{"default/mix=reads/nodes=50", "0.5 efficiency 0 node-loss 0 load-cv 0.35 reference-busy 0.005 errors/op", "default-reads-linear", baseline.Busy},
		{"hashed/mix=reads/nodes=6", "1 efficiency 0.11 node-loss 0 load-cv", "hashed-reads-loss", baseline.Miss},
		{"default/mix=reads/nodes=50", "1 efficiency 0 node-loss 0.21 load-cv", "default-reads-variance", baseline.Miss},
		{"default/mix=transfers/nodes=25", "1 efficiency 0 node-loss 0 load-cv 2 elections", "default-transfers-linear", baseline.Noise},
		{"hashed/mix=cross-shard/nodes=50", "0.1 efficiency 0.5 node-loss 0.5 load-cv", "hashed-reads-linear", baseline.Pass},
	} {
		f := newFakeCluster()
		f.scaleOut = map[string]string{ProcessScaleOut + "/tables=" + c.line: c.figures}
		o, rows := f.validate(t, "--only", "scaling")
		require.Len(t, rows, 12)
		require.Equal(t, c.verdict, rows["scale-out-"+c.row].Verdict, c.line)
		require.Equal(t, c.verdict == baseline.Known, strings.HasPrefix(rows["scale-out-"+c.row].Note, "an open limit: a transfer wakes"), c.line)
		require.Equal(t, statuses[c.verdict], o.record(t).Status, c.line)
		require.Len(t, o.record(t).ScaleOut, 30)
	}
}

func TestDisturbedSizeHidesNoLowerEfficiency(t *testing.T) {
	const name = ProcessScaleOut + "/tables=hashed/mix=transfers/nodes="
	f := newFakeCluster()
	f.scaleOut = map[string]string{name + "3": "0.93 efficiency 0 node-loss 0 load-cv 4 elections", name + "12": "0.81 efficiency 0 node-loss 0 load-cv"}
	_, rows := f.validate(t, "--only", "scaling")
	require.Equal(t, name+"12", rows["scale-out-hashed-transfers-linear"].Benchmark)
	require.Equal(t, baseline.Known, rows["scale-out-hashed-transfers-linear"].Verdict)
}

func TestCrowdedSizeExcusesNoOtherMiss(t *testing.T) {
	const name = ProcessScaleOut + "/tables=hashed/mix=transfers/nodes="
	f := newFakeCluster()
	f.scaleOut = map[string]string{name + "12": "0.6 efficiency 0 node-loss 0 load-cv", name + "50": "0.5 efficiency 0 node-loss 0 load-cv 0.4 reference-busy"}
	_, rows := f.validate(t, "--only", "scaling")
	require.Equal(t, baseline.Miss, rows["scale-out-hashed-transfers-linear"].Verdict)
}

// The sizes before a failure would pass.
func TestFailedScaleOutDoesNotPass(t *testing.T) {
	for err, status := range map[error]int{errors.New("a wrong sum"): cli.StatusMiss, ErrNotMeasured: cli.StatusMissing} {
		f := newFakeCluster()
		f.ending.ScaleOutFailure = err
		o, rows := f.validate(t, "--only", "scaling")
		require.Equal(t, baseline.Missing, rows["scale-out-hashed-reads-linear"].Verdict)
		require.Equal(t, status, o.record(t).Status)
	}
}

func TestThreeNodesShowNoScaling(t *testing.T) {
	_, rows := newFakeCluster().validate(t, "--only", "scaling", "--nodes", "3")
	require.Equal(t, baseline.Missing, rows["scale-out-hashed-reads-linear"].Verdict)
}

func TestSizesOfTheScaleOut(t *testing.T) {
	for args, sizes := range map[string][]int{
		"--only scaling": {3, 6, 12, 25, 50}, "--only scaling --nodes 20": {3, 6, 12, 20}, "--only scaling --mode quick --nodes 50": {3, 12, 50}, "--hosts a,b,c": nil,
	} {
		f := newFakeCluster()
		f.ending.LeftOut = "it leaves some out"
		o, _ := f.validate(t, strings.Fields(args)...)
		require.Equal(t, sizes, f.plan.ScaleOut.Sizes, args)
		require.Contains(t, o.record(t).Notes, f.ending.LeftOut)
	}
}
