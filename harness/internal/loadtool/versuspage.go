package loadtool

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/plural"
	"github.com/phantomdb/phantomdb/harness/internal/webpage"
)

//go:embed versus.html
var versusText string

// tableRows are rows of a table with a column for each server.
type tableRows struct {
	Servers []string
	Rows    []versusRow
}

var versusPage = sync.OnceValue(func() *template.Template {
	rows := func(servers []string, rows []versusRow) tableRows { return tableRows{servers, rows} }
	return template.Must(template.New("versus").Funcs(template.FuncMap{"rows": rows}).Parse(versusText))
})

// versusCurves are the lines of the chart: the 99th percentile of each server over the rate.
type versusCurves struct {
	Rates []float64     `json:"rates"`
	Lines []versusCurve `json:"lines"`
}

type versusCurve struct {
	Name string          `json:"name"`
	Most float64         `json:"most"` // capacity in transactions a second
	P99  artifact.Floats `json:"p99"`
}

// writePage writes the comparison as an HTML page, with the table t and a chart of p99 latency over rate.
func (v *comparison) writePage(w io.Writer, t versusTable) error {
	return versusPage().Execute(w, struct {
		versusTable
		Title, About, Made string
		ChartStyle, Style  template.CSS
		Charts             template.JS
		Data               versusCurves
	}{
		t, v.plan.title(), fmt.Sprintf("%d clients, %s of %v at each rate, in turns", v.plan.clients, plural.Of(v.rounds, "round"), v.plan.length),
		time.Now().Format("2 January 2006, 15:04 MST"), webpage.ChartStyle(), webpage.Style(), webpage.Charts(), v.curves(),
	})
}

// curves returns each server's median capacity and its p99 latency at each rate, NaN where there is none.
func (v *comparison) curves() versusCurves {
	c := versusCurves{Rates: v.rates}
	for _, x := range v.compared {
		l := versusCurve{Name: x.name, Most: x.medianCapacity()}
		for i := range v.rates {
			p99 := math.NaN()
			if d, whyNot := x.runs[i].quantile(0.99); whyNot == "" && !x.runs[i].isOverloaded() {
				p99 = float64(d)
			}
			l.P99 = append(l.P99, p99)
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}
