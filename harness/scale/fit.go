package scale

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// MinSizes is the minimum number of sizes for a fit. The law has three parameters, so it fits any three points
// exactly; the others determine the errors.
const MinSizes = 6

// MaxReach is how far a prediction may go, as a multiple of the largest size that
// was measured. MaxWidth is how wide the interval of a prediction may be, as a share
// of it, and MaxMisfit how far the points may lie from the law.
const (
	MaxReach  = 2.0
	MaxWidth  = 0.5
	MaxMisfit = 0.15
)

// bootstrapResamples is the number of bootstrap resamples.
const bootstrapResamples = 1000

// A Point is a measured throughput X at size N.
type Point struct{ N, X float64 }

// A Range is a 95 % confidence interval.
type Range struct{ Low, High float64 }

// A Fit is the scaling law that fits some points best, with the uncertainty of its parameters.
type Fit struct {
	Law
	// LambdaIn, SigmaIn and KappaIn are the confidence intervals of the parameters, and
	// PeakIn that of the size with the highest throughput. PeakIn.High is infinite if
	// the points do not show that throughput ever falls.
	LambdaIn, SigmaIn, KappaIn, PeakIn Range
	// From and To are the smallest and the largest size that was measured.
	From, To float64
	// Misfit is the root mean square of the relative deviations of the points from the law.
	Misfit float64

	laws []Law // of resampled points
}

// A FewError reports that there are too few sizes to fit a law.
type FewError struct{ Sizes int }

func (e *FewError) Error() string {
	return fmt.Sprintf("scale: %d sizes: expected %d or more for the three parameters of the law and their error", e.Sizes, MinSizes)
}

// FitLaw fits the Universal Scalability Law by least squares. Several points of one size count as one, their median,
// because errors that they share would otherwise seem smaller than they are. It returns a *FewError if there
// are fewer than MinSizes sizes, and another error for sizes below 1 and throughputs that are not positive.
//
// Intervals come from a bootstrap of the relative residuals. The seed is fixed, so the same points always have
// the same intervals.
func FitLaw(points []Point) (*Fit, error) {
	points, err := medianPerSize(points)
	if err != nil {
		return nil, err
	}
	if len(points) < MinSizes {
		return nil, &FewError{len(points)}
	}
	// The solver works on numbers around 1.
	unit := slices.MaxFunc(points, func(a, b Point) int { return cmp.Compare(a.X, b.X) }).X
	for i := range points {
		points[i].X /= unit
	}
	f := &Fit{Law: solve(points), From: points[0].N, To: points[len(points)-1].N}
	deviations := make([]float64, len(points))
	for i, p := range points {
		deviations[i] = p.X/f.At(p.N) - 1
		f.Misfit += deviations[i] * deviations[i] / float64(len(points))
	}
	f.Misfit = math.Sqrt(f.Misfit)
	f.bootstrap(points, deviations)
	f.Lambda *= unit
	for i := range f.laws {
		f.laws[i].Lambda *= unit
	}
	f.LambdaIn = f.interval(func(l Law) float64 { return l.Lambda })
	f.SigmaIn = f.interval(func(l Law) float64 { return l.Sigma })
	f.KappaIn = f.interval(func(l Law) float64 { return l.Kappa })
	f.PeakIn = f.interval(Law.Peak)
	return f, nil
}

// medianPerSize returns one point for each size, in ascending order.
func medianPerSize(points []Point) ([]Point, error) {
	bySize := map[float64][]float64{}
	for _, p := range points {
		if !(p.N >= 1) || !(p.X > 0) || math.IsInf(p.N, 0) || math.IsInf(p.X, 0) {
			return nil, fmt.Errorf("scale: throughput %g of size %g: expected a positive one, of a size of 1 or more", p.X, p.N)
		}
		bySize[p.N] = append(bySize[p.N], p.X)
	}
	var list []Point
	for n, values := range bySize {
		slices.Sort(values)
		list = append(list, Point{n, (values[len(values)/2] + values[(len(values)-1)/2]) / 2})
	}
	slices.SortFunc(list, func(a, b Point) int { return cmp.Compare(a.N, b.N) })
	return list, nil
}

// bootstrap fills f.laws: it fits the law again and again to points with resampled residuals.
func (f *Fit) bootstrap(points []Point, deviations []float64) {
	// With three fitted parameters the residuals underestimate the error, and few points estimate it poorly.
	spare := float64(len(points) - 3)
	widen := math.Sqrt(float64(len(points))/spare) * statistics.Student(0.95, spare) / statistics.Normal(0.95)
	r := rand.New(rand.NewPCG(1, uint64(len(points))))
	again := make([]Point, len(points))
	for range bootstrapResamples {
		for i, p := range points {
			again[i] = Point{p.N, f.At(p.N) * (1 + widen*deviations[r.IntN(len(deviations))])}
		}
		f.laws = append(f.laws, solve(again))
	}
}

// interval returns the interval that contains a value for 95 % of the bootstrapped laws.
func (f *Fit) interval(value func(Law) float64) Range {
	values := make([]float64, len(f.laws))
	for i, l := range f.laws {
		values[i] = value(l)
	}
	slices.Sort(values)
	tail := len(values) / 40
	return Range{values[tail], values[len(values)-1-tail]}
}

// A ReachError reports that the points do not support a prediction.
type ReachError struct {
	N   float64
	Why string
}

func (e *ReachError) Error() string {
	return fmt.Sprintf("scale: no prediction for size %g: %s", e.N, e.Why)
}

// Predict returns the expected throughput at a size, with its interval. It returns a *ReachError if the size
// exceeds MaxReach times the largest measured one, if the points do not follow the law, or if the interval is
// too wide.
func (f *Fit) Predict(n float64) (x float64, in Range, err error) {
	if n > MaxReach*f.To || n < 1 {
		return 0, Range{}, &ReachError{n, fmt.Sprintf("measured from %g to %g, expected 1 to %g", f.From, f.To, MaxReach*f.To)}
	}
	if f.Misfit > MaxMisfit {
		return 0, Range{}, &ReachError{n, fmt.Sprintf("the points lie %.0f %% from the law, expected at most %.0f %%", 100*f.Misfit, 100*MaxMisfit)}
	}
	x, in = f.At(n), f.interval(func(l Law) float64 { return l.At(n) })
	if width := (in.High - in.Low) / x; !(width <= MaxWidth) {
		return 0, Range{}, &ReachError{n, fmt.Sprintf("between %.4g and %.4g by these points, expected an interval of at most %.0f %%", in.Low, in.High, 100*MaxWidth)}
	}
	return x, in, nil
}
