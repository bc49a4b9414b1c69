package harness

import (
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
)

// An SLO is a service level objective: a latency that a share of all operations must not exceed, counted from
// when they were due, and the share that may fail.
type SLO struct {
	// Latency is the limit, from 1 us to an hour. It has no default.
	Latency time.Duration
	// Quantile is the share of operations within Latency, above 0 and below 1.
	// Default: 0.99.
	Quantile float64
	// Errors is the share of operations that may fail, 0 to 1. Default: none.
	Errors float64
	_      struct{}
}

// validate sets the default quantile, and returns an error if the objective is invalid.
func (s *SLO) validate() error {
	if s.Quantile == 0 {
		s.Quantile = 0.99
	}
	if s.Latency < time.Microsecond || s.Latency > time.Hour {
		return fmt.Errorf("harness: service level: a latency of %v: want 1us to 1h", s.Latency)
	}
	if !(s.Quantile > 0 && s.Quantile < 1) {
		return fmt.Errorf("harness: service level: a quantile of %v: want more than 0 and less than 1", s.Quantile)
	}
	if !(s.Errors >= 0 && s.Errors <= 1) {
		return fmt.Errorf("harness: service level: a share of errors of %v: want 0 to 1", s.Errors)
	}
	return nil
}

// String formats the objective: "p99 <= 10ms, errors <= 0 %".
func (s SLO) String() string { return s.level().Text + ", " + slo.Errors(s.Errors).Text }

// level returns the limit of the latency. Errors limits the failures, so they do not count as slow.
func (s SLO) level() slo.Level {
	l := slo.Percentile(s.Quantile, s.Latency)
	l.IgnoresFailures = true
	return l
}
