package finding

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A Finding is a cause with its evidence.
type Finding struct {
	Kind     string // one word, for programs
	Subject  string // the part of a run that it is about; "": all of it
	Summary  string // "" if an earlier finding has named the cause
	Evidence []string
	Next     string
	Gain     string // what the next step can bring; "" if that is unknown
	Test     Test
	Share    float64 // of the time that it explains; 0 if that is unknown
}

// A Test is a variation of a run, and its result if the finding is right.
type Test struct {
	Command string // for a shell
	Expect  string

	// A rule for a load does not know its command line. It sets these, from which the command makes Command.
	Tune    bool // phantom tune instead of phantom load
	Flags   []string
	Options string // settings for the sessions, as in PGOPTIONS
}

// A Row is a line of findings. One without a label continues the one above.
type Row struct{ Label, Text string }

// Rows returns findings as the terminal and the pages show them. The first steps of them have their next step and test.
func Rows(all []Finding, steps int) (rows []Row) {
	add := func(label, text string) {
		if text != "" {
			rows = append(rows, Row{label, text})
		}
	}
	for i, f := range all {
		next := f.Next
		if f.Subject != "" {
			next = f.Subject + ": " + next
		}
		switch {
		case f.Summary == "":
			add("next step", next)
		case i == 0:
			add("bottleneck", f.Summary)
		default:
			add("also", f.Summary)
		}
		for _, fact := range f.Evidence {
			add("", fact)
		}
		if i >= steps {
			continue
		}
		if f.Summary != "" {
			add("next step", next)
		}
		add("gain", f.Gain)
		add("test", f.Test.Command)
		add("expect", f.Test.Expect)
	}
	return rows
}

// Print prints rows after an empty line, if there are any. It wraps none, so that a command can be pasted.
func Print(c *cli.Console, rows []Row) {
	for i, row := range rows {
		if i == 0 {
			fmt.Fprintln(c.Out)
		}
		if row.Label != "" {
			row.Label += ":"
		}
		fmt.Fprintf(c.Out, "%s %s\n", c.Paint(cli.Yellow, fmt.Sprintf("%-11s", row.Label)), row.Text)
	}
}
