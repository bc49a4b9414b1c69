package textfmt_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func TestTextFmtDigits(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 0.012345: "0.0123", 1.5: "1.5", 999.6: "1000", -1234: "-1230", 1e-7: "1e-07", 2e20: "2e+20", math.Inf(1): "+Inf",
	} {
		require.Equal(t, want, textfmt.Digits(v, 3))
	}
	for v, want := range map[float64]string{0: "+0", 100: "+100", -100: "-100", math.Inf(1): "+Inf"} {
		require.Equal(t, want, textfmt.SignedDigits(v, 2))
	}
}
