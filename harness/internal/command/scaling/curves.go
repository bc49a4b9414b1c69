package scaling

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

// curveHead has the column titles of a scaling curve after the size.
var curveHead = []string{"ops/s", "ops/CPU-s", "factor", "efficiency", "loss each", "load cv", "Jain", "busiest", "n"}

// curveCells formats a step of a curve for the columns in curveHead. first marks the baseline, which has no loss.
func curveCells(s *scale.Step, first bool) []string {
	cells := []string{cli.Human(s.Rate.Median, "ops/s"), "-", fmt.Sprintf("%.3g", s.Factor.Median), formatPercent(s.Efficiency), "-", "-", "-", "-", strconv.Itoa(s.Work.N)}
	if s.PerCPU.N > 0 {
		cells[1] = cli.Human(s.PerCPU.Median, "ops/s")
	}
	if !first {
		cells[4] = formatPercent(s.Loss)
	}
	if l := s.Load; l != nil {
		cells[5], cells[6] = fmt.Sprintf("%.3g", l.CV), fmt.Sprintf("%.3f", l.Jain)
		if l.Busiest > 0 {
			cells[7] = fmt.Sprintf("%.2f", l.Busiest)
		}
	}
	return cells
}

// formatPercent formats a share with its confidence interval.
func formatPercent(s results.Summary) string {
	if !s.Bounded() || s.Low == s.High {
		return fmt.Sprintf("%.1f %%", 100*s.Median)
	}
	return fmt.Sprintf("%.1f %% [%.1f, %.1f]", 100*s.Median, 100*s.Low, 100*s.High)
}

// curveTitle returns the name of the benchmark, and whether it ran in real or virtual time.
func curveTitle(v *scale.Curve) string {
	where := "real time"
	switch {
	case v.Virtual:
		where = "a model: virtual time, a machine for each node"
	case v.Axis == scale.Nodes:
		where += fmt.Sprintf(", all nodes on %s", textfmt.Plural(v.Procs, "CPU"))
	case v.Procs > 0:
		where += fmt.Sprintf(", %s", textfmt.Plural(v.Procs, "CPU"))
	}
	return fmt.Sprintf("%s %s (%s)", benchio.ShortPackage(v.Package), v.Name, where)
}

// curveRemarks returns the text below a curve's table: where a model's error is, the bottleneck, the fitted Universal Scalability Law, and
// its prediction for the size predict, if that is not 0.
func curveRemarks(v *scale.Curve, predict int) []string {
	list := []string{"compared: " + v.Measure()}
	if v.Virtual {
		list = append(list, benchio.ModelHint)
	}
	last := v.Steps[len(v.Steps)-1]
	var uses []string
	for _, u := range last.Uses {
		uses = append(uses, fmt.Sprintf("%s %.0f %% (%s)", u.Resource, 100*u.Share, u.Evidence))
	}
	if b, ok := last.Bottleneck(); ok {
		list = append(list, fmt.Sprintf("bottleneck at %s=%d: %s; busy: %s", v.Axis, last.Size, b.Resource, strings.Join(uses, ", ")))
	} else if len(uses) > 0 {
		list = append(list, fmt.Sprintf("no bottleneck at %s=%d: nothing was busy for %.0f %%; busy: %s", v.Axis, last.Size, 100*scale.Busy, strings.Join(uses, ", ")))
	}
	f := v.Fit
	if f == nil {
		return append(list, "cannot fit the scalability law: "+strings.TrimPrefix(v.Unfit.Error(), "scale: "))
	}
	if f.Misfit > scale.MaxMisfit {
		return append(list, fmt.Sprintf("cannot fit the scalability law: the best fit deviates %.0f %% from the measurements, expected at most %.0f %%", 100*f.Misfit, 100*scale.MaxMisfit))
	}
	list = append(list, fmt.Sprintf("scalability law: %s ops/s %s at size 1; contention %.3g %s, crosstalk %.3g %s; peak at %s %s; fit error %.1f %%",
		cli.Human(f.Lambda, "ops/s"), formatInterval(f.LambdaIn), f.Sigma, formatInterval(f.SigmaIn), f.Kappa, formatInterval(f.KappaIn), formatBound(f.Peak()), formatInterval(f.PeakIn), 100*f.Misfit))
	if predict > 0 {
		x, in, err := f.Predict(float64(predict))
		if err != nil {
			return append(list, strings.TrimPrefix(err.Error(), "scale: "))
		}
		list = append(list, fmt.Sprintf("by the law, %s=%d does %s ops/s %s", v.Axis, predict, cli.Human(x, "ops/s"), formatInterval(in)))
	}
	return list
}

func formatInterval(r scale.Range) string {
	return fmt.Sprintf("[%s, %s]", formatBound(r.Low), formatBound(r.High))
}

// formatBound formats a number that may be infinite.
func formatBound(v float64) string {
	switch {
	case math.IsInf(v, 1):
		return "infinity"
	case v >= 1000:
		return cli.Human(v, "")
	}
	return fmt.Sprintf("%.3g", v)
}

// maxOtherCPUShare is the CPU share of other programs from which on a real-time run is unreliable.
const maxOtherCPUShare = 0.2

// modelLines returns the error of each virtual-time model against real time.
func modelLines(models []*scale.Model) (list []string) {
	for _, m := range models {
		text := fmt.Sprintf("%s %s: %s ops/CPU-s in virtual time, %s in real time: the model is off by %+.0f %%",
			benchio.ShortPackage(m.Package), m.Name, cli.Human(m.Virtual.Median, "ops/s"), cli.Human(m.Real.Median, "ops/s"), 100*m.Error())
		if m.Others >= maxOtherCPUShare {
			text += fmt.Sprintf(", or the real run is: other programs had %.0f %% of the CPU time", 100*m.Others)
		}
		list = append(list, text)
	}
	return list
}

// writeCurves prints curves as tables.
func writeCurves(c *cli.Console, curves []*scale.Curve, models []*scale.Model, predict int) {
	for i, v := range curves {
		if i > 0 {
			fmt.Fprintln(c.Out)
		}
		fmt.Fprintln(c.Out, curveTitle(v))
		t := cli.Table{Head: append([]string{string(v.Axis)}, curveHead...)}
		for range t.Head {
			t.Right = append(t.Right, true)
		}
		for i, s := range v.Steps {
			row := []cli.Cell{cli.Text(strconv.Itoa(s.Size), cli.Plain)}
			for _, text := range curveCells(s, i == 0) {
				row = append(row, cli.Text(text, cli.Plain))
			}
			t.Add(row...)
		}
		t.Write(c, c.Out)
		for _, text := range curveRemarks(v, predict) {
			fmt.Fprintln(c.Out, text)
		}
	}
	if len(models) > 0 {
		fmt.Fprintln(c.Out)
	}
	for _, text := range modelLines(models) {
		fmt.Fprintln(c.Out, text)
	}
}

// writeCurvesMarkdown prints curves as Markdown for a CI job summary.
func writeCurvesMarkdown(w io.Writer, curves []*scale.Curve, models []*scale.Model, predict int) {
	for _, v := range curves {
		fmt.Fprintf(w, "### %s\n\n| %s | %s |\n|%s\n", strings.ReplaceAll(curveTitle(v), "*", `\*`), v.Axis, strings.Join(curveHead, " | "), strings.Repeat("--:|", 1+len(curveHead)))
		for i, s := range v.Steps {
			fmt.Fprintf(w, "| %d | %s |\n", s.Size, strings.Join(curveCells(s, i == 0), " | "))
		}
		fmt.Fprintln(w)
		for _, text := range curveRemarks(v, predict) {
			fmt.Fprintf(w, "- %s\n", text)
		}
		fmt.Fprintln(w)
	}
	for _, text := range modelLines(models) {
		fmt.Fprintf(w, "- %s\n", strings.ReplaceAll(text, "*", `\*`))
	}
}

// A curveJSON is the JSON form of a curve. Unknown values are omitted.
type curveJSON struct {
	Package    string     `json:"package"`
	Benchmark  string     `json:"benchmark"`
	Mode       string     `json:"mode"`
	Axis       scale.Axis `json:"axis"`
	Processors int        `json:"processors,omitempty"`
	Time       string     `json:"time"` // real or virtual
	Compared   string     `json:"compared"`
	Steps      []stepJSON `json:"steps"`
	Law        *lawJSON   `json:"law,omitempty"`
	NoLaw      string     `json:"no_law,omitempty"`
}

type stepJSON struct {
	Size       int         `json:"size"`
	Rate       *figureJSON `json:"ops_per_s"`
	PerCPU     *figureJSON `json:"ops_per_cpu_s,omitempty"`
	Factor     *figureJSON `json:"factor"`
	Efficiency *figureJSON `json:"efficiency"`
	Loss       *figureJSON `json:"loss_each,omitempty"`
	Load       *scale.Load `json:"load,omitempty"`
	Uses       []scale.Use `json:"busy,omitempty"`
	Bottleneck string      `json:"bottleneck,omitempty"`
}

// A figureJSON is a number with its 95 % confidence interval.
type figureJSON struct {
	Value   float64  `json:"value"`
	Low     *float64 `json:"low,omitempty"`
	High    *float64 `json:"high,omitempty"`
	Samples int      `json:"samples,omitempty"`
}

// A lawJSON has the parameters of the Universal Scalability Law: Sigma is contention and Kappa coherency.
type lawJSON struct {
	Lambda     *figureJSON `json:"lambda"`
	Sigma      *figureJSON `json:"sigma"`
	Kappa      *figureJSON `json:"kappa"`
	Peak       *figureJSON `json:"peak,omitempty"`
	Misfit     float64     `json:"misfit"`
	Predicted  *figureJSON `json:"predicted,omitempty"`
	Unforeseen string      `json:"not_predicted,omitempty"`
}

// newFigure returns the JSON form of a number, nil if it is not finite.
func newFigure(v, low, high float64, samples int) *figureJSON {
	finite := func(v float64) *float64 {
		if math.IsInf(v, 0) || math.IsNaN(v) {
			return nil
		}
		return &v
	}
	if finite(v) == nil {
		return nil
	}
	return &figureJSON{v, finite(low), finite(high), samples}
}

// summaryFigure returns the JSON form of a median with its interval, nil without samples.
func summaryFigure(s results.Summary) *figureJSON {
	if s.N == 0 {
		return nil
	}
	if !s.Bounded() {
		return newFigure(s.Median, math.NaN(), math.NaN(), s.N)
	}
	return newFigure(s.Median, s.Low, s.High, s.N)
}

// A modelJSON compares the virtual-time result of a benchmark with the real-time one.
type modelJSON struct {
	Package   string      `json:"package"`
	Benchmark string      `json:"benchmark"`
	Virtual   *figureJSON `json:"virtual_ops_per_cpu_s"`
	Real      *figureJSON `json:"real_ops_per_cpu_s"`
	Error     float64     `json:"error"`
	Others    float64     `json:"others,omitempty"` // CPU share of other programs
}

// writeCurvesJSON prints curves and models as one JSON document that includes the exit status.
func writeCurvesJSON(w io.Writer, curves []*scale.Curve, models []*scale.Model, predict, status int) error {
	doc := struct {
		Status int         `json:"status"`
		Curves []curveJSON `json:"curves"`
		Models []modelJSON `json:"models,omitempty"`
	}{Status: status, Curves: []curveJSON{}}
	for _, m := range models {
		doc.Models = append(doc.Models, modelJSON{m.Package, m.Name, summaryFigure(m.Virtual), summaryFigure(m.Real), m.Error(), m.Others})
	}
	for _, v := range curves {
		j := curveJSON{Package: v.Package, Benchmark: v.Name, Mode: v.Mode, Axis: v.Axis, Processors: v.Procs, Time: "real", Compared: v.Measure()}
		if v.Virtual {
			j.Time = "virtual"
		}
		for _, s := range v.Steps {
			one := stepJSON{s.Size, summaryFigure(s.Rate), summaryFigure(s.PerCPU), summaryFigure(s.Factor), summaryFigure(s.Efficiency), summaryFigure(s.Loss), s.Load, s.Uses, ""}
			if b, ok := s.Bottleneck(); ok {
				one.Bottleneck = b.Resource
			}
			j.Steps = append(j.Steps, one)
		}
		if j.Law = newLawJSON(v.Fit, predict); j.Law == nil {
			j.NoLaw = v.Unfit.Error()
		}
		doc.Curves = append(doc.Curves, j)
	}
	return cli.WriteJSON(w, doc)
}

// newLawJSON returns the JSON form of a fitted law, with the prediction for the size predict if that is not 0.
// It returns nil without a fit.
func newLawJSON(f *scale.Fit, predict int) *lawJSON {
	if f == nil {
		return nil
	}
	of := func(v float64, in scale.Range) *figureJSON { return newFigure(v, in.Low, in.High, 0) }
	l := &lawJSON{Lambda: of(f.Lambda, f.LambdaIn), Sigma: of(f.Sigma, f.SigmaIn), Kappa: of(f.Kappa, f.KappaIn), Peak: of(f.Peak(), f.PeakIn), Misfit: f.Misfit}
	if predict > 0 {
		x, in, err := f.Predict(float64(predict))
		if l.Predicted = of(x, in); err != nil {
			l.Predicted, l.Unforeseen = nil, err.Error()
		}
	}
	return l
}
