package trend

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/history"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/page/trendverdict"
	"github.com/phantomdb/phantomdb/harness/results"
)

func trendShowCommand() *cli.Command {
	return &cli.Command{
		Name: "trend show", Usage: "[flags]", Run: trendShow,
		Summary: "list the changes; the exit status reports new regressions",
		Help: fmt.Sprintf(`Show lists the changes of the last runs. A change point is a lasting shift of level,
not one slow run. Detection needs at least %d runs, and is reliable with twelve before
the change and six after it; a noisy series needs more. The first commit of a change's
range has the old level, and the second the new one.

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

"by computing" and "by syncing" say that values are divided by that part of the
reference, because that reduces their variance. "by other benchmarks" says the same
of the speed that all benchmarks of a run show.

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
	all := fs.Bool("all", false, "also list every series")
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
		trendverdict.Verdict
		Problems []string `json:"problems,omitempty"`
		*history.Trend
	}{Status: status, Verdict: v, Trend: &listed}
	for _, p := range problems {
		doc.Problems = append(doc.Problems, p.String())
	}
	return benchio.Finish(c, self.Name, cli.Show(c, func() { writeTrend(c, v, t, *all) }, cli.JSON(&asJSON, doc)), status)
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
func trendStatus(v trendverdict.Verdict) int {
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

// writeTrend prints the verdict, the changes, with all also every series, and a description of the history.
func writeTrend(c *cli.Console, v trendverdict.Verdict, t *history.Trend, all bool) {
	fmt.Fprintf(c.Out, "%s\n\n", errorkinds.Printable(strings.TrimSpace(v.Sentence+" "+v.Cause)))
	if len(t.Changes) > 0 {
		x := cli.Table{Head: []string{"state", "change", "before", "after", "unit", "commits", "date", "id", "benchmark"},
			Right: []bool{false, true, true, true, false, false, false, false, false}}
		for _, one := range t.Changes {
			paint := statePaint[one.State]
			if one.New() {
				paint = cli.Red
			}
			x.Add(cli.Text(string(one.State), paint), cli.Text(describeEffect(&one), cli.Plain), cli.Text(cli.Human(one.Before, one.Unit), cli.Plain), cli.Text(cli.Human(one.After, one.Unit), cli.Plain),
				cli.Text(one.Unit+referenceSuffix(one.By), cli.Plain), cli.Text(one.Good+".."+one.Bad, cli.Plain), cli.Text(one.Time.Format("2006-01-02"), cli.Plain), cli.Text(one.ID, cli.Plain), cli.Text(strings.TrimSpace(benchio.ShortPackage(one.Package)+" "+one.Label), cli.Dim))
		}
		x.Write(c, c.Out)
		fmt.Fprintln(c.Out)
	}
	for _, one := range t.Changes {
		if one.Reason != "" {
			fmt.Fprintf(c.Out, "%s %s: %s\n", one.ID, one.State, one.Reason)
		}
		if len(one.Also) > 0 && (one.New() || one.State == trendverdict.StateSuspect) {
			fmt.Fprintf(c.Out, "%s: also different from then on: %s\n", one.ID, strings.Join(one.Also, ", "))
		}
	}
	for _, command := range t.Causes() {
		fmt.Fprintf(c.Out, "find the cause: %s\n", command)
	}
	if all {
		x := cli.Table{Head: []string{"last", "noise", "runs", "trend", "unit", "benchmark"}, Right: []bool{true, true, true, false, false, false}}
		for _, s := range t.Series {
			x.Add(cli.Text(cli.Human(s.Points[len(s.Points)-1].Value, s.Unit), cli.Plain), cli.Text(fmt.Sprintf("%.1f %%", 100*s.Noise), cli.Plain), cli.Text(fmt.Sprint(len(s.Points)), cli.Plain),
				cli.Text(sparkline(s.Points), cli.Plain), cli.Text(s.Unit+referenceSuffix(s.By), cli.Plain), cli.Text(strings.TrimSpace(benchio.ShortPackage(s.Package)+" "+s.Label), cli.Dim))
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

// referenceSuffix returns a suffix for a unit, such as " by computing". by names the calibration measurement by which
// the values were divided. The suffix is "" if they were not.
func referenceSuffix(by string) string {
	if by == "" {
		return ""
	}
	return " by " + by
}

func formatChange(share float64) string { return textfmt.SignedDigits(100*share, 3) + " %" }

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

// describeEffect formats the relative change, which a level of 0 does not have.
func describeEffect(c *history.Change) string {
	if c.Before == 0 {
		return "from 0"
	}
	return formatChange(c.Effect)
}
