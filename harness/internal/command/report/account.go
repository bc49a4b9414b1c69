package report

import (
	"cmp"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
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

	flameGraph template.HTML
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
		t.flameGraph = template.HTML(flamegraph.Single(cpu, "Flame graph of "+name, module, number)) // it escapes all names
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

// describeStates lists the states, such as "log sync 80 % (node 2), running 20 % (nodes 1 and 2)".
func (t timeAccount) describeStates() string {
	var list []string
	for _, s := range t.bySize() {
		list = append(list, describeSegment(s))
	}
	return strings.Join(list, ", ")
}

func describeSegment(s accounting.Segment) string {
	text := s.Title + " " + accounting.Percent(s.Share)
	if s.Cause != "" {
		text += " (" + s.Cause + ")"
	}
	return text
}

// shownStates returns the states that are visible in any account, for their legend.
func (m *Model) shownStates() []accounting.State {
	return slices.DeleteFunc(slices.Clone(accounting.States), func(state accounting.State) bool {
		return !slices.ContainsFunc(m.Accounts, func(t timeAccount) bool {
			return slices.ContainsFunc(t.bySize(), func(s accounting.Segment) bool { return s.State == state })
		})
	})
}

// markdownFunctions is the number of functions that a row of the Markdown names.
const markdownFunctions = 3

func (m *Model) markdownAccounts(s *strings.Builder) {
	if len(m.Accounts) == 0 {
		return
	}
	s.WriteString("### Where the time went\n\n| | mean | states | bottleneck | most CPU time |\n|---|--:|---|---|---|\n")
	for _, t := range m.Accounts {
		var functions []string
		for _, f := range t.Functions[:min(len(t.Functions), markdownFunctions)] {
			functions = append(functions, textfmt.MarkdownCell(f.Name)+" "+accounting.Percent(f.Share))
		}
		fmt.Fprintf(s, "| %s | %v | %s | %s | %s |\n", textfmt.EscapeMarkdown(t.Name), formatNanoseconds(t.Mean), textfmt.EscapeMarkdown(t.describeStates()),
			textfmt.EscapeMarkdown(t.Bottleneck), cmp.Or(strings.Join(functions, ", "), "–"))
	}
	s.WriteByte('\n')
}
