package loadtest

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// One in 22,000 would be longer.
func TestThinkTimeIsTruncated(t *testing.T) {
	random, longest := rand.New(rand.NewPCG(1, 1)), time.Duration(0)
	for range 500_000 {
		longest = max(longest, Wait{MeanThink: 12 * time.Second}.thinkTime(random))
	}
	require.Equal(t, 2*time.Minute, longest)
}
