package slo

import "github.com/phantomdb/phantomdb/harness/internal/judge/verdict"

// P99Unit is the unit of the 99th percentile of all operations, in which the failed ones are the slowest. p99-ns covers only the successful
// ones. A result lacks it if more than 1 % failed.
const P99Unit = "p99-all-ns"

// A Summary has the figures of a stored result. Latencies are in ns, and 0 if they are unknown.
type Summary struct {
	FailedShare float64
	// These cover the successful operations.
	P50, P90, P99, P999, Max float64
	// P99OfAll is the value of P99Unit.
	P99OfAll float64
}

// JudgeSummary judges a percentile level by the stored percentiles on both sides of its own. A limit of 0 only limits the failures.
func (l Level) JudgeSummary(s Summary) verdict.Limit {
	q := l.Quantile // among the successful operations
	if !l.IgnoresFailures {
		q /= 1 - s.FailedShare
	}
	const slack = 1e-9
	switch {
	case q > 1+slack:
		return verdict.Miss
	case l.Latency == 0:
		return verdict.Pass
	}
	for _, p := range []struct{ q, nanos float64 }{
		{0.99 / (1 - s.FailedShare), s.P99OfAll}, {0.5, s.P50}, {0.9, s.P90}, {0.99, s.P99}, {0.999, s.P999}, {1, s.Max},
	} {
		switch isWithin := l.isWithin(p.nanos, float64(l.Latency)); {
		case p.nanos == 0:
		case isWithin && p.q >= q-slack:
			return verdict.Pass
		case !isWithin && p.q <= q+slack:
			return verdict.Miss
		}
	}
	return verdict.Undecided
}
