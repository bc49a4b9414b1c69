package threshold_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
)

func TestThresholdAcceptanceNames(t *testing.T) {
	const module = "example.com/shop"
	q := threshold.Quantity{Package: module + "/order", Benchmark: "Put/size=64", Unit: "ns/op"}
	for text, want := range map[string]bool{
		"Put/size=64 why":                        true,
		"BenchmarkPut/size=64 why":               true,
		"Put/* why":                              true,
		"* why":                                  true,
		"example.com/shop/order Put/size=64 why": true,
		"./order Put/* why":                      true,
		"./order Put/* sec/op why":               true,
		"Put/* B/op why":                         false,
		"Put why":                                false,
		"Put/size=6 why":                         false,
		"./other Put/size=64 why":                false,
	} {
		a := threshold.ParseAcceptance(text, module, []threshold.Quantity{q, {Package: module + "/other"}})
		require.Equal(t, want, a.Matches(q), text)
		require.Equal(t, "why", a.Reason, text)
	}
}

func TestThresholdAcceptedAnywhereInAMessage(t *testing.T) {
	for name, message := range map[string]string{
		"trailer":       "Add a checksum\n\nBenchmark-Accept: Put a checksum is worth it\n",
		"GitHub squash": "Checksums (#7)\r\n\r\n* Add a checksum\r\n\r\nBenchmark-Accept: Put a checksum is worth it\r\n\r\n* fix a typo\r\n\r\n---------\r\n\r\nCo-authored-by: a <a@example.com>\r\n",
		"git squash":    "Squashed commit of the following:\n\ncommit 1\n\n    Add a checksum\n\n    Benchmark-Accept: Put a checksum is worth it\n    Other: text\n\ncommit 2\n\n    fix a typo\n",
		"subject":       "Checksums\n\n* benchmark-accept: Put a checksum is worth it\n* fix a typo\n",
		"folded":        "Add a checksum\n\nBenchmark-Accept: Put a checksum\n  is worth it\nThe end.\n",
		"beside prose":  "Explain Benchmark-Accept: Get is no line\n\nBenchmark-Accept:\n\nBenchmark-Accept: Put a checksum is worth it\n",
	} {
		require.Equal(t, []string{"Put a checksum is worth it"}, threshold.AcceptedIn(message), name)
	}
}
