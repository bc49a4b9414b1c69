package validate

import (
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// page returns the report of the results, with the record's verdict, accounts, rows and recommendations.
func (v *validation) page(r *record, set *results.Set, samples *artifact.Tree) (*report.Model, error) {
	in := report.Input{Set: set, Artifacts: samples, Sources: []string{resultsFile}, Made: time.Now()}
	for _, x := range r.Rows {
		in.Entries = append(in.Entries, x.finding.Entry) // their cases get charts first
	}
	m, err := report.Build(in)
	if err != nil {
		return nil, err
	}
	v.addProcesses(m, r.Vertical)
	judged := m.Baselines
	m.Baselines, m.Accounts = nil, nil
	hasAccount := map[benchmark]bool{}
	for _, x := range r.Rows {
		e := report.Expectation{Statement: x.Statement}
		if i := slices.IndexFunc(judged, func(j report.Expectation) bool {
			return j.Baseline == x.finding.Entry.Name && j.Benchmark == x.Benchmark
		}); i >= 0 {
			e.Case = judged[i].Case
		}
		if found := v.accountOf(x); !hasAccount[x.benchmark] {
			hasAccount[x.benchmark] = true
			m.AddAccount(x.Subject, e.Case, found.Account, found.Profile)
		}
		if x.benchmark == scaleOut {
			e.Unit = "share"
		}
		e.Baseline, e.Expected = x.title(), x.limitText()
		if x.Change != nil {
			e.Note = strings.TrimPrefix(e.Note+"; ", "; ") + "since the earlier run: " + x.Change.String()
		}
		m.Baselines = append(m.Baselines, e)
	}
	state := map[int]string{cli.StatusOK: report.StateKept, cli.StatusMiss: report.StateMissed, cli.StatusMissing: report.StateOpen}[r.Status]
	m.Verdict = report.Verdict{State: state, Sentence: strings.ToUpper(r.Verdict[:1]) + r.Verdict[1:] + ".", Detail: strings.TrimSpace(r.heading(textfmt.Plural(r.cases(), "case")) + ". " + r.Coverage), Counts: r.tallies()}
	m.Notices = append(r.notices(), m.Notices...)
	return m, nil
}

// notices returns the bottleneck, the recommendations and the notes for the page.
func (r *record) notices() (list []report.Notice) {
	if b := r.Bottleneck; b != nil {
		list = append(list, report.Notice{Kind: "bottleneck", Text: b.Summary + " " + b.Cause})
	}
	for _, x := range r.Recommendations {
		text := x.Subject + ": " + strings.TrimSpace(x.Cause+" Evidence: "+strings.Join(x.Evidence, "; ")+". "+x.Action)
		if x.Gain != "" {
			text += " Gain: " + x.Gain + "."
		}
		list = append(list, report.Notice{Kind: "advice", Text: text, Where: x.Command})
	}
	if raw := r.ScaleOut.describeRaw(); raw != "" {
		list = append(list, report.Notice{Kind: "note", Text: raw})
	}
	if r.Against != nil {
		list = append(list, report.Notice{Kind: "change", Text: r.Against.String()})
	}
	for _, note := range r.Notes {
		list = append(list, report.Notice{Kind: "note", Text: note})
	}
	return list
}
