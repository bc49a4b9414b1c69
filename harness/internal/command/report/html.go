package report

import (
	_ "embed" // the page and its parts
	"fmt"
	"html/template"
	"io"
	"math"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
)

// MaxCases is the number of cases that the page and the Markdown show. The JSON
// form holds all.
const MaxCases = 3000

var (
	//go:embed page/page.html
	pageText string
	//go:embed page/page.js
	pageJS string
	//go:embed page/page.css
	pageCSS string
)

// Style returns the stylesheet of the project's pages.
func Style() string { return string(webpage.Style()) }

// page parses the template once, when the first page is written.
var page = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("page").Funcs(template.FuncMap{
		"sign": verdictSign, "title": unitTitle,
		"number":     formatNumber,
		"fact":       factNumber,
		"grids":      grids,
		"plain":      func(n Number) string { return n.String() },
		"date":       func(m *Model) string { return m.Made.Format("2 January 2006, 15:04 UTC") },
		"join":       strings.Join,
		"short":      shortPackage,
		"cut":        func(s string, n int) string { return s[:min(n, len(s))] },
		"bar":        marginBar,
		"meter":      meterCell,
		"plural":     textfmt.Plural,
		"interval":   func(e Expectation) string { return e.intervalText() },
		"margin":     func(e Expectation) string { return e.marginText() },
		"span":       Quantity.intervalEnds,
		"quantity":   quantityTitle,
		"subject":    func(e Expectation) string { return e.title() },
		"isModel":    isModel,
		"chart":      scalingStudy.chart,
		"laterChart": (*Model).laterChartOf,
		"legend":     (*Model).shownStates,
		"bySize":     timeAccount.bySize,
		"states":     timeAccount.describeStates,
		"segment":    describeSegment,
		"flame":      func(t timeAccount) template.HTML { return t.flameGraph },
		"percent":    accounting.Percent,
		"width":      func(share float64) string { return fmt.Sprintf("%.1f", 100*share) },
		"inc":        func(i int) int { return i + 1 },
	}).Parse(pageText))
})

// A pageView is the input of the HTML template.
type pageView struct {
	*Model
	CSS, ChartCSS  template.CSS
	JS, Charts     template.JS
	Data           map[string]*Evidence
	Overlays       map[string][]overlay
	Shown, LeftOut int
	folds
}

// An overlay is a case whose latency curve is drawn together with those of its neighbours.
type overlay struct {
	Case string `json:"case"`
	Name string `json:"name"`
}

// WriteHTML writes the report as a single self-contained page, with at most MaxCases cases.
func (m *Model) WriteHTML(w io.Writer) error {
	v := &pageView{
		Model: m, CSS: webpage.Style() + template.CSS(pageCSS), ChartCSS: webpage.ChartStyle(), JS: template.JS(pageJS), Charts: webpage.Charts(),
		Data: map[string]*Evidence{}, Overlays: map[string][]overlay{},
	}
	short := *m
	short.Floors, v.Shown = limitCases(m.subsystemTables(), MaxCases)
	v.Model, v.LeftOut = &short, m.Cases-v.Shown
	v.folds = foldsOf(v.Model)
	for fi, f := range short.Floors {
		for bi, x := range f.Benchmarks {
			for _, c := range x.Cases {
				if c.Evidence == nil {
					continue
				}
				v.Data[c.ID] = c.Evidence
				key := fmt.Sprintf("o%d-%d", fi, bi)
				if c.Evidence.Curve != nil && len(v.Overlays[key]) < maxOverlay {
					v.Overlays[key] = append(v.Overlays[key], overlay{c.ID, c.Label})
				}
			}
		}
	}
	for _, p := range m.Guide {
		if p.evidence != nil {
			v.Data[p.Case] = p.evidence // though the case may be left out
		}
	}
	if err := page().Execute(w, v); err != nil {
		return fmt.Errorf("report: html: %w", err)
	}
	return nil
}

// maxOverlay is the maximum number of curves in one chart, which is the number of distinguishable colours.
const maxOverlay = 6

// limitCases keeps the first limit cases across all subsystems, drops empty benchmarks and subsystems, and returns the
// number kept.
func limitCases(all []Subsystem, limit int) (list []Subsystem, n int) {
	for _, f := range all {
		kept := Subsystem{Name: f.Name, Title: f.Title}
		for _, x := range f.Benchmarks {
			if x.Cases = x.Cases[:min(len(x.Cases), limit-n)]; len(x.Cases) > 0 {
				n += len(x.Cases)
				kept.Benchmarks = append(kept.Benchmarks, x)
			}
		}
		if len(kept.Benchmarks) > 0 {
			list = append(list, kept)
		}
	}
	return list, n
}

// shortPackage returns the package path without the module.
func shortPackage(pkg string) string {
	return strings.TrimPrefix(strings.TrimPrefix(pkg, module+"/"), module)
}

// A bar draws the margin of an expectation: to the right of the centre if it is met, to the left if it is missed.
type bar struct {
	Left, Width float64 // percent
	Kept, Over  bool    // Over: longer than the available width
}

// marginBar returns the bar of an expectation's margin, nil if there is none to draw.
func marginBar(e Expectation) *bar {
	if e.Margin == nil {
		return nil
	}
	if e.Kind == baseline.Band && *e.Margin == 0 && e.Verdict == verdict.Pass {
		return nil // an exact band has no margin
	}
	share := math.Max(-1, math.Min(1, *e.Margin))
	b := &bar{Kept: *e.Margin >= 0, Over: math.Abs(*e.Margin) > 1, Left: 50, Width: math.Round(500*math.Abs(share)) / 10}
	if !b.Kept {
		b.Left = 50 - b.Width
	}
	return b
}

// meterCell formats the value of a meter, which can be absent.
func meterCell(v *float64, unit string) Number {
	if v == nil {
		return Number{"–", ""}
	}
	return formatNumber(*v, unit)
}
