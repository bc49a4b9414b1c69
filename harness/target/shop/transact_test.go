package shop

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// A seed gives a mix the same transactions, and all stages have units that the tools know.
func TestMixesAreRepeatable(t *testing.T) {
	for _, m := range mixes {
		a, b := rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(1, 2))
		for range 10 {
			list := m.statements(a)
			require.Equal(t, list, m.statements(b), m.name)
			for _, s := range list {
				require.True(t, measure.Known(s.stage+"-ns"), "%s: %s-ns", m.name, s.stage)
			}
		}
	}
}

// The next holder is the client that read the number which the holder wrote, also if other clients failed in between.
func TestHandovers(t *testing.T) {
	clients := []*transactionClient{
		{holds: []rowHold{{5, 1, 10}, {8, 70, 80}}},
		{holds: []rowHold{{6, 12, 30}, {7, 25, 60}}},
	}
	require.Equal(t, []time.Duration{-5, 2, 10}, handoverTimes(clients))
	require.Empty(t, handoverTimes(nil))
}
