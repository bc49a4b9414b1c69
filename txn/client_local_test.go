package txn_test

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// A request to a leaseholder on the client's node stays on the stack. An interface or a closure between the two would allocate it.
func TestLocalCallsKeepTheirAllocations(t *testing.T) {
	if invariant.Enabled || raceEnabled {
		t.Skip("assertions and the race detector allocate")
	}
	synctest.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 1, shards: 1})
		ctx, client, value := t.Context(), w.client(1, txn.ClientOptions{}), []byte("value")
		w.put(client, "key", "value")
		time.Sleep(time.Second) // virtual time, until the new lease no longer writes ahead of the clock
		for _, c := range []struct {
			name   string
			budget float64
			run    func(*txn.Tx) error
		}{
			{"get", 2, func(tx *txn.Tx) error { return third(tx.Get(ctx, "key")) }},
			{"lock", 6, func(tx *txn.Tx) error { return third(tx.GetForUpdate(ctx, "key")) }},
			{"commit", 74, func(tx *txn.Tx) error { return tx.Put("key", value) }},
		} {
			var err error
			allocs := testing.AllocsPerRun(500, func() { err = cmp.Or(err, client.Run(ctx, txn.TxOptions{Background: true}, c.run)) })
			require.NoError(t, err)
			if allocs > c.budget {
				t.Errorf("a transaction with a local %s allocates %v times, expected at most %v", c.name, allocs, c.budget)
			}
		}
	})
}
