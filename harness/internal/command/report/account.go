package report

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

// maxAccounts bounds the accounts of a report. Each takes a row of the first screen, and up to 80 kB for its flame graph.
const maxAccounts = 12

// A timeAccount says where the operations of a case have spent their time.
type timeAccount struct {
	Name string `json:"name"`
	Case string `json:"case,omitempty"` // its ID
	// Mean is the time of an operation in nanoseconds. The shares of States add up to it.
	Mean   float64              `json:"mean_ns"`
	States []accounting.Segment `json:"states"`
	// Bottleneck is a sentence, and Statement has more of its time than any other.
	Bottleneck string `json:"bottleneck"`
	Statement  string `json:"statement,omitempty"`
	// Functions have the most CPU time.
	Functions []accounting.Function `json:"functions,omitempty"`
	// Samples are those of the CPU profile. Each is 10 ms, so a short run has few.
	Samples int `json:"profile_samples,omitempty"`

	flameGraph []byte
}

// AddAccount adds where the time of a case went, unless the account is empty or the report has enough of them. cpu is its CPU profile, and may
// be nil. Build adds the accounts of the artifacts.
func (m *Model) AddAccount(name, caseID string, a *accounting.Account, cpu *profile.Profile) {
	if a == nil || a.Total() <= 0 || len(m.Accounts) == maxAccounts {
		return
	}
	b := a.Judge()
	t := timeAccount{
		Name: name, Case: caseID, Mean: float64(a.Total()) / float64(max(a.Operations, 1)), States: a.Segments(),
		Bottleneck: b.Finding(true).Summary, Statement: b.Statement, Functions: a.Functions,
	}
	if cpu != nil {
		number := func(v float64, unit string) string { return formatNumber(v, unit).String() }
		t.flameGraph = []byte(flamegraph.Single(cpu, "Flame graph of "+name, module, number))
		if sum := accounting.Summarize(cpu); sum != nil {
			t.Functions, t.Samples = sum.Top, int(sum.Samples)
		}
	}
	m.Accounts = append(m.Accounts, t)
}

// addAccounts adds the accounts of the artifacts, those of the cases with a baseline first.
func (b *builder) addAccounts(rows []row, chosen map[string]bool) error {
	for _, judged := range []bool{true, false} {
		for _, r := range rows {
			if !chosen[r.id] || b.judged[r.id] != judged || len(b.model.Accounts) == maxAccounts {
				continue
			}
			sample, _ := b.medianSample(r)
			f := b.bound[sample]
			if f.kind != nil { // the account has the operations of all kinds
				continue
			}
			a, err := accounting.Read(f.Dir)
			if err != nil {
				return err
			}
			var cpu *profile.Profile
			if a != nil && f.Has("cpu.pprof") {
				if cpu, err = readProfile(filepath.Join(f.Dir, "cpu.pprof")); err != nil {
					return err
				}
			}
			b.model.AddAccount(r.Name, r.id, a, cpu)
		}
	}
	return nil
}

func readProfile(path string) (*profile.Profile, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p, err := profile.ParseData(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// bySize returns the states, the largest first, without those that would read as 0 %.
func (t timeAccount) bySize() []accounting.Segment {
	list := slices.DeleteFunc(slices.Clone(t.States), func(s accounting.Segment) bool { return s.Share < 0.005 })
	slices.SortStableFunc(list, func(a, b accounting.Segment) int { return cmp.Compare(b.Share, a.Share) })
	return list
}

func describeSegment(s accounting.Segment) string {
	text := s.Title + " " + accounting.Percent(s.Share)
	if s.Cause != "" {
		text += " (" + s.Cause + ")"
	}
	return text
}

// breakdown has a row for each account, and a legend of the states that are visible in any.
func (m *Model) breakdown() document.Breakdown {
	b := document.Breakdown{Title: "Where the time went", Hint: "Open a row for its functions and flame graph."}
	isVisible := map[accounting.State]bool{}
	for _, t := range m.Accounts {
		b.Rows = append(b.Rows, t.row())
		for _, s := range t.bySize() {
			isVisible[s.State] = true
		}
	}
	for _, state := range accounting.States {
		if isVisible[state] {
			b.Legend = append(b.Legend, document.Segment{State: string(state), Text: state.Title()})
		}
	}
	return b
}

// maxNamedFunctions is the number of functions in the sentence on an account. Only the page has the others.
const maxNamedFunctions = 3

func (t timeAccount) row() document.BreakdownRow {
	row := document.BreakdownRow{Name: t.Name, Mean: formatNanoseconds(t.Mean).cell().Text, Cause: document.Say(t.Bottleneck)}
	for _, s := range t.States {
		row.Segments = append(row.Segments, document.Segment{State: string(s.State), Text: describeSegment(s), Share: s.Share})
	}
	states := &document.Table{Columns: append(document.Left("Time of an operation", "caused by"), document.Right("share")...)}
	for _, s := range t.bySize() {
		row.Largest = cmp.Or(row.Largest, describeSegment(s))
		row.States = joinKnown(", ", row.States, describeSegment(s))
		states.Add(document.Cells(s.Title, s.Cause, accounting.Percent(s.Share))...)
	}
	if t.Statement != "" {
		row.Cause = slices.Concat(row.Cause, document.Say(" The statement with most of that time is "), document.Named(t.Statement), document.Say("."))
	}
	functions := &document.Table{Columns: append(document.Left("Functions with the most CPU time, including the libraries that they call"), document.Right("share")...)}
	separator := " Most CPU time: "
	for i, f := range t.Functions {
		functions.Add(document.Cells(f.Name, accounting.Percent(f.Share))...)
		if i < maxNamedFunctions {
			row.Cause = slices.Concat(row.Cause, document.Say(separator), document.Named(f.Name), document.Say(" "+accounting.Percent(f.Share)))
			separator = ", "
		}
	}
	row.Details = []document.Block{document.Grid{states, functions}}
	if len(t.flameGraph) > 0 {
		about := "Flame graph of " + textfmt.Plural(t.Samples, "sample") + ". Width is CPU time, and callers are above their callees. " +
			"Blue is this project, pale blue other modules, and grey Go itself. The narrowest frames are left out."
		row.Details = append(row.Details, document.Toned(document.Soft, about), document.FlameGraph{Name: t.Name, SVG: t.flameGraph})
	}
	if t.Case != "" {
		row.Details = append(row.Details, linkTo(t.Case, "All numbers of this case"))
	}
	return row
}
