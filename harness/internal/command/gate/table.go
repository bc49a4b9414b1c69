package gate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// writeGate prints the verdicts, the causes and the reliability of the gate.
func writeGate(c *cli.Console, r *regression.Record, s *gateSpec) {
	rows, others := benchio.SelectRows(regression.WorstFirst(r.Rows), s.all,
		func(r *regression.Row) verdict.Change { return verdict.Change(r.Label()) },
		func(r *regression.Row) bool {
			return !r.LeftOut && (failsGate(r, s.strict) || r.Accepted != "" || r.Warning)
		})
	t := cli.Table{Head: []string{"verdict", "unit", "base", "head", "effect", "detectable effect", "pairs", "benchmark"}, Right: []bool{false, false, true, true, true, true, true, false}}
	for _, row := range rows {
		verdict := cli.Text(row.Label(), benchio.VerdictPaint[row.Verdict])
		if row.Warning && !row.LeftOut {
			verdict = cli.Text("warning", cli.Yellow)
		}
		if row.Accepted != "" {
			verdict = cli.Text("accepted", cli.Yellow)
		}
		name := cli.Text(benchio.ShortPackage(row.Package)+" "+row.Benchmark, cli.Dim)
		if row.Pairs == 0 {
			t.Add(verdict, cli.Text(row.Unit, cli.Plain), cli.Cell{}, cli.Cell{}, cli.Cell{}, cli.Cell{}, cli.Cell{}, name)
			continue
		}
		t.Add(verdict, cli.Text(row.Unit, cli.Plain), cli.Text(cli.Human(row.Base, row.Unit), cli.Plain), cli.Text(cli.Human(row.Head, row.Unit), cli.Plain),
			cli.Text(row.Range(), cli.Plain), cli.Text(row.DetectableEffect(), cli.Plain), cli.Text(fmt.Sprint(row.Pairs), cli.Plain), name)
	}
	if len(t.Rows) > 0 || len(r.Unmeasured()) > 0 {
		fmt.Fprintf(c.Out, "%s\n\n", headline(r, s))
	}
	if len(t.Rows) > 0 {
		t.Write(c, c.Out)
		if others != "" {
			fmt.Fprintln(c.Out, others)
		}
		fmt.Fprintln(c.Out)
	}
	// Rows that are left out fail the gate, so their notes cover those that the table omits.
	writeNotes(c, s, slices.DeleteFunc(regression.WorstFirst(r.Rows), func(row *regression.Row) bool { return !row.LeftOut && !slices.Contains(rows, row) }))
	for _, line := range r.Unmeasured() {
		fmt.Fprintln(c.Out, line)
	}
	for i := range r.Causes {
		fmt.Fprintf(c.Out, "why %s:\n", r.Causes[i].Benchmark)
		for _, line := range r.Causes[i].Sentences() {
			fmt.Fprintf(c.Out, "  %s\n", line)
		}
	}
	if text := r.Suspects(); text != "" {
		fmt.Fprintln(c.Out, text)
	}
	for _, line := range r.Calibration.Sentences() {
		fmt.Fprintln(c.Out, line)
	}
	fmt.Fprintln(c.Out, r.Sentence)
	if r.Narrow != "" {
		fmt.Fprintf(c.Out, "to repeat only these: %s\n", r.Narrow)
	}
}

// headline returns the sentence of a record, with the worst row that fails the gate.
func headline(r *regression.Record, s *gateSpec) string {
	for _, row := range regression.WorstFirst(r.Rows) {
		if !failsGate(row, s.strict) || row.LeftOut {
			continue
		}
		name := strings.TrimSpace(row.Benchmark + " " + row.Unit)
		if row.Pairs == 0 {
			return fmt.Sprintf("%s; worst: %s is %s", r.Sentence, name, row.Verdict)
		}
		return fmt.Sprintf("%s; worst: %s %s", r.Sentence, name, row.Change())
	}
	return r.Sentence
}

// writeNotes prints the notes of rows. Equal notes are printed once.
func writeNotes(c *cli.Console, s *gateSpec, rows []*regression.Row) {
	var notes []string
	names := map[string][]string{}
	add := func(row *regression.Row, note string) {
		if names[note] == nil {
			notes = append(notes, note)
		}
		names[note] = append(names[note], strings.TrimSpace(row.Benchmark+" "+row.Unit))
	}
	for _, row := range rows {
		if row.Accepted != "" {
			add(row, fmt.Sprintf("%s, accepted: %s", row.Verdict, row.Accepted))
		}
		if row.Warning && !row.LeftOut && row.Unit != "" {
			add(row, fmt.Sprintf("%s, which only warns with --fail-on %s", row.Verdict, s.failOn))
		}
		if row.Note != "" {
			add(row, row.Note)
		}
	}
	for _, note := range notes {
		fmt.Fprintf(c.Out, "%s: %s\n", benchio.ListSome(names[note]), note)
	}
}
