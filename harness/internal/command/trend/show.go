package trend

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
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
	return benchio.Finish(c, self.Name, cli.Show(c, func() { trendDocument(v, t, *all).Print(c) }, cli.JSON(&asJSON, doc)), status)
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
