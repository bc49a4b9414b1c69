package latencyseries

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Curve returns latency by percentile, in steps of a twentieth of a nine, up to the percentile that ten values exceed.
// Nines are -log10(1-q): 1 is 90 %, 2 is 99 %. It returns nil for fewer than 20 values.
func Curve(h *measure.Histogram) (nines, nanos []float64) {
	if h.Count() < 20 {
		return nil, nil
	}
	last := math.Log10(float64(h.Count()) / 10)
	for i := 0; ; i++ {
		at := math.Min(float64(i)/20, last)
		nines, nanos = append(nines, Round(at)), append(nanos, Round(float64(h.Quantile(1-math.Pow(10, -at)))))
		if at >= last {
			return nines, nanos
		}
	}
}

// Round rounds to four significant digits, which is enough for charts and keeps files small.
func Round(v float64) float64 {
	if v == 0 || math.IsNaN(v) || math.IsInf(v, 0) {
		return v
	}
	unit := math.Pow(10, math.Floor(math.Log10(math.Abs(v)))-3)
	if unit < 1 {
		return math.Round(v/unit) / math.Round(1/unit)
	}
	return math.Round(v/unit) * unit
}
