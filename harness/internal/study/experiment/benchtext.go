package experiment

import (
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// SideText returns a function that writes the benchmark text of a side: 0 is base.
func (j *Journal) SideText(side int) func(io.Writer) error {
	return func(w io.Writer) error {
		if err := measure.WriteUnits(w); err != nil {
			return err
		}
		seen := map[Case]bool{}
		for _, line := range j.Lines {
			if line.Stage == "" || line.Failed != "" {
				continue
			}
			text := line.Texts[side]
			if b := (Case{line.Package, line.Benchmark}); !seen[b] {
				seen[b] = true
				text = j.withMemory(j.withTurns(text, b, side), b, side)
			}
			if _, err := io.WriteString(w, text); err != nil {
				return err
			}
		}
		return nil
	}
}

// withoutUnits removes the declarations of the harness's units, which every process repeats and which are most
// of the text.
func withoutUnits(text string) string {
	var s strings.Builder
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) < 2 || f[0] != "Unit" || !measure.Known(f[1]) {
			s.WriteString(line)
		}
	}
	return s.String()
}

// resultIn returns the result of a benchmark in the text of a run, an empty one if there is none.
func resultIn(text, name string) *results.Sample {
	for _, s := range results.Read("", strings.NewReader(text)).Samples {
		if s.Name == name || s.Printed() == name || s.Printed() == gorunner.PrintedName(name) {
			return s
		}
	}
	return new(results.Sample)
}

// editResult replaces the line with the result of a benchmark in the text of a run.
func editResult(text, name string, edit func(line string) string) string {
	lines := strings.Split(text, "\n")
	if n := resultIn(text, name).Line; n > 0 {
		lines[n-1] = edit(lines[n-1])
	}
	return strings.Join(lines, "\n")
}
