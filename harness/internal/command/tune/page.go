package tune

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
	"github.com/phantomdb/phantomdb/harness/internal/study/liveindex"
)

//go:embed page.html
var pageText string

var page = sync.OnceValue(func() *template.Template {
	relative := func(e effect) string { return paired.FormatChange(float64(e.After+1)/float64(e.Before+1) - 1) }
	percent := func(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) }
	return template.Must(template.New("tune").Funcs(template.FuncMap{
		"duration": formatDuration, "relative": relative, "percent": percent, "facts": factsOf, "limits": limitsOf, "count": textfmt.Thousands,
	}).Parse(pageText))
})

// A bar is the interval of a gain. Its positions are percentages of a logarithmic axis.
type bar struct {
	finding
	Low, Mean, Width float64
}

// An axisMark is a labelled position on that axis.
type axisMark struct {
	At   float64
	Text string
}

// bars returns the intervals of all measured changes, the marks of their axis, and the position of no change.
func (r *report) bars() (bars []bar, marks []axisMark, zero float64) {
	low, high := -0.1, 0.1
	for _, f := range r.Findings {
		if m := f.Measurement; m != nil {
			low, high, bars = min(low, math.Log1p(m.Gain.Low)), max(high, math.Log1p(m.Gain.High)), append(bars, bar{finding: f})
		}
	}
	at := func(gain float64) float64 { return math.Round(1000*(math.Log1p(gain)-low)/(high-low)) / 10 }
	for i := range bars {
		gain := bars[i].Measurement.Gain
		bars[i].Low, bars[i].Mean, bars[i].Width = at(gain.Low), at(gain.Mean), at(gain.High)-at(gain.Low)
	}
	const minDistance = 14
	for _, gain := range []float64{0, 0.1, 0.25, 0.5, 1, 4, 9, 29, 99, 999, -0.1, -0.25, -0.5, -0.9} {
		isFree := at(gain) >= 0 && at(gain) <= 100
		for _, m := range marks {
			isFree = isFree && math.Abs(m.At-at(gain)) >= minDistance
		}
		if isFree {
			marks = append(marks, axisMark{at(gain), paired.FormatChange(gain)})
		}
	}
	return bars, marks, at(0)
}

func (r *report) writePage(w io.Writer) error {
	bars, marks, zero := r.bars()
	headline := r.sentence()
	if r.Applied != nil {
		headline = appliedSentence(r.Applied)
	}
	return page().Execute(w, struct {
		Headline                           string
		Applied                            *liveindex.Report
		Sentence, About, Made, Apply, Undo string
		Recommended, Others                []finding
		Notes                              []string
		SlowHeading                        string
		StillSlow                          []slowStatement
		Bars                               []bar
		Marks                              []axisMark
		Zero                               float64
		Style                              template.CSS
	}{
		headline, r.Applied, r.sentence(), fmt.Sprintf("%s · %s", r.Server, r.Workload), time.Now().Format("2 January 2006, 15:04 MST"), r.script(false), r.script(true),
		r.with(confirmed, onlyCosts), r.with(rejected, unmeasured), r.allNotes(), r.slowHeading(), r.StillSlow, bars, marks, zero, webpage.Style(),
	})
}
