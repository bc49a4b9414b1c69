package slo

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Level is a limit for the latency of operations, or for the share that fails.
type Level struct {
	Text      string
	Phase     string  // the phase that it applies to; "": all phases without a level of their own
	Script    string  // the kind that it applies to; "": all
	Statistic string  // avg, max, errors, or a percentile such as p99
	Quantile  float64 // of the latency; 0 unless Statistic is a percentile
	Latency   time.Duration
	Share     float64 // of errors
	// IsInclusive says that a value at the limit holds.
	IsInclusive bool
	// IgnoresFailures limits only the latency of successful operations.
	IgnoresFailures bool
}

// Percentile returns the level that a quantile of the latency is at most limit.
func Percentile(q float64, limit time.Duration) Level {
	name := fmt.Sprintf("p%.4g", 100*q)
	return Level{Text: fmt.Sprintf("%s <= %v", name, limit), Statistic: name, Quantile: q, Latency: limit, IsInclusive: true}
}

// Errors returns the level that at most a share of the operations fails.
func Errors(share float64) Level {
	return Level{Text: fmt.Sprintf("errors <= %.4g %%", 100*share), Statistic: "errors", Share: share, IsInclusive: true}
}

var levelForm = regexp.MustCompile(`^(?:(\S+):\s*)?(?:(\S+)\s+)?(p[0-9.]+|avg|max|errors)\s*<\s*([0-9.]+\s*\S*)$`)

// Parse reads a level such as "p99 < 20ms", "checkout errors < 0.1%" or "rush: p99 < 100ms".
func Parse(text string) (Level, error) {
	l := Level{Text: text}
	m := levelForm.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return l, fmt.Errorf("expected a level such as 'p99 < 20ms' or 'errors < 0.1%%'")
	}
	l.Phase, l.Script, l.Statistic = m[1], m[2], m[3]
	limit := strings.ReplaceAll(m[4], " ", "")
	if l.Statistic == "errors" {
		number, percent := strings.CutSuffix(limit, "%")
		share, err := strconv.ParseFloat(number, 64)
		if percent {
			share /= 100
		}
		if err != nil || !(share > 0 && share <= 1) {
			return l, fmt.Errorf("%s: expected a share of transactions, such as 0.1%% or 0.001", limit)
		}
		l.Share = share
		return l, nil
	}
	var err error
	if l.Latency, err = time.ParseDuration(limit); err != nil || l.Latency <= 0 {
		return l, fmt.Errorf("%s: expected a time such as 20ms", limit)
	}
	if number, ok := strings.CutPrefix(l.Statistic, "p"); ok {
		if l.Quantile, err = strconv.ParseFloat(number, 64); err != nil || !(l.Quantile > 0 && l.Quantile < 100) {
			return l, fmt.Errorf("%s: expected a percentile such as p99", l.Statistic)
		}
		l.Quantile /= 100
	}
	return l, nil
}

// Levels are the service levels of a run.
type Levels []Level

// Of returns the levels that apply to a phase.
func (all Levels) Of(phase string) Levels {
	return slices.DeleteFunc(slices.Clone(all), func(l Level) bool { return !all.Applies(l, phase) })
}

// Applies reports whether a level applies to a phase. A level for the phase replaces the one for all phases that has the same script and
// statistic.
func (all Levels) Applies(l Level, phase string) bool {
	return l.Phase == phase || l.Phase == "" && !slices.ContainsFunc(all, func(own Level) bool {
		return own.Phase == phase && own.Script == l.Script && own.Statistic == l.Statistic
	})
}

// MinNodes is the smallest cluster that can hold any level after the loss of a node.
const MinNodes = 3
