package report

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Bottleneck is a rule of package advice with the cases to which it applies.
type Bottleneck struct {
	advice.Rule
	Cases []Advised `json:"cases"` // the largest gain first
}

// An Advised is the advice of a rule for one case.
type Advised struct {
	Case string `json:"case"` // its ID
	Name string `json:"name"`
	*advice.Advice
	Row *results.Row `json:"-"`
	// Outcome is the result of the what-if measurement, nil if it was not run.
	Outcome *Outcome `json:"outcome,omitempty"`
}

// An Outcome is the result of a what-if run, in the unit of Advice.Test.
type Outcome struct {
	Pairs int     `json:"pairs"` // of runs, with and without the change
	From  float64 `json:"from"`
	To    float64 `json:"to"`
	// Verdict says whether the measurement confirms the advice, or why there are no numbers.
	Verdict string `json:"verdict"`
}

// A Path is a question about performance with links to the charts and profiles that answer it.
type Path struct {
	Question string        `json:"question"`
	Case     string        `json:"case"` // its ID
	Name     string        `json:"name"`
	Facts    []advice.Fact `json:"facts,omitempty"`
	Steps    []advice.Step `json:"steps,omitempty"`
	Charts   []Chart       `json:"charts,omitempty"`
	Profiles []Profile     `json:"profiles,omitempty"`
	// Missing is the command that records the missing data.
	Missing string `json:"missing,omitempty"`
}

// A Chart is a link to a panel of a case.
type Chart struct {
	Panel int    `json:"panel"` // index in Evidence.Series
	Title string `json:"title"`
}

// A Profile is a link to a profile of a run.
type Profile struct {
	Title string `json:"title"`
	advice.Profile
}

var profileTitles = map[string]string{
	"cpu.pprof": "Where CPU time goes", "block.pprof": "Where goroutines wait", "mutex.pprof": "Which functions hold contended locks",
}

// addAdvice adds the bottlenecks that the rules of package advice find, and the questions of its guide. chosen are the
// cases whose artifacts are read. It also adds a notice if other programs have disturbed cases.
func (b *builder) addAdvice(rows []row, chosen map[string]bool) error {
	type family struct {
		pkg, base string
		machine   int
	}
	of := func(r row) family { return family{r.Package, r.Samples[0].Base, r.machine} }
	families := map[family][]*results.Row{}
	for _, r := range rows {
		families[of(r)] = append(families[of(r)], r.Row)
	}
	found := map[string][]Advised{}
	ids := map[*advice.Case]row{}
	var cases []*advice.Case
	disturbed := 0
	for _, r := range rows {
		if benchtext.IsOfValidate(r.Package, r.Samples[0].Base) { // the rules are about one process
			continue
		}
		c := &advice.Case{Row: r.Row, Rows: families[of(r)], Missed: b.missedUnits(r.id)}
		if chosen[r.id] {
			if err := b.addEvidence(c, r); err != nil {
				return err
			}
		}
		cases, ids[c] = append(cases, c), r
		if c.Disturbance() != nil {
			disturbed++
		}
		for _, a := range advice.Judge(c) {
			found[a.Rule] = append(found[a.Rule], Advised{Case: r.id, Name: r.Name, Advice: a, Row: r.Row})
		}
	}
	for _, rule := range advice.Rules() {
		if list := found[rule.Name]; list != nil {
			slices.SortStableFunc(list, func(x, y Advised) int {
				// Measurements with evidence against them come last.
				if d := len(x.Against) - len(y.Against); d != 0 {
					return d
				}
				return -cmp.Compare(x.Size(), y.Size())
			})
			b.model.Advice = append(b.model.Advice, Bottleneck{rule, list})
		}
	}
	if disturbed > 0 {
		b.model.Notices = append(b.model.Notices, Notice{Kind: "busy", Text: fmt.Sprintf(
			"Other programs took CPU time from %d of %s with artifacts. That may be their only bottleneck.", disturbed, textfmt.Plural(len(chosen), "row"))})
	}
	for _, p := range advice.Guide(cases) {
		b.model.Guide = append(b.model.Guide, b.pathOf(p, ids[p.Case]))
	}
	return nil
}

// missedUnits returns the units in which a case misses an expectation.
func (b *builder) missedUnits(id string) (units []string) {
	for _, e := range b.model.Baselines {
		if e.Case == id && e.Verdict == verdict.Miss {
			units = append(units, e.Unit)
		}
	}
	return units
}

// addEvidence adds the meters, the environment, the profiles and the account of a row to a case.
func (b *builder) addEvidence(c *advice.Case, r row) error {
	sample, _ := b.medianSample(r)
	f := b.bound[sample]
	c.Seconds = float64(f.Sample.Elapsed) / 1e9
	if e, ok := b.in.Artifacts.Environments[f.Sample.Process]; ok {
		c.Machine = &e
	}
	meters, ok, err := f.Meters()
	if err != nil {
		return err
	}
	if ok {
		c.Meters = &meters
	}
	c.Profiles = map[string]*advice.Profile{}
	for name := range profileTitles {
		if !f.Has(name) {
			continue
		}
		p, ok, err := advice.ReadProfile(filepath.Join(f.Dir, name))
		if err != nil {
			return err
		}
		if ok {
			c.Profiles[name] = p
		}
	}
	return c.ReadAccount(f.Dir)
}

// pathOf converts a path of package advice, with links to what the report shows. If its profiles are missing, it sets Missing
// to the command that records them.
func (b *builder) pathOf(p advice.Path, r row) Path {
	out := Path{Question: p.Question, Case: r.id, Name: r.Name, Facts: p.Facts, Steps: p.Steps}
	if e := b.model.evidenceOf(r.id); e != nil {
		for i, panel := range e.Series {
			if slices.Contains(p.Charts, panel.Title) {
				out.Charts = append(out.Charts, Chart{i, panel.Title})
			}
		}
	}
	for _, name := range p.Files {
		if found := p.Case.Profiles[name]; found != nil {
			out.Profiles = append(out.Profiles, Profile{profileTitles[name], *found})
		}
	}
	if len(out.Profiles) == 0 {
		var kinds []string
		for _, name := range p.Files {
			kinds = append(kinds, strings.TrimSuffix(name, ".pprof"))
		}
		again := r.RerunCommand("")
		again.Env = append(again.Env, "PHANTOM_PROFILE="+strings.Join(kinds, ","))
		again.Args = slices.Insert(again.Args, 1, "-artifacts")
		out.Missing = again.String()
	}
	return out
}

// evidenceOf returns the Evidence of the case with an ID, nil if it has none.
func (m *Model) evidenceOf(id string) *Evidence {
	for _, f := range m.Floors {
		for _, x := range f.Benchmarks {
			if i := slices.IndexFunc(x.Cases, func(c Case) bool { return c.ID == id }); i >= 0 {
				return x.Cases[i].Evidence
			}
		}
	}
	return nil
}
