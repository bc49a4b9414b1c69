package forecast

import (
	"math"
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// A Kind says how the values of a series are meant.
type Kind int

const (
	// AnyKind leaves it to the name and the values.
	AnyKind Kind = iota
	// Counter values only count upwards, until a restart. Their increase per second is forecast.
	Counter
	// Gauge values are forecast as they are.
	Gauge
)

var (
	labels = regexp.MustCompile(`\{.*?\}|\b(?:by|without) *\(.*?\)`)
	// counterName matches a metric with a suffix of Prometheus's counters, histograms and summaries, also within an aggregation.
	counterName = regexp.MustCompile(`_(?:total|count|sum|bucket)(?:$|[^\w:])`)
	// rateName matches a query, recording rule or column that is a rate, a difference or a ratio already. rate_limited_total is none.
	rateName = regexp.MustCompile(`(?i)(?:\b|_)(?:i?rate|increase|i?delta|deriv|[tqr]ps|per(?:_[a-z]+)?)(?:\d+[smhdw])?\b|/`)
	// sizeName matches the name of something that also grows until it is emptied, but is no counter.
	sizeName = regexp.MustCompile(`(?i)(?:^|[^a-z])(?:size|used|usage|disk|bytes|[kmgt]i?b|rows|queue|backlog|lag|age)(?:$|[^a-z])`)
)

// areCounters reports whether series count upwards. The values must do so in any case, because gauges such as connection_count have the
// same suffixes. Without a suffix only a restart from zero tells a counter from a size that grows.
func areCounters(all []Series) bool {
	var rises, afterFalls []float64
	hasSuffix, mayBeSize, areWhole := true, false, true
	for _, s := range all {
		name := labels.ReplaceAllString(s.Name, "")
		if rateName.MatchString(name) {
			return false
		}
		hasSuffix, mayBeSize = hasSuffix && counterName.MatchString(name), mayBeSize || sizeName.MatchString(name)
		for i := 1; i < len(s.Points); i++ {
			before, v := s.Points[i-1].Value, s.Points[i].Value
			if areWhole = areWhole && v == math.Trunc(v); v > before {
				rises = append(rises, v-before)
			} else if v < before {
				afterFalls = append(afterFalls, v)
			}
		}
	}
	const risesPerRestart = 4
	if len(rises) == 0 || len(rises) < risesPerRestart*len(afterFalls) {
		return false
	}
	// After a restart a counter has at most the increase of one interval. A sum of several falls by less, so a suffix needs no such proof.
	restarts := len(afterFalls) > 0 && slices.Max(afterFalls) <= 2*max(statistics.Median(rises), statistics.Mean(rises))
	return hasSuffix || restarts && areWhole && !mayBeSize && len(rises) >= 2*risesPerRestart*len(afterFalls)
}
