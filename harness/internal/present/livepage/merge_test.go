package livepage

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

func TestUnknownRatesDoNotLowerTheMean(t *testing.T) {
	unknown := math.NaN()
	got := mergePoints([]Point{{Done: artifact.Floats{10, unknown, unknown}}, {Done: artifact.Floats{20, 8, unknown}}}).Done
	require.Equal(t, artifact.Floats{15, 8}, got[:2])
	require.True(t, math.IsNaN(got[2]))
}
