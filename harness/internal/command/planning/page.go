package planning

import (
	_ "embed"
	"html/template"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
)

//go:embed page.html
var planPageText string

var planPage = sync.OnceValue(func() *template.Template { return template.Must(template.New("plan").Parse(planPageText)) })

// A chartLimit is a horizontal line.
type chartLimit struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

// A forecastChart has a value or NaN of each line at each time.
type forecastChart struct {
	Label    string          `json:"label"`
	Seconds  []int64         `json:"seconds"` // since 1970, shifted to the zone of the history
	Measured artifact.Floats `json:"measured"`
	Forecast artifact.Floats `json:"forecast"`
	Low      artifact.Floats `json:"low"`
	High     artifact.Floats `json:"high"`
	Limits   []chartLimit    `json:"limits"`
}

// shownHorizons bounds the history in the chart, so that a short forecast stays visible.
const shownHorizons = 4

// writePage writes the file of --page, if there is one.
func (s *planSpec) writePage(f *forecast.Forecast, h headline, facts []string, limits []chartLimit) error {
	if s.page == "" {
		return nil
	}
	g := f.History
	first := max(len(g.Values)-shownHorizons*len(f.Values), 0)
	past, future := slices.Repeat([]float64{math.NaN()}, len(g.Values)-first), slices.Repeat([]float64{math.NaN()}, len(f.Values))
	chart := forecastChart{
		Label: "value", Measured: slices.Concat(g.Values[first:], future), Forecast: slices.Concat(past, f.Values), Low: slices.Concat(past, f.Low),
		High: slices.Concat(past, f.High), Limits: limits,
	}
	if s.history != "" {
		chart.Label = "peak load, per second"
	}
	_, zone := g.Start.Zone()
	for i := range chart.Measured {
		chart.Seconds = append(chart.Seconds, g.At(first+i).Unix()+int64(zone))
	}
	look := map[int][2]string{cli.StatusOK: {"kept", "✓"}, cli.StatusMiss: {"missed", "✗"}, cli.StatusMissing: {"open", "?"}}[h.Verdict.status()]
	if h.Verdict == unasked {
		look = [2]string{"none", "–"}
	}
	return wholefile.Write(s.page, func(w io.Writer) error {
		return planPage().Execute(w, struct {
			Headline          headline
			Class, Sign       string
			Facts             []string
			ChartStyle, Style template.CSS
			Charts            template.JS
			Data              forecastChart
		}{h, look[0], look[1], facts, webpage.ChartStyle(), webpage.Style(), webpage.Charts(), chart})
	})
}
