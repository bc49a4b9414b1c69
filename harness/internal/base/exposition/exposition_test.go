package exposition_test

import (
	"math"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
)

// Whatever a label or a help text holds, the parser of Prometheus reads it back.
func TestExpositionTextIsReadBack(t *testing.T) {
	var text strings.Builder
	w := exposition.NewWriter(&text)
	odd := "a\"b\\c\nd{e=\"f\"}\xff,"
	w.Metric("phantom_odd", exposition.Gauge, "Help with \\ and\na break.",
		exposition.Of(math.Inf(1), "benchmark", odd, "kind", ""), exposition.Of(math.NaN()), exposition.Of(-1.5e-300, "kind", "x"))
	w.Metric("phantom_s_seconds", exposition.Summary, "S.",
		exposition.Of(3, "kind", "x", "quantile", "0.5"), exposition.Sum(7, "kind", "x"), exposition.Count(2, "kind", "x"))
	w.Metric("phantom_h_seconds", exposition.Histogram, "H.",
		exposition.Bucket(1, 0.5, "kind", "x"), exposition.Bucket(4, math.Inf(1), "kind", "x"), exposition.Sum(7, "kind", "x"), exposition.Count(4, "kind", "x"))
	require.NoError(t, w.Flush())
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text.String()))
	require.NoError(t, err, text.String())
	f := families["phantom_odd"]
	require.Equal(t, "Help with \\ and\na break.", f.GetHelp())
	require.Equal(t, strings.ToValidUTF8(odd, "?"), f.GetMetric()[0].GetLabel()[0].GetValue())
	require.True(t, math.IsInf(f.GetMetric()[0].GetGauge().GetValue(), 1))
	require.True(t, math.IsNaN(f.GetMetric()[1].GetGauge().GetValue()))
	require.InDelta(t, -1.5e-300, f.GetMetric()[2].GetGauge().GetValue(), 0)
	s := families["phantom_s_seconds"].GetMetric()[0].GetSummary()
	require.EqualValues(t, 2, s.GetSampleCount())
	require.InDelta(t, 7, s.GetSampleSum(), 0)
	require.InDelta(t, 3, s.GetQuantile()[0].GetValue(), 0)
	h := families["phantom_h_seconds"].GetMetric()[0].GetHistogram()
	require.EqualValues(t, 4, h.GetSampleCount())
	require.EqualValues(t, 1, h.GetBucket()[0].GetCumulativeCount())
	require.InDelta(t, 0.5, h.GetBucket()[0].GetUpperBound(), 0)
}

func TestExpositionNames(t *testing.T) {
	for _, c := range []struct {
		name, unit string
		total      bool
		want       string
	}{
		{"heap-live", "B", false, "heap_live_bytes"},
		{"disk-bytes", "B", true, "disk_bytes_total"},
		{"cpu-user", "ns", true, "cpu_user_seconds_total"},
		{"cpu0-frequency", "Hz", false, "cpu0_frequency_hertz"},
		{"messages-Über 1", "1", true, "messages__ber_1_total"},
	} {
		require.Equal(t, c.want, exposition.Name(c.name, c.unit, c.total))
	}
}
