package trendverdict

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// A Group has the changes that one commit can explain. A slower function shows in the throughput, the CPU time and the percentiles of
// several benchmarks, and is still one regression.
type Group struct {
	// ID is that of the only change, or names all of them in an annotation.
	ID string
	// Changes begin with the lead, which gives the finding its state and its commits.
	Changes []history.Change
}

// Lead returns the change that stands for the finding.
func (f Group) Lead() *history.Change { return &f.Changes[0] }

// IsOpen reports whether the finding is a regression or may become one.
func (f Group) IsOpen() bool { return isOpen(f.Lead()) }

func isOpen(c *history.Change) bool { return c.New() || c.State == StateSuspect }

// Command returns the shell command that looks for the cause of an open finding, or "". It prefers the regression gate, which names a
// function, to validate.
func (f Group) Command() (command string) {
	for i := range f.Changes {
		for _, text := range (&history.Trend{Changes: f.Changes[i : i+1]}).Causes() {
			if !strings.Contains(text, " --revision ") {
				return text
			}
			command = cmp.Or(command, text)
		}
	}
	return command
}

// ByBenchmark returns the changes of each benchmark, those of the lead first.
func (f Group) ByBenchmark() (groups [][]history.Change) {
	index := map[benchmark]int{}
	for _, c := range f.Changes {
		i, found := index[benchmarkOf(&c)]
		if !found {
			i, groups = len(groups), append(groups, nil)
			index[benchmarkOf(&c)] = i
		}
		groups[i] = append(groups[i], c)
	}
	return groups
}

// A benchmark has several series, whose machines differ if some of them span CPU models.
type benchmark struct{ pkg, name, mode string }

func benchmarkOf(c *history.Change) benchmark { return benchmark{c.Package, c.Benchmark, c.Mode} }

// A span has the positions in the history of the commits that may have caused a change: those after good, up to bad.
type span struct{ good, bad int }

func (s span) overlaps(o span) bool { return max(s.good, o.good) < min(s.bad, o.bad) }

// Groups groups the changes of a trend. The findings have the order of their leads in the trend.
func Groups(t *history.Trend) []Group {
	positions := commitPositions(t)
	spanOf := func(c *history.Change) span { return span{positions[c.Good], positions[c.Bad]} }

	// 1. The best leads come first: confirmed, with the fewest commits, in the metric that people ask for, and large.
	order := make([]int, len(t.Changes))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int {
		a, b := &t.Changes[i], &t.Changes[j]
		spanA, spanB := spanOf(a), spanOf(b)
		return cmp.Or(urgency(a)-urgency(b), (spanA.bad-spanA.good)-(spanB.bad-spanB.good), leadRank(a)-leadRank(b), cmp.Compare(factor(b), factor(a)))
	})

	// 2. Each change joins a finding whose lead shares a commit with it, or leads a new one.
	var findings []Group
	leadAt := map[int]int{} // by the index of a change
	for _, i := range order {
		c, joined := &t.Changes[i], -1
		for k, f := range findings {
			lead := f.Lead()
			if !spanOf(lead).overlaps(spanOf(c)) && (lead.Good != c.Good || lead.Bad != c.Bad) {
				continue
			}
			isSameKind := areAlike(lead, c)
			// What else moves in a benchmark that has regressed is a symptom, even if it looks like an improvement.
			isSymptom := isOpen(lead) && (c.State == history.StateImproved || c.State == history.StateChanged)
			if !isSameKind && !isSymptom && !f.explainsDrift(c) {
				continue
			}
			if slices.ContainsFunc(f.Changes, func(o history.Change) bool { return benchmarkOf(&o) == benchmarkOf(c) }) {
				joined = k
				break
			}
			if isSameKind && joined < 0 {
				joined = k
			}
		}
		if joined < 0 {
			leadAt[i] = len(findings)
			findings = append(findings, Group{ID: c.ID, Changes: []history.Change{*c}})
			continue
		}
		f := &findings[joined]
		f.ID, f.Changes = "g"+strings.TrimPrefix(f.Lead().ID, "t"), append(f.Changes, *c)
	}

	// 3. Restore the order of the trend.
	var sorted []Group
	for i := range t.Changes {
		if k, isLead := leadAt[i]; isLead {
			sorted = append(sorted, findings[k])
		}
	}
	return sorted
}

// explainsDrift reports whether c is a drift for the worse that begins in the same run as a step of its benchmark in f. If the machine
// slows down too, a step in a noisy unit fits a line.
func (f Group) explainsDrift(c *history.Change) bool {
	return c.State == history.StateDrift && c.Worse && slices.ContainsFunc(f.Changes, func(step history.Change) bool {
		return step.State == history.StateRegressed && step.From == c.From && benchmarkOf(&step) == benchmarkOf(c)
	})
}

// commitPositions numbers the commits by their first runs. An annotation can name a commit that no series has any more.
func commitPositions(t *history.Trend) map[string]int {
	firstRun := map[string]string{}
	for _, s := range t.Series {
		for _, p := range s.Points {
			if run, found := firstRun[p.Commit]; !found || p.Run < run {
				firstRun[p.Commit] = p.Run
			}
		}
	}
	commits := slices.Sorted(maps.Keys(firstRun))
	slices.SortStableFunc(commits, func(a, b string) int { return strings.Compare(firstRun[a], firstRun[b]) })
	positions := map[string]int{}
	for i, commit := range commits {
		positions[commit] = i + 1
	}
	return positions
}

// areAlike reports whether two changes call for the same step. A counter confirms a regression while its times are still suspects. A
// drift overlaps every step within it, and has another cause.
func areAlike(a, b *history.Change) bool {
	if (a.State == history.StateDrift) != (b.State == history.StateDrift) {
		return false
	}
	if isOpen(a) || isOpen(b) {
		return isOpen(a) && isOpen(b)
	}
	return a.State == b.State && a.Reason == b.Reason
}

func urgency(c *history.Change) int {
	switch {
	case c.New():
		return 0
	case c.State == StateSuspect:
		return 1
	}
	return 2
}

// factor returns the ratio of the larger level of a change to the smaller one.
func factor(c *history.Change) float64 { return max(1+c.Effect, 1/(1+c.Effect)) }
