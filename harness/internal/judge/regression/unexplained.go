package regression

import (
	"fmt"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

// powerSigmas is how many standard deviations beyond minSigmas a difference must lie for Costs to name its function in
// four of five cases.
const powerSigmas = 0.84

// contention is the factor by which other programs can slow an operation down. If an operation takes longer relative
// to its processor time, it waits for something else.
const contention = 10

// Unexplained explains by the processor profiles of both sides why Costs names no function for a slowdown: operations wait,
// the cost is spread over many functions, or there are too few samples. For the last one, longer is how many times as many
// samples would be needed to find a single responsible function. Without a significant slowdown, why only says that the
// profiles name no function.
func (s *Series) Unexplained(base, head flamegraph.Profile, module string) (why string, longer float64, err error) {
	before, err := functionCosts(base, "cpu", module)
	if err != nil {
		return "", 0, err
	}
	after, err := functionCosts(head, "cpu", module)
	if err != nil {
		return "", 0, err
	}
	took, share := s.slowdown()
	if share <= 0 {
		return "the profiles name no function", 0, nil
	}
	// The additional processor time if the slowdown is one of computation. If other programs use the processor too,
	// an operation takes longer than its processor time.
	expected := share * max(before.total(), took/contention)
	more := after.total() - before.total()
	// If a profile has no samples of a function, the expected number can still be up to three (95 % confidence).
	sample := max(costOfSample(base), costOfSample(head))
	deviation := math.Sqrt(before.variance() + after.variance() + sample*sample)
	switch {
	case more > minSigmas*deviation:
		return fmt.Sprintf("CPU of all functions: %v to %v per operation, and no single one costs clearly more", roundedDuration(before.total()), roundedDuration(after.total())), 0, nil
	case more+minSigmas*deviation < expected:
		return "CPU time does not explain the slowdown: check what operations wait for", 0, nil
	}
	taken := before.total() / sample
	sigma := minSigmas + powerSigmas
	needed := sigma * sigma * (2 + share) / (share * share)
	return fmt.Sprintf("%.0f CPU samples are too few to name the function that costs more", taken), max(needed/max(taken, 1), 1), nil
}

// slowdown returns the nanoseconds per operation in the base, and the relative slowdown of the head. Both are 0 if the
// slowdown is not significant or below the floor. It prefers processor time, as clients that wait for each other take longer
// than their operations cost.
func (s *Series) slowdown() (took, share float64) {
	pairs := append(append([]Pair{}, s.Screen...), s.Confirm...)
	for _, name := range []string{"cpu-ns/op", "ns/op"} {
		u, _ := s.unit(name)
		if d := s.logRatios(u, Screening, Confirming); len(d) > 0 {
			e := signedRankEstimate(d)
			if e.P >= alpha || e.Center < math.Log1p(float64(s.floor(u))) {
				return 0, 0
			}
			before, after := u.adjustedMedians(pairs, e.Center)
			return before, after/before - 1
		}
	}
	return 0, 0
}

// costOfSample returns the processor time per operation that one sample stands for.
func costOfSample(p flamegraph.Profile) float64 {
	period := int64(10 * time.Millisecond) // of the runtime
	for _, run := range p.Runs {
		period = max(period, run.Period)
	}
	return float64(period) / float64(max(p.Operations, 1))
}

// variance returns the variance of the total.
func (c charges) variance() (sum float64) {
	for _, one := range c {
		sum += one.variance
	}
	return sum
}
