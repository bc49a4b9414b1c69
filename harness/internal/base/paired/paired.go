package paired

import (
	"fmt"
	"iter"
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// Confidence is the usual level of an interval.
const Confidence = 0.95

// MinRanked is the number of pairs from which Typical has an interval: five values have the same sign by chance with a probability of 1/16.
const MinRanked = 6

// Order yields the sides in the order in which they run in a round. It rotates, because the first one finds an idle machine. With two sides
// a steady drift cancels over two rounds, and consecutive rounds need only one change of the side.
func Order(round, sides int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := 0; i < sides && yield((round+i)%sides); i++ {
		}
	}
}

// Rounds calls run for each side in each round, up to the first error.
func Rounds(rounds, sides int, run func(round, side int) error) error {
	for round := range rounds {
		for side := range Order(round, sides) {
			if err := run(round, side); err != nil {
				return err
			}
		}
	}
	return nil
}

// LogRatio returns the logarithm of after/before. Values below the resolution, which must be positive, count as that.
func LogRatio(before, after, resolution float64) float64 {
	return math.Log(max(after, resolution) / max(before, resolution))
}

// LogRatios returns logRatio of each pair.
func LogRatios[P any](pairs []P, logRatio func(P) float64) []float64 {
	list := make([]float64, len(pairs))
	for i, p := range pairs {
		list[i] = logRatio(p)
	}
	return list
}

// maxRanked bounds the pairs of the exact signed-rank test, whose time grows with the cube of their number.
const maxRanked = 100

// Typical estimates the log ratio of a typical pair at Confidence: by the signed-rank test, or by the trimmed mean of many pairs.
func Typical(logRatios []float64) statistics.Estimate {
	if len(logRatios) > maxRanked {
		return statistics.TrimmedMean(logRatios, Confidence)
	}
	return statistics.SignedRank(logRatios, Confidence)
}

// Mean estimates the geometric mean of the ratios of two or more pairs.
func Mean(logRatios []float64, confidence float64) Change {
	e := statistics.StudentMean(logRatios, confidence)
	return Change{math.Expm1(e.Center), math.Expm1(e.Low), math.Expm1(e.High)}
}

// A Change is a relative change with its confidence interval: 0.1 is 10 % more.
type Change struct {
	Mean float64 `json:"mean"`
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

func (c Change) String() string {
	return fmt.Sprintf("%s (%s to %s)", FormatChange(c.Mean), FormatChange(c.Low), FormatChange(c.High))
}

// FormatChange formats a relative change as a percentage, or as a factor from three on.
func FormatChange(v float64) string {
	switch {
	case v >= 9:
		return fmt.Sprintf("%.0fx", 1+v)
	case v >= 2:
		return fmt.Sprintf("%.1fx", 1+v)
	}
	return fmt.Sprintf("%+.0f %%", math.Round(100*v)+0) // without a negative zero
}

// A Sequence has the pairs that were measured so far.
type Sequence[P any] struct {
	Pairs []P
	// Measure measures the pair with a number, from 0 on.
	Measure func(number int) (P, error)
}

// Extend measures pairs until there are n.
func (s *Sequence[P]) Extend(n int) error {
	for len(s.Pairs) < n {
		p, err := s.Measure(len(s.Pairs))
		if err != nil {
			return err
		}
		s.Pairs = append(s.Pairs, p)
	}
	return nil
}
