package versus

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
)

//go:embed page.html
var versusText string

// tableRows are rows of a table with a column for each server.
type tableRows struct {
	Servers []string
	Rows    []row
}

var page = sync.OnceValue(func() *template.Template {
	rows := func(servers []string, rows []row) tableRows { return tableRows{servers, rows} }
	return template.Must(template.New("versus").Funcs(template.FuncMap{"rows": rows}).Parse(versusText))
})

// writePage writes the comparison as an HTML page, with the table t and a chart of p99 latency over rate.
func (v *Comparison) writePage(w io.Writer, t table) error {
	return page().Execute(w, struct {
		table
		Title, About, Made string
		ChartStyle, Style  template.CSS
		Charts             template.JS
		Data               *livepage.LoadChart
	}{
		t, v.Config.Title(), fmt.Sprintf("%d clients, %s of %v at each rate, interleaved", v.Config.Clients, textfmt.Plural(v.Rounds, "round"), v.Config.Length),
		time.Now().Format("2 January 2006, 15:04 MST"), webpage.ChartStyle(), webpage.Style(), webpage.Charts(), v.loadChart(),
	})
}

// newLoadLine returns the line of a quantile over the rounds at each rate. It has no point where the rounds lack the quantile, or the
// server was overloaded.
func newLoadLine(name string, capacity, q float64, byRate []rounds) livepage.LoadLine {
	l := livepage.LoadLine{Name: name, Capacity: capacity}
	for _, all := range byRate {
		nanos := math.NaN()
		if d, whyNot := all.quantile(q); whyNot == "" && !all.isOverloaded() {
			nanos = float64(d)
		}
		l.Nanos = append(l.Nanos, nanos)
	}
	return l
}

// loadChart returns a line for each server, with its median capacity and its p99 at each rate.
func (v *Comparison) loadChart() *livepage.LoadChart {
	c := &livepage.LoadChart{Rates: v.Rates}
	for _, x := range v.compared {
		c.Lines = append(c.Lines, newLoadLine(x.name, x.medianCapacity(), 0.99, x.runs))
	}
	return c
}
