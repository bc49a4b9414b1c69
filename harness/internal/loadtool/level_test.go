package loadtool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestServiceLevels(t *testing.T) {
	for text, want := range map[string]serviceLevel{
		"p99 < 20ms":             {statistic: "p99", quantile: 0.99, latency: 20 * time.Millisecond},
		"checkout p99.9 < 1.5 s": {script: "checkout", statistic: "p99.9", quantile: 0.999, latency: 1500 * time.Millisecond},
		"errors<0.1%":            {statistic: "errors", share: 0.001},
		"avg < 1s":               {statistic: "avg", latency: time.Second},
	} {
		l, err := parseServiceLevel(text)
		require.NoError(t, err)
		want.text = text
		require.InDelta(t, want.quantile, l.quantile, 1e-9)
		require.InDelta(t, want.share, l.share, 1e-9)
		l.quantile, l.share = want.quantile, want.share
		require.Equal(t, want, l)
	}
	for _, text := range []string{"", "p99", "p99 > 5ms", "p100 < 5ms", "p99 < 5", "errors < 5ms", "errors < 0"} {
		_, err := parseServiceLevel(text)
		require.Error(t, err, text)
	}
}
