package regression

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Schema is the version of a Record.
const Schema = 1

// A Record is the complete result of a gate.
type Record struct {
	Schema int `json:"schema"`
	// Status is the exit status of the command, and Sentence explains it.
	Status   int    `json:"status"`
	Sentence string `json:"sentence"`
	// Coverage counts what the status does not cover, as the end of Sentence does.
	Coverage Coverage `json:"coverage"`
	// Base and Head name the two sides.
	Base string `json:"base"`
	Head string `json:"head"`
	// Machine is the machine of both sides.
	Machine string  `json:"machine,omitempty"`
	Elapsed float64 `json:"elapsed_s"`
	Plan    Plan    `json:"plan"`
	Rows    []*Row  `json:"rows"`
	Causes  []Cause `json:"causes,omitempty"`
	// Changed are the changed files that the benchmarks with causes are built from.
	Changed []string `json:"changed,omitempty"`
	// Files are all files that differ between the sides, if both have sources.
	Files []ChangedFile `json:"files,omitempty"`
	// Shard is set in the record of a job that has measured a part of the benchmarks.
	Shard Shard `json:"shard,omitzero"`
	// Remarks has the Go versions of both sides, and the selection of benchmarks if the gate has made it.
	Remarks     []string    `json:"remarks,omitempty"`
	Calibration Calibration `json:"calibration"`
	// Command repeats the gate. Narrow only repeats what failed; "" if nothing did.
	Command string `json:"command"`
	Narrow  string `json:"narrow,omitempty"`
}

// A ChangedFile says whether a gate has measured a file that differs between the sides.
type ChangedFile struct {
	// Name is relative to the directory of the gate.
	Name string `json:"name"`
	// Measured says that a compared benchmark executes a part of the change. Why is the reason if none does, or names the rest.
	Measured bool   `json:"measured"`
	Why      string `json:"why,omitempty"`
	// Blind says that a benchmark which could not be measured may execute the change. The gate does not pass then.
	Blind bool `json:"blind,omitempty"`
}

// A Shard is one of Count parts of a comparison. Index counts from 1.
type Shard struct {
	Index int `json:"index"`
	Count int `json:"count"`
	// Comparison is equal for the shards of the same sides and flags.
	Comparison string `json:"comparison"`
	// FailOn and Strict are the flags that decide the status.
	FailOn string `json:"fail_on"`
	Strict bool   `json:"strict,omitempty"`
}

// Unmeasured describes the changed files that were not measured, or not wholly, in one line for each reason.
func (r *Record) Unmeasured() (lines []string) {
	var reasons []ChangedFile
	names := map[ChangedFile][]string{}
	for _, isBlind := range []bool{true, false} {
		for _, f := range r.Files {
			reason := ChangedFile{Measured: f.Measured, Why: f.Why}
			if f.Blind != isBlind || f.Why == "" {
				continue
			}
			if names[reason] == nil {
				reasons = append(reasons, reason)
			}
			names[reason] = append(names[reason], f.Name)
		}
	}
	for _, reason := range reasons {
		state := map[bool]string{false: "not measured", true: "partly measured"}[reason.Measured]
		lines = append(lines, fmt.Sprintf("%s: %s: %s", state, textfmt.ListFirst(names[reason], maxSuspects), reason.Why))
	}
	return lines
}

// WriteJSON writes r as one value.
func (r *Record) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(r); err != nil {
		return fmt.Errorf("gate: json: %w", err)
	}
	return nil
}

// verdictIcons precede the verdicts in the summary.
var verdictIcons = map[verdict.Change]string{
	verdict.Regress: "❌", verdict.Improve: "🚀", verdict.Equivalent: "✅", verdict.Inconclusive: "❔", verdict.Unstable: "🌊", verdict.Invalid: "⚠️", verdict.New: "🆕", verdict.Gone: "⚠️",
}

// WriteMarkdown writes the summary of a CI job: the regressions with their causes, then everything
// else that is not equivalent, and the rest collapsed.
func (r *Record) WriteMarkdown(w io.Writer) error {
	var s strings.Builder
	fmt.Fprintf(&s, "## Performance gate: %s\n\nBase %s, head %s, interleaved", r.Sentence, textfmt.EscapeMarkdown(r.Base), textfmt.EscapeMarkdown(r.Head))
	if r.Plan.Confirm > 0 { // a budget gives each benchmark as many as it needs
		fmt.Fprintf(&s, ": %d pairs each, %d more to confirm", r.Plan.Screen, r.Plan.Confirm)
	}
	s.WriteByte('.')
	if r.Machine != "" {
		fmt.Fprintf(&s, " %s.", textfmt.EscapeMarkdown(r.Machine))
	}
	s.WriteString("\n\n")
	remarks := slices.Concat(r.Remarks, r.Unmeasured())
	for _, remark := range remarks {
		fmt.Fprintf(&s, "- %s\n", textfmt.EscapeMarkdown(remark))
	}
	if len(remarks) > 0 {
		s.WriteByte('\n')
	}
	var open, leftOut, folded []*Row
	for _, row := range WorstFirst(r.Rows) {
		switch {
		case row.Verdict == verdict.Equivalent:
			folded = append(folded, row)
		case row.LeftOut:
			leftOut = append(leftOut, row)
		default:
			open = append(open, row)
		}
	}
	writeMarkdownTable(&s, open)
	for i := range r.Causes {
		s.WriteString(r.Causes[i].markdown())
	}
	if text := r.Suspects(); text != "" {
		fmt.Fprintf(&s, "%s\n\n", textfmt.EscapeMarkdown(text))
	}
	writeFolded(&s, leftOut, "left out")
	writeFolded(&s, folded, "equivalent")
	for _, line := range r.Calibration.Sentences() {
		fmt.Fprintf(&s, "%s\n", line)
	}
	if r.Narrow != "" {
		fmt.Fprintf(&s, "\nOnly what failed, on your machine:\n\n```sh\n%s\n```\n\n[What to do when a gate fails](https://github.com/phantomdb/phantomdb/blob/main/docs/benchmarking/ci.md#a-pull-request-fails)\n", r.Narrow)
	} else {
		fmt.Fprintf(&s, "\nTo repeat on your machine: `%s`\n", r.Command)
	}
	if _, err := io.WriteString(w, s.String()); err != nil {
		return fmt.Errorf("gate: markdown: %w", err)
	}
	return nil
}

// writeFolded writes a collapsed table below the number of its rows, or nothing if there are no rows.
func writeFolded(s *strings.Builder, rows []*Row, what string) {
	if len(rows) > 0 {
		fmt.Fprintf(s, "<details><summary>%d %s</summary>\n\n", len(rows), what)
		writeMarkdownTable(s, rows)
		s.WriteString("</details>\n\n")
	}
}

// writeMarkdownTable writes a table with the verdict, values and effect of each row, or nothing if there are no rows.
func writeMarkdownTable(s *strings.Builder, rows []*Row) {
	if len(rows) == 0 {
		return
	}
	s.WriteString("| | benchmark | unit | base | head | effect | detectable effect | pairs |\n|---|---|---|--:|--:|--:|--:|--:|\n")
	for _, r := range rows {
		sign, note, name := verdictIcons[r.Verdict], "", r.Benchmark
		if name == WholePackage {
			name = r.Package
		}
		if r.Unconfirmed || r.Undecided {
			sign = verdictIcons[verdict.Invalid] // it fails the gate as well
		}
		if r.Warning {
			sign, note = "🔸", ", only a warning"
		}
		if r.Accepted != "" {
			sign, note = "☑️", ", accepted: "+textfmt.EscapeMarkdown(r.Accepted)
		}
		if r.Note != "" {
			note += ": " + textfmt.EscapeMarkdown(r.Note)
		}
		fmt.Fprintf(s, "| %s %s%s | %s | %s |", sign, r.Label(), note, textfmt.MarkdownCell(name), textfmt.EscapeMarkdown(r.Unit))
		if r.Pairs == 0 {
			s.WriteString(" | | | | |\n")
			continue
		}
		fmt.Fprintf(s, " %s | %s | %v | %s | %d |\n", measure.Human(r.Base, r.Unit), measure.Human(r.Head, r.Unit), r.Range(), r.DetectableEffect(), r.Pairs)
	}
	s.WriteByte('\n')
}

// Range formats the effect with its interval. It omits the interval for an exact counter, if both bounds are equal, if too few
// pairs give none, or if a side is 0.
func (r *Row) Range() string {
	if r.Class == Exact || r.Low == r.High || (r.Pairs < MinPairs || r.Class == CPU) && math.IsInf(float64(r.Low), 0) || r.Base == 0 || r.Head == 0 {
		return r.Change()
	}
	return fmt.Sprintf("%v [%v, %v]", r.Effect, r.Low, r.High)
}

// DetectableEffect formats the smallest effect that the row would have shown. For an exact counter without a threshold
// it returns "any".
func (r *Row) DetectableEffect() string {
	if r.Class == Exact && r.Floor > 0 {
		return strings.TrimPrefix(r.Floor.String(), "+")
	}
	if r.Class == Exact {
		return "any"
	}
	return strings.TrimPrefix(r.Detectable.String(), "+")
}

// maxSuspects bounds the listed files.
const maxSuspects = 12

// Suspects returns a sentence that lists the changed files on which the regressed benchmarks depend, "" if there are
// none.
func (r *Record) Suspects() string {
	if len(r.Changed) == 0 {
		return ""
	}
	return "Changed files that these benchmarks depend on: " + textfmt.ListFirst(r.Changed, maxSuspects) + "."
}

// markdown formats the cause as a Markdown list.
func (c *Cause) markdown() string {
	var s strings.Builder
	fmt.Fprintf(&s, "**Why %s**\n\n", textfmt.EscapeMarkdown(c.Benchmark))
	for _, line := range c.Sentences() {
		fmt.Fprintf(&s, "- %s\n", textfmt.EscapeMarkdown(line))
	}
	if len(c.FlameGraphs) > 0 {
		s.WriteString("- report.html has its differential flame graph\n")
	}
	s.WriteByte('\n')
	return s.String()
}

// Sentences describes the cause, one line each.
func (c *Cause) Sentences() []string {
	var list []string
	for _, m := range c.Moved {
		title := m.Unit
		if m.Base != 0 { // the values say "from 0"
			title += " " + formatChange(m.Base, m.Head, m.Effect)
		}
		list = append(list, fmt.Sprintf("%s: %s to %s", title, measure.Human(m.Base, m.Unit), measure.Human(m.Head, m.Unit)))
	}
	for _, x := range c.Goroutines {
		list = append(list, fmt.Sprintf("goroutines in %s: %.0f to %.0f", x.Function, x.Base, x.Head))
	}
	for _, x := range c.LiveHeap {
		list = append(list, fmt.Sprintf("live heap of %s: %s to %s bytes", x.Function, measure.Human(x.Base, "B"), measure.Human(x.Head, "B")))
	}
	if base, head := c.Instructions[0], c.Instructions[1]; base > 0 {
		list = append(list, fmt.Sprintf("%s %v: %s to %s", Instructions, Share(head/base-1), measure.Human(base, Instructions), measure.Human(head, Instructions)))
	}
	for _, x := range c.Culprits {
		list = append(list, x.String())
	}
	for _, x := range c.CPU {
		list = append(list, fmt.Sprintf("CPU of %s: %v to %v per operation", x.Function, roundedDuration(x.Base), roundedDuration(x.Head)))
	}
	for _, x := range c.Allocations {
		list = append(list, fmt.Sprintf("allocations of %s: %.0f to %.0f bytes per operation", x.Function, x.Base, x.Head))
	}
	if c.Note != "" {
		list = append(list, c.Note)
	}
	return list
}

// roundedDuration converts nanoseconds to a duration for display.
func roundedDuration(ns float64) time.Duration {
	d := time.Duration(ns)
	if d > 10*time.Microsecond {
		return d.Round(100 * time.Nanosecond)
	}
	return d
}
