package harness

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Trends are normalized by the duration of this work. A different result means that the work has changed.
func TestReferenceNeverChanges(t *testing.T) {
	table := make([]uint64, referenceWords)
	require.Equal(t, uint64(0xc48f957fc8a5caea), computeReference(table))
	require.Equal(t, computeReference(table), computeReference(table), "every round is the same")
	p := probeCompute()
	require.Equal(t, referenceRounds, p.Count)
	require.Positive(t, p.P50)
}
