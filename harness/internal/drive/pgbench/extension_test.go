package pgbench

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// YCSB's most popular key is the hash of rank 0, and gets 1 / 26.469 of the requests: its constant ZETAN.
func TestKeysOfYCSB(t *testing.T) {
	const draws, hashOfZero = 20_000, 6284781860667377211 // as in YCSB's first key, user6284781860667377211
	c, counts := NewClients(1, Options{})[0], map[int64]int{}
	for range draws {
		key, err := c.Evaluate("random_ycsb(1, 100000)")
		require.NoError(t, err)
		require.True(t, key >= 1 && key <= 100_000, key)
		counts[key]++
	}
	require.InEpsilon(t, draws/26.469, counts[1+hashOfZero%100_000], 0.1)
	for _, text := range []string{"random_ycsb(2, 1)", "random_ycsb(0, 9223372036854775807)"} {
		_, err := c.Evaluate(text)
		require.ErrorContains(t, err, "empty range, or too large")
	}
}
