package trendverdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// StateSuspect is the state of a change that too few runs confirm so far. Package history does not export it.
const StateSuspect history.State = "suspect"

// A Kind is the outcome of a trend.
type Kind string

// The kinds, the gravest first.
const (
	Regressed  Kind = "regressed"  // a step or a drift for the worse
	Suspect    Kind = "suspect"    // a slowdown that is not confirmed
	Incomplete Kind = "incomplete" // a run cannot be read
	NotJudged  Kind = "not judged" // a series has too few runs, or has changed in an unknown direction
	OK         Kind = "ok"
)

// A Summary sums up a trend.
type Summary struct {
	Kind     Kind   `json:"verdict"`
	Sentence string `json:"sentence"`
	Cause    string `json:"cause,omitempty"` // a sentence on the row or series that decides
}

// Of returns the verdict on a trend, from a store of which some files may be unreadable.
func Of(t *history.Trend, unreadable int) Summary {
	all := Groups(t)
	findings := func(is func(lead *history.Change) bool) []Group {
		return slices.DeleteFunc(slices.Clone(all), func(f Group) bool { return !is(f.Lead()) })
	}
	regressions := findings((*history.Change).New)
	suspects := findings(func(c *history.Change) bool { return c.State == StateSuspect })
	undirected := findings(func(c *history.Change) bool { return c.State == history.StateChanged })
	short := tooShort(t.Series)
	switch {
	case len(regressions) > 0:
		return Summary{Regressed, count(regressions, "regression") + ".", describeLargest(regressions) + "."}
	case len(suspects) > 0:
		return Summary{Suspect, "Suspect: " + count(suspects, "possible regression") + ".", describeLargest(suspects) + "; more runs will confirm or clear it."}
	case t.Judged == 0:
		return Summary{NotJudged, "Too few runs for a verdict.", fmt.Sprintf("A change takes %d runs of a series.", history.LeastPoints)}
	case unreadable > 0:
		return Summary{Incomplete, "Not judged: " + textfmt.Plural(unreadable, "file") + " cannot be read.", "The other runs show no regression."}
	case len(undirected) > 0:
		return Summary{NotJudged, "Not judged: " + count(undirected, "change") + ", for better or worse.",
			fmt.Sprintf(`%s; annotate the change, or declare a direction: by "Unit %s better=lower" or higher in results, or by a column's name such as time_ms or rows_per_s.`, describeLargest(undirected), undirected[0].Lead().Unit)}
	case len(short) > 0:
		s := short[0]
		return Summary{NotJudged, fmt.Sprintf("Not judged: too few runs of %d of %d series.", len(short), len(t.Series)),
			fmt.Sprintf("%s has %d of the %d that a change takes. The longer series show no regression.", name(s.Label, s.Key), len(s.Points), history.LeastPoints)}
	}
	return Summary{Kind: OK, Sentence: "Nothing has regressed.", Cause: describeSpike(t)}
}

// count says how many findings there are, and in how many benchmarks.
func count(findings []Group, noun string) string {
	benchmarks := map[benchmark]bool{}
	for _, f := range findings {
		for i := range f.Changes {
			benchmarks[benchmarkOf(&f.Changes[i])] = true
		}
	}
	return textfmt.Plural(len(findings), noun) + " in " + textfmt.Plural(len(benchmarks), "benchmark")
}

// describeSpike names the series whose latest run is farthest from its level, if that is by half or more. A reader sees it in the chart,
// and should learn why it has no row.
func describeSpike(t *history.Trend) (text string) {
	latest, most := "", 1.5
	for _, s := range t.Series {
		if n := len(s.Points); n > 0 {
			latest = max(latest, s.Points[n-1].Run)
		}
	}
	for _, s := range t.Series {
		n := len(s.Points)
		if n < history.LeastPoints || s.Points[n-1].Run != latest || slices.ContainsFunc(t.Changes, func(c history.Change) bool { return c.Key == s.Key }) {
			continue
		}
		var values []float64
		for _, p := range s.Points[n-history.LeastPoints:] {
			values = append(values, p.Value)
		}
		level := statistics.Median(values)
		if ratio := s.Points[n-1].Value / level; level > 0 && ratio > 0 && max(ratio, 1/ratio) >= most {
			most = max(ratio, 1/ratio)
			text = fmt.Sprintf("The latest run of %s differs from its level by %s %%. That counts as a spike unless it lasts.", name(s.Label, s.Key), textfmt.SignedDigits(100*(ratio-1), 3))
		}
	}
	return text
}

// tooShort returns the series that are still measured and have too few points. One is no longer measured if another has had enough
// points for a verdict since.
func tooShort(all []*history.Series) (short []*history.Series) {
	recent := ""
	for _, s := range all {
		if n := len(s.Points); n >= history.LeastPoints {
			recent = max(recent, s.Points[n-history.LeastPoints].Run)
		}
	}
	for _, s := range all {
		if n := len(s.Points); n > 0 && n < history.LeastPoints && s.Points[n-1].Run >= recent {
			short = append(short, s)
		}
	}
	return short
}

// describeLargest describes the finding whose lead has the largest factor between its levels, and moves it to the front.
func describeLargest(findings []Group) string {
	slices.SortStableFunc(findings, func(a, b Group) int { return cmp.Compare(factor(b.Lead()), factor(a.Lead())) })
	c, verb := findings[0].Lead(), "changed"
	if c.From != c.To {
		verb = "drifted"
	}
	text := fmt.Sprintf("%s %s by %s %% between %s and %s", name(c.Label, c.Key), verb, textfmt.SignedDigits(100*c.Effect, 3), c.Good, c.Bad)
	if c.Before == 0 {
		text = fmt.Sprintf("%s %s from 0 to %s between %s and %s", name(c.Label, c.Key), verb, textfmt.Digits(c.After, 3), c.Good, c.Bad)
	}
	if len(findings) > 1 {
		text = "The largest: " + text
	}
	return text
}

func name(label string, k history.Key) string {
	if label = cmp.Or(label, k.Benchmark); strings.HasPrefix(k.Unit, label) { // a column of a table
		return k.Unit
	}
	return label + " (" + Metric(k.Unit) + ")"
}
