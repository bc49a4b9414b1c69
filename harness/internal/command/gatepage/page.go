package gatepage

import (
	_ "embed" // the page
	"errors"
	"fmt"
	"html/template"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
	"github.com/phantomdb/phantomdb/harness/measure"
)

var (
	//go:embed page.html
	pageText string
	page     = sync.OnceValue(func() *template.Template {
		return template.Must(template.New("gate").Funcs(template.FuncMap{
			"css": webpage.Style, "sentence": capitalize, "human": measure.Human, "class": rowClass,
		}).Parse(pageText))
	})
)

// FormatCost is the flamegraph.Formatter of the gate.
func FormatCost(value float64, unit string) string { return report.NumberOf(value, unit).String() }

// A pageView is the input of the HTML template.
type pageView struct {
	*regression.Record
	Project                   string
	State, Sign               string // the CSS class and the symbol of the verdict
	ScriptHash                string // lets only zoom.js run
	Open, LeftOut, Equivalent []pageRow
	Explained                 []pageCause
}

// A pageRow is a row of a table.
type pageRow struct {
	*regression.Row
	ShortPackage string // "" if all rows have one package
	Cause        int    // the number of the benchmark's cause from 1, 0 if it has none
}

// A pageCause is a cause with its graphs.
type pageCause struct {
	*regression.Cause
	Number int
	Graphs []template.HTML
	Errors []string // one for each graph that cannot be shown
}

// WritePage writes the gate's report as one self-contained HTML page, of the kind wholefile.Page. readGraph returns the SVG text of a
// name in Cause.FlameGraphs, as WriteSVG wrote it. A graph that cannot be read does not cost the report: the page shows the error in
// its place.
func WritePage(w io.Writer, r *regression.Record, readGraph func(name string) ([]byte, error)) error {
	v := &pageView{Record: r, State: "open", Sign: "?", ScriptHash: flamegraph.ScriptHash()}
	switch r.Status {
	case 0:
		v.State, v.Sign = "kept", "✓"
	case cli.StatusMiss:
		v.State, v.Sign = "missed", "✕"
	}

	causes := map[[2]string]int{}
	for i := range r.Causes {
		c := pageCause{Cause: &r.Causes[i], Number: i + 1}
		for _, name := range c.FlameGraphs {
			svg, err := readGraph(name)
			if err == nil && !flamegraph.IsGraph(svg) {
				err = errors.New("the file is incomplete, or is no flame graph of the gate")
			}
			if err != nil {
				c.Errors = append(c.Errors, fmt.Sprintf("The flame graph %s cannot be shown: %v.", name, err))
				continue
			}
			c.Graphs = append(c.Graphs, template.HTML(svg))
		}
		causes[[2]string{c.Package, c.Benchmark}] = c.Number
		v.Explained = append(v.Explained, c)
	}

	var packages []string
	hasSeveralPackages := false
	for _, row := range r.Rows {
		packages = append(packages, row.Package)
		hasSeveralPackages = hasSeveralPackages || row.Package != packages[0]
	}
	v.Project = report.Project(packages)
	for _, row := range regression.WorstFirst(r.Rows) {
		line := pageRow{Row: row, Cause: causes[[2]string{row.Package, row.Benchmark}]}
		if hasSeveralPackages {
			line.ShortPackage = strings.TrimPrefix(row.Package, v.Project+"/")
		}
		switch {
		case row.Verdict == verdict.Equivalent:
			v.Equivalent = append(v.Equivalent, line)
		case row.LeftOut:
			v.LeftOut = append(v.LeftOut, line)
		default:
			v.Open = append(v.Open, line)
		}
	}
	if err := page().Execute(w, v); err != nil {
		return fmt.Errorf("flamegraph: html: %w", err)
	}
	return nil
}

// Name returns the benchmark, or the package if the row is on all of it.
func (r pageRow) Name() string {
	if r.Benchmark == regression.WholePackage {
		return r.Package
	}
	return r.Benchmark
}

// rowClass returns the CSS class of a row's verdict.
func rowClass(r pageRow) string {
	switch {
	case r.Accepted != "", r.Warning, r.Unconfirmed, r.Undecided, r.Verdict == verdict.Invalid, r.Verdict == verdict.Gone:
		return "v-missing"
	case r.Verdict == verdict.Regress:
		return "v-miss"
	case r.Verdict == verdict.Improve:
		return "v-pass"
	}
	return "v-not"
}

// capitalize returns a text with its first letter in upper case.
func capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}
