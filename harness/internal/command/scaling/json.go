package scaling

import (
	"io"
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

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
