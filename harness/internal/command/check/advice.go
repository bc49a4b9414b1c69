package check

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// advicePairs is the number of pairs of runs, one without and one with the suggested change.
const advicePairs = 3

// verifyAdvice runs the what-if command of the first case of each rule and records the outcome. It reports its
// progress, as that takes minutes.
func verifyAdvice(ctx context.Context, c *cli.Console, list []report.Bottleneck) error {
	root, err := benchio.FindModule()
	if err != nil {
		return errors.New("--verify-advice: not inside a module: expected the one whose benchmarks these are")
	}
	p := cli.StartProgress(c, "trying advice")
	defer p.Close()
	for i := range list {
		a := &list[i].Cases[0]
		p.SetText(fmt.Sprintf("trying advice %d of %d, %s: %s, after", i+1, len(list), a.Rule, a.Name))
		if a.Outcome = measureAdvice(ctx, c, root, a); ctx.Err() != nil {
			return ctx.Err()
		}
		text := fmt.Sprintf("%s, %s: %s expected %s -> %s", a.Rule, a.Name, a.Test.Unit, cli.Human(a.Test.From, a.Test.Unit), cli.Human(a.Test.To, a.Test.Unit))
		if a.Outcome.Pairs > 0 {
			text += fmt.Sprintf(", measured %s -> %s", cli.Human(a.Outcome.From, a.Test.Unit), cli.Human(a.Outcome.To, a.Test.Unit))
		}
		p.Remark(text + ": " + a.Outcome.Verdict)
	}
	return nil
}

// measureAdvice runs a benchmark without and with the advised change, and returns the median pair and the verdict.
func measureAdvice(ctx context.Context, c *cli.Console, root string, a *report.Advised) *report.Outcome {
	if slices.Contains(a.WhatIf.Env, "PHANTOM_TARGET=ADDRESSES") {
		return &report.Outcome{Verdict: "not run: the results do not have the address of the server"}
	}
	sides := [2]results.Command{a.Row.RerunCommand(""), a.WhatIf}
	kind, _ := a.Row.Samples[0].Key("kind") // of an operation in a mix, whose line is not the first
	var values [2][]float64
	err := paired.Rounds(advicePairs, len(sides), func(_, side int) error {
		v, err := measureOnce(ctx, c, root, sides[side], a.Test.Unit, kind)
		values[side] = append(values[side], v)
		return err
	})
	if err != nil {
		return &report.Outcome{Verdict: "not run: " + err.Error()}
	}
	from, to := medianPair(values[0], values[1])
	return &report.Outcome{Pairs: advicePairs, From: from, To: to, Verdict: compareAdvice(a.Test, values[0], values[1])}
}

// medianPair returns the pair with the median ratio. Medians of each side could contradict it if the machine's
// speed changes between pairs.
func medianPair(from, to []float64) (float64, float64) {
	order := make([]int, len(from))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(to[i]*from[j], to[j]*from[i]) })
	middle := order[len(order)/2]
	return from[middle], to[middle]
}

// measureOnce runs cmd with go test -count=1 in root, and returns the value in a unit for a kind of operation.
func measureOnce(ctx context.Context, c *cli.Console, root string, cmd results.Command, unit, kind string) (float64, error) {
	args := slices.DeleteFunc(slices.Clone(cmd.Args), func(a string) bool { return strings.HasPrefix(a, "-count=") })
	args = slices.Insert(args, 1, "-C", root, "-count=1")
	var text bytes.Buffer
	status, err := c.GoTest(ctx, args, cmd.Env, &text)
	if err != nil {
		return 0, err
	}
	v, err := valueIn(results.Read("go test", &text), unit, kind)
	if err != nil && status != 0 {
		err = fmt.Errorf("go test ended with status %d", status)
	}
	return v, err
}

// valueIn returns the value of the first valid sample in a unit, for a kind of operation.
func valueIn(set *results.Set, unit, kind string) (float64, error) {
	for _, s := range set.Samples {
		if its, _ := s.Key("kind"); its != kind || s.Invalid {
			continue
		}
		if v, ok := s.Get(unit); ok {
			return v, nil
		}
		return 0, fmt.Errorf("no %s in a valid sample: %d operations are too few for it", unit, s.Iterations)
	}
	return 0, errors.New("no valid sample: the harness has no such case, or skipped it")
}

// compareAdvice compares the measured change with the predicted one, and returns the verdict as text. It compares
// factors, because the machine or its load can differ from those of the results.
func compareAdvice(want advice.Change, from, to []float64) string {
	if want.To == 0 {
		if statistics.Median(to) == 0 && statistics.Median(from) > 0 {
			return "as expected"
		}
		return "not shown: the cause did not recur, or persists"
	}
	var got []float64 // log ratios
	for i := range from {
		if from[i] <= 0 || to[i] <= 0 {
			return "not shown: nothing was measured in some of the runs"
		}
		got = append(got, math.Log(to[i]/from[i]))
	}
	slices.Sort(got)
	least, middle, most := got[0], got[len(got)/2], got[len(got)-1]
	const same = 0.15
	expected := math.Log(want.Factor())
	switch {
	case math.Abs(expected) < same/3 && math.Abs(middle) <= same:
		return "as expected"
	case math.Abs(expected) < same/3:
		return "refuted: it does matter"
	case least < 0 && most > 0:
		return "not shown: the pairs differ by more than the effect"
	case middle/expected >= 0.5:
		return "as expected, by at least half of the change"
	case middle/expected > 0:
		return "less than half of the expected effect: there are other causes"
	}
	return "refuted: it went the other way"
}
