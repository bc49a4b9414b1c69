package compare

import (
	_ "embed" // the page
	"fmt"
	"html/template"
	"io"
	"math"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// maxPageBenchmarks bounds the benchmarks on the page. The JSON form has all of them.
const maxPageBenchmarks = 3000

var (
	//go:embed page.html
	pageText string
	page     = sync.OnceValue(func() *template.Template {
		return template.Must(template.New("compare").Funcs(template.FuncMap{
			"css": func() template.CSS { return template.CSS(report.Style()) }, "number": report.NumberOf, "sentence": capitalize, "plural": textfmt.Plural, "few": func(list []string) string { return textfmt.ListFirst(list, 10) },
		}).Parse(pageText))
	})
)

// A pageView is the input of the HTML template.
type pageView struct {
	*Comparison
	Units       []string // the columns
	Groups      []pageGroup
	LeftOut     int
	maxLogRatio float64 // the largest change, as the logarithm of a ratio
}

// A pageGroup has the benchmarks of a package.
type pageGroup struct {
	Package string
	Lines   []pageLine
}

// A pageLine is a benchmark with its row for each column, nil if it has none.
type pageLine struct {
	Name string
	Rows []*Row
}

// WriteHTML writes a single self-contained page without scripts.
func (c *Comparison) WriteHTML(w io.Writer) error {
	v := &pageView{Comparison: c, maxLogRatio: math.Log(1.25)}
	columns, index := map[string]int{}, map[key]*pageLine{}
	for _, r := range c.Rows {
		if _, ok := columns[r.Unit]; !ok {
			columns[r.Unit] = len(v.Units)
			v.Units = append(v.Units, r.Unit)
		}
		if r.isDrawn() && r.Effect != nil { // a rise from 0 fills any scale
			v.maxLogRatio = max(v.maxLogRatio, min(math.Abs(r.logRatio()), math.Log(10)))
		}
	}
	for _, r := range c.Rows {
		k := key{pkg: r.Package, name: r.Benchmark, procs: r.Processors}
		if index[k] == nil {
			if len(index) == maxPageBenchmarks {
				v.LeftOut++
				continue
			}
			if n := len(v.Groups); n == 0 || v.Groups[n-1].Package != r.Package {
				v.Groups = append(v.Groups, pageGroup{Package: r.Package})
			}
			g := &v.Groups[len(v.Groups)-1]
			// Lines are found by their rows, which do not move when the slice grows.
			g.Lines = append(g.Lines, pageLine{Name: r.Title(), Rows: make([]*Row, len(v.Units))})
			index[k] = &pageLine{Rows: g.Lines[len(g.Lines)-1].Rows}
		}
		index[k].Rows[columns[r.Unit]] = r
	}
	if err := page().Execute(w, v); err != nil {
		return fmt.Errorf("compare: html: %w", err)
	}
	return nil
}

// State returns the CSS class of the verdict.
func (v *pageView) State() string {
	switch v.Status {
	case statusRegressed:
		return "missed"
	case statusMissing:
		return "open"
	}
	return "kept"
}

// Sign returns the symbol of the verdict, because colours alone are not accessible.
func (v *pageView) Sign() string {
	return map[string]string{"missed": "✕", "open": "?", "kept": "✓"}[v.State()]
}

// Project returns the name of the measured project.
func (v *pageView) Project() string {
	var packages []string
	for _, g := range v.Groups {
		packages = append(packages, g.Package)
	}
	return report.Project(packages)
}

// Listed returns the changes that the page lists.
func (v *pageView) Listed() []*Row { return v.Changes[:min(len(v.Changes), maxPageBenchmarks)] }

// Width is the number of columns.
func (v *pageView) Width() int { return len(v.Units) + 1 }

// Names returns the names of the files, without folders if that is unambiguous.
func (v *pageView) Names() [2]string {
	if a, b := filepath.Base(v.Old), filepath.Base(v.New); a != b {
		return [2]string{a, b}
	}
	return [2]string{v.Old, v.New}
}

// Short returns a package path without the project's prefix.
func (v *pageView) Short(pkg string) string {
	if short := strings.TrimPrefix(strings.TrimPrefix(pkg, v.Project()), "/"); short != "" {
		return short
	}
	return pkg
}

// Samples returns the range of the rows' sample counts as text, such as "6 to 10 samples each".
func (v *pageView) Samples() string {
	least, most := math.MaxInt, 0
	for _, r := range v.Rows {
		least, most = min(least, r.Old.Samples, r.New.Samples), max(most, r.Old.Samples, r.New.Samples)
	}
	if least == most {
		return textfmt.Plural(most, "sample") + " each"
	}
	return fmt.Sprintf("%d to %d samples each", least, most)
}

// isDrawn reports whether the page draws the change of a row.
func (r *Row) isDrawn() bool {
	return r.Verdict == verdict.Regress || r.Verdict == verdict.Improve || r.Doubt || r.Changed
}

// Moved reports whether the page draws the change of the row. It exports isDrawn for the template.
func (r *Row) Moved() bool { return r.isDrawn() }

// Class returns the CSS class of a row.
func (r *Row) Class() string {
	switch {
	case r.Verdict == verdict.Regress:
		return "v-miss"
	case r.Verdict == verdict.Improve:
		return "v-pass"
	case r.Doubt, r.Changed:
		return "v-missing"
	}
	return "v-not"
}

// Word returns a word for the row's change, such as "slower" or "more", and "" if it has not changed.
func (r *Row) Word() string {
	up := r.New.Median > r.Old.Median
	switch {
	case r.Changed:
		return "changed"
	case r.Doubt:
		return "perhaps worse"
	case !r.isDrawn():
		return ""
	case unitname.Parse(r.Unit).IsTime() && !strings.HasSuffix(r.Unit, "/s"):
		return map[bool]string{true: "slower", false: "faster"}[up]
	}
	return map[bool]string{true: "more", false: "less"}[up]
}

// Percent formats the effect, "" if the row has not changed.
func (r *Row) Percent() string {
	switch {
	case !r.isDrawn():
		return ""
	case r.Effect == nil:
		return "from 0"
	case *r.Effect >= 9:
		return "×" + textfmt.Digits(*r.Effect+1, 3)
	}
	return strings.Replace(textfmt.SignedDigits(100**r.Effect, 3)+" %", "-", "−", 1)
}

// Was returns the old value of a changed row with the change, such as "+25 %, was 4".
func (r *Row) Was() string {
	was := "was " + report.NumberOf(r.Old.Median, r.Unit).String()
	if r.Effect == nil {
		return was
	}
	return r.Percent() + ", " + was
}

// Transition returns the old and the new value, with their unit once if they share it: "231" and "303 ns/op".
func (r *Row) Transition() [2]string {
	old, fresh := report.NumberOf(r.Old.Median, r.Unit), report.NumberOf(r.New.Median, r.Unit)
	m := dimensionForm.FindStringSubmatch(r.Unit)
	switch {
	case r.Unit != "MB/s" && (m == nil || fresh.Unit == "" || strings.HasSuffix(fresh.Unit, "/s")):
		// The number has at most an SI prefix, which stays with it.
		old.Unit, fresh.Unit = strings.TrimSuffix(old.Unit, "/s"), strings.TrimSpace(strings.TrimSuffix(fresh.Unit, "/s")+" "+r.Unit)
		return [2]string{old.String(), fresh.String()}
	case old.Unit == fresh.Unit:
		old.Unit = ""
	}
	if m != nil {
		fresh.Unit = strings.TrimSpace(fresh.Unit + m[2] + " " + m[1]) // cpu-ns/op becomes "µs/op cpu"
	}
	return [2]string{old.String(), fresh.String()}
}

// dimensionForm splits a unit around the word that report.NumberOf replaces by a multiple: a time or bytes.
var dimensionForm = regexp.MustCompile(`^(?:(.*)[-_])?(?:[nuµm]?s|secs?|seconds|B)(/.*)?$`)

// A changeBar is the bar that shows the change of a row, from the centre to the right for an increase. Its fields are in
// percent of the width.
type changeBar struct {
	Left, Width float64
	Over        bool // the bar is truncated
}

// Shift returns the bar that shows a row's change, on a scale that all rows share. It returns nil if the row has not
// changed.
func (v *pageView) Shift(r *Row) *changeBar {
	if !r.isDrawn() {
		return nil
	}
	share := r.logRatio() / v.maxLogRatio
	s := &changeBar{Left: 50, Over: math.Abs(share) > 1.001}
	share = max(-1, min(1, share))
	if s.Width = math.Round(500*math.Abs(share)) / 10; share < 0 {
		s.Left = 50 - s.Width
	}
	return s
}

// Scale returns the range of changes that the bars cover, as text in percent or as factors.
func (v *pageView) Scale() string {
	most := math.Exp(v.maxLogRatio)
	if most >= 2 {
		return fmt.Sprintf("from 1/%s to %s times as much", textfmt.Digits(most, 3), textfmt.Digits(most, 3))
	}
	return fmt.Sprintf("from −%s %% to +%s %%", textfmt.Digits(100*(1-1/most), 3), textfmt.Digits(100*(most-1), 3))
}
