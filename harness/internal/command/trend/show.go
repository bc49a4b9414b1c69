package trend

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func trendShowCommand() *cli.Command {
	return &cli.Command{
		Name: "trend show", Usage: "[flags]", Run: trendShow,
		Summary: "list the changes; the exit status reports new regressions",
		Help: fmt.Sprintf(`Show lists the changes of the last runs. A change point is a lasting shift of level,
not one slow run. Detection needs at least %d runs, and is reliable with twelve before
the change and six after it; a noisy series needs more. The first commit of a change's
range has the old level, and the second the new one. Changes that the same commit can
explain are one finding, with one row; --all lists each of them.

  regressed  worse, and still so: find out why, or annotate it
  drift      changes gradually; for the worse, it is a regression too
  suspect    far worse in the last runs, which are too few to confirm it
  machine    the machine changed: half of it or more is in the reference too
  changed    another level of a unit whose direction is unknown
  improved   better
  recovered  was worse, and is no longer
  gone       was worse, and is no longer measured

Examples:

  {program} trend show
  {program} trend show --match 'Propose/disk=sync' --unit p50-ns --all
  {program} trend show --json | jq '.changes[] | select(.state == "regressed")'

A line such as "Unit hit-ratio better=higher" in the results says which way a unit
gets better. Without one rates (req/s) get better upwards, and times and costs
(ms/block) downwards.

Values are "normalized" if dividing them by the machine's speed in each run reduces
their variance. The reference measures that speed, and so do the other benchmarks.

Exit status: 0 if nothing has regressed; 4 if something has, without an annotation;
2 if the directory cannot be read; otherwise 3 if a result is suspect or not judged:
a run cannot be read, a series has too few runs, or a change has no known direction.
`, history.LeastPoints),
	}
}

// trendShow runs the command trend show: it analyses the stored runs, prints the changes, and returns the exit status.
func trendShow(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("show", flag.ContinueOnError)
	var s trendSpec
	s.addFlags(fs)
	all := fs.Bool("all", false, "also list each change of a finding, and every series")
	var asJSON cli.Format
	asJSON.DefineJSON(fs)
	rest, err := self.Parse(c, fs, args)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%q: expected no arguments", rest[0])
		cli.Complain(c, self.Name, err)
	}
	if err != nil {
		return cli.StatusOf(err)
	}
	t, problems, err := s.analyse(c, self.Name)
	if err != nil {
		cli.Complain(c, self.Name, err)
		return cli.StatusBadInput
	}
	v := trendverdict.Of(t, len(problems))
	status := trendStatus(v)
	listed := *t
	if !*all {
		listed.Series = nil
	}
	doc := struct {
		Status int `json:"status"`
		trendverdict.Summary
		Problems []string      `json:"problems,omitempty"`
		Findings []findingJSON `json:"findings"`
		*history.Trend
	}{Status: status, Summary: v, Findings: findingsJSON(t), Trend: &listed}
	for _, p := range problems {
		doc.Problems = append(doc.Problems, p.String())
	}
	return benchio.Finish(c, self.Name, cli.Show(c, func() { writeTrend(c, v, t, *all) }, cli.JSON(&asJSON, doc)), status)
}

// A findingJSON refers to its changes by their IDs.
type findingJSON struct {
	ID      string        `json:"id"`
	State   history.State `json:"state"`
	Good    string        `json:"good"`
	Bad     string        `json:"bad"`
	Changes []string      `json:"changes"`
	Command string        `json:"command,omitempty"`
}

func findingsJSON(t *history.Trend) []findingJSON {
	list := []findingJSON{}
	for _, f := range trendverdict.Groups(t) {
		one := findingJSON{ID: f.ID, State: f.Lead().State, Good: f.Lead().Good, Bad: f.Lead().Bad, Command: f.Command()}
		for _, c := range f.Changes {
			one.Changes = append(one.Changes, c.ID)
		}
		list = append(list, one)
	}
	return list
}

// analyse reads the selected runs and finds the changes. It prints problems of files.
func (s *trendSpec) analyse(c *cli.Console, name string) (*history.Trend, []results.Problem, error) {
	if s.last < 1 {
		return nil, nil, fmt.Errorf("--last %d: expected 1 or more", s.last)
	}
	var choice history.Choice
	var err error
	if choice.Cases, err = regexp.Compile(s.match); err != nil {
		return nil, nil, fmt.Errorf("--match %q: %w: expected a regular expression", s.match, err)
	}
	if s.unit != "" {
		if choice.Units, err = regexp.Compile(s.unit); err != nil {
			return nil, nil, fmt.Errorf("--unit %q: %w: expected a regular expression", s.unit, err)
		}
	}
	store, err := openStore(s.store)
	if err != nil {
		return nil, nil, err
	}
	notes, err := store.Annotations()
	if err != nil {
		return nil, nil, err
	}
	runs, problems, err := store.Load(s.last)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range problems {
		cli.Complain(c, name, errors.New(p.String()))
	}
	if len(runs)+len(problems) == s.last {
		c.Remark(name, "only the last %d runs are analysed; --last takes more", s.last)
	}
	t := history.Analyse(runs, notes, choice)
	if len(t.Series) == 0 {
		return nil, nil, fmt.Errorf("no results in %s match: expected at least one", textfmt.Plural(len(runs), "run"))
	}
	return t, problems, nil
}

// trendStatus returns the exit status of trend show.
func trendStatus(v trendverdict.Summary) int {
	switch v.Kind {
	case trendverdict.Regressed:
		return statusRegressed
	case trendverdict.OK:
		return cli.StatusOK
	}
	return cli.StatusMissing
}

var statePaint = map[history.State]cli.Paint{
	history.StateDrift: cli.Green, trendverdict.StateSuspect: cli.Yellow, history.StateMachine: cli.Yellow, history.StateChanged: cli.Yellow, history.StateImproved: cli.Green,
	history.StateRecovered: cli.Dim, history.StateGone: cli.Dim, history.StateAccepted: cli.Dim, history.StateFixed: cli.Dim,
}

// writeTrend prints the verdict, the findings, with all also their changes and every series, and a description of the history.
func writeTrend(c *cli.Console, v trendverdict.Summary, t *history.Trend, all bool) {
	fmt.Fprintf(c.Out, "%s\n\n", errorkinds.Printable(strings.TrimSpace(v.Sentence+" "+v.Cause)))
	findings := trendverdict.Groups(t)
	if len(findings) > 0 {
		findingTable(findings, all).Write(c, c.Out)
		fmt.Fprintln(c.Out)
	}
	for _, f := range findings {
		if lines := detailLines(f); len(lines) > 0 {
			for _, line := range lines {
				fmt.Fprintln(c.Out, errorkinds.Printable(line))
			}
			fmt.Fprintln(c.Out)
		}
	}
	if all {
		x := cli.Table{Head: []string{"last", "noise", "runs", "trend", "unit", "benchmark"}, Right: []bool{true, true, true, false, false, false}}
		for _, s := range t.Series {
			x.Add(cli.Text(cli.Human(s.Points[len(s.Points)-1].Value, s.Unit), cli.Plain), cli.Text(fmt.Sprintf("%.1f %%", 100*s.Noise), cli.Plain), cli.Text(fmt.Sprint(len(s.Points)), cli.Plain),
				cli.Text(sparkline(s.Points), cli.Plain), cli.Text(s.Unit+normalizedSuffix(s.By), cli.Plain), cli.Text(strings.TrimSpace(benchio.ShortPackage(s.Package)+" "+s.Label), cli.Dim))
		}
		x.Write(c, c.Out)
		fmt.Fprintln(c.Out)
	}
	when := t.First.Format("2006-01-02")
	if last := t.Last.Format("2006-01-02"); last != when {
		when = "from " + when + " to " + last
	}
	judged := fmt.Sprintf("%d of them with the %d runs that a change takes to show", t.Judged, history.LeastPoints)
	if t.Judged == 0 {
		judged = fmt.Sprintf("too short for a change, which takes %d runs to show", history.LeastPoints)
	}
	fmt.Fprintf(c.Out, "%s %s, %d series, %s\n", textfmt.Plural(t.Runs, "run"), when, len(t.Series), judged)
}

// findingTable has a row for each finding. With all, each change of a finding follows it.
func findingTable(findings []trendverdict.Group, all bool) *cli.Table {
	x := &cli.Table{Head: []string{"state", "change", "before", "after", "metric", "commits", "date", "id", "benchmark"}, Right: []bool{false, true, true, true, false, false, false, false, false}}
	add := func(c *history.Change, indent, id, others string) {
		paint := statePaint[c.State]
		if c.New() {
			paint = cli.Red
		}
		x.Add(cli.Text(indent+string(c.State), paint), cli.Cell{Text: trendverdict.Effect(c)}, cli.Cell{Text: cli.Human(c.Before, c.Unit)}, cli.Cell{Text: cli.Human(c.After, c.Unit)},
			cli.Cell{Text: trendverdict.Metric(c.Unit) + normalizedSuffix(c.By)}, cli.Cell{Text: c.Good + ".." + c.Bad}, cli.Cell{Text: c.Time.Format(time.DateOnly)},
			cli.Cell{Text: id}, cli.Text(benchmarkName(c)+others, cli.Dim))
	}
	for _, f := range findings {
		others := ""
		if n := len(f.ByBenchmark()) - 1; n > 0 {
			others = fmt.Sprintf(" and %d more", n)
		}
		add(f.Lead(), "", f.ID, others)
		for i := 0; all && len(f.Changes) > 1 && i < len(f.Changes); i++ {
			add(&f.Changes[i], "  ", f.Changes[i].ID, "")
		}
	}
	return x
}

// maxListed bounds the benchmarks below the table for one finding.
const maxListed = 5

// detailLines returns the annotation of a finding, or else what an open one affects and the command that finds its cause.
func detailLines(f trendverdict.Group) (lines []string) {
	lead := f.Lead()
	if lead.Reason != "" {
		return []string{fmt.Sprintf("%s %s: %s", f.ID, lead.State, lead.Reason)}
	}
	if !f.IsOpen() {
		return nil
	}
	groups := f.ByBenchmark()
	for _, changes := range groups[:min(len(groups), maxListed)] {
		lines = append(lines, fmt.Sprintf("%s: %s: %s", f.ID, benchmarkName(&changes[0]), trendverdict.Effects(changes)))
	}
	if n := len(groups) - maxListed; n > 0 {
		lines = append(lines, fmt.Sprintf("%s: and %s, which --all lists", f.ID, textfmt.Plural(n, "more benchmark")))
	}
	if len(lead.Also) > 0 {
		lines = append(lines, fmt.Sprintf("%s: also different from then on: %s", f.ID, strings.Join(lead.Also, ", ")))
	}
	if command := f.Command(); command != "" {
		lines = append(lines, "find the cause: "+command)
	}
	return lines
}

func benchmarkName(c *history.Change) string {
	return strings.TrimSpace(benchio.ShortPackage(c.Package) + " " + c.Label)
}

// normalizedSuffix marks values that are divided by the machine's speed.
func normalizedSuffix(by string) string {
	if by == "" {
		return ""
	}
	return " (normalized)"
}

// sparkWidth is the number of runs in a sparkline.
const sparkWidth = 30

// sparkline draws the latest points with one character each.
func sparkline(points []history.Point) string {
	bars := []rune("▁▂▃▄▅▆▇█")
	points = points[max(0, len(points)-sparkWidth):]
	low, high := math.Inf(1), math.Inf(-1)
	for _, p := range points {
		low, high = min(low, p.Value), max(high, p.Value)
	}
	var s strings.Builder
	for _, p := range points {
		i := 0
		if high > low {
			i = int((p.Value - low) / (high - low) * float64(len(bars)-1))
		}
		s.WriteRune(bars[i])
	}
	return s.String()
}
