package planning

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// document returns a document without blocks.
func (h headline) document() *document.Document {
	d := &document.Document{Title: "Capacity plan", Headline: h.Sentence, Status: h.Verdict.status()}
	if h.Verdict == unasked {
		d.Tone = document.Soft
	}
	return d
}

// planDocument describes the plans, the forecast and their assumptions. Its chart has the limits of the first capacity. f is nil without a history.
func (s *planSpec) planDocument(r *planReport, f *forecast.Forecast) *document.Document {
	d := r.document()
	if f != nil {
		p := r.Capacities[0]
		limits := []chartLimit{{"capacity within " + p.Level, p.Capacity}}
		if p.Nodes > 0 {
			limits = append(limits, chartLimit{fmt.Sprintf("%d nodes, one down", p.Nodes), p.NodesHold})
		}
		d.Add(s.chart(f, limits))
	}
	for _, p := range r.Capacities {
		facts := p.facts()
		if len(r.Capacities) > 1 && f != nil {
			facts = append(facts, p.Sentence)
		}
		d.Add(document.Named(p.Benchmark), document.Items(facts...))
	}
	if f != nil {
		facts := r.Forecast.loadFacts(f)
		d.Add(document.Say(facts[0]), document.Items(facts[1:]...))
	}
	d.Add(document.Say("assuming that"), document.Items(r.Assumptions...))
	return d
}

// show prints a document or the forms that replace it, and writes the file of --page.
func (s *planSpec) show(c *cli.Console, d *document.Document, forms ...cli.Form) error {
	err := cli.Show(c, func() { d.Print(c) }, forms...)
	if s.page == "" {
		return err
	}
	return errors.Join(err, wholefile.Write(s.page, d.WriteHTML))
}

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

// chart draws the end of the history, and the forecast.
func (s *planSpec) chart(f *forecast.Forecast, limits []chartLimit) document.Chart {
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
	data, _ := json.Marshal(chart) // only a limit that is not finite can fail, and the page then omits the chart
	return document.Chart{Title: "History and forecast; the band is the 95 % interval, raised to cover the peak", Kind: document.Forecast, Data: data}
}
