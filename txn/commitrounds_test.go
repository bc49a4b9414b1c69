package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A commit in several shards waits for one round of consensus, whatever their number, and for two
// with TwoPhase.
func TestRoundsOfACommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 5})
		for protocol, want := range map[txn.Protocol]uint64{txn.OneRound: 1, txn.TwoPhase: 2} {
			c, took := w.client(1, txn.ClientOptions{Protocol: protocol}), map[uint64]int{}
			for range 20 {
				tx, err := c.Begin(t.Context(), txn.TxOptions{})
				require.NoError(t, err)
				for _, key := range []string{"00", "20", "40", "60", "80"} {
					require.NoError(t, tx.Put(key, nil))
				}
				before := w.parts[0].Stats()
				require.NoError(t, tx.Commit(contextWithin(t, 20*time.Second)))
				after := w.parts[0].Stats()
				require.Equal(t, before.Commits+1, after.Commits)
				took[after.Rounds-before.Rounds]++
			}
			require.GreaterOrEqual(t, took[want], 15, "%v: %v", protocol, took) // a leader may change
			require.Zero(t, took[want-1])
		}
	})
}
