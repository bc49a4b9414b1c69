package scaling

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

// scaleDocument describes each curve with a table, and the error of each model.
func scaleDocument(curves []*scale.Curve, models []*scale.Model, predict, status int) *document.Document {
	d := &document.Document{Title: "Scaling", Headline: headline(curves, status), Status: status}
	if status == cli.StatusOK {
		d.Tone = document.Soft // no limit judges an efficiency here
	}
	for _, v := range curves {
		t := &document.Table{Columns: slices.Concat(document.Right(string(v.Axis)), document.Right(curveHead...))}
		for i, s := range v.Steps {
			t.Add(slices.Concat(document.Cells(strconv.Itoa(s.Size)), document.Cells(curveCells(s, i == 0)...))...)
		}
		d.Add(document.Section{Title: curveTitle(v), Blocks: []document.Block{t, document.Items(curveRemarks(v, predict)...)}})
	}
	d.Add(document.Section{Title: "models compared with real time", Blocks: []document.Block{document.Items(modelLines(models)...)}})
	return d
}

// headline names the curve that is least efficient at its largest size.
func headline(curves []*scale.Curve, status int) string {
	if len(curves) == 0 {
		return "no benchmark was measured at two sizes"
	}
	last := func(v *scale.Curve) *scale.Step { return v.Steps[len(v.Steps)-1] }
	worst := slices.MinFunc(curves, func(a, b *scale.Curve) int { return cmp.Compare(last(a).Efficiency.Median, last(b).Efficiency.Median) })
	text := fmt.Sprintf("the efficiency at %s=%d is %s", worst.Axis, last(worst).Size, formatPercent(last(worst).Efficiency))
	if worst.Virtual {
		text += " by a model"
	}
	if len(curves) > 1 {
		text += fmt.Sprintf(" for %s, the lowest of %d curves", worst.Name, len(curves))
	}
	if status != cli.StatusOK {
		text += "; the results are incomplete"
	}
	return text
}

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
