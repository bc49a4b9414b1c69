package txn_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A read at a timestamp ahead of all clocks stays repeatable if the next leaseholder's clock is
// behind.
func TestReadsAheadOfClocksAreRepeatable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const behind = 150 * time.Millisecond
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(i int, o *txn.Options) {
			wall := steadyClock
			if i == 3 {
				wall = func() time.Time { return steadyClock().Add(-behind) }
			}
			c, err := hlc.NewClock(wall, hlc.DefaultBound)
			require.NoError(t, err)
			o.Clock = c
		}})
		ctx := contextWithin(t, time.Minute)
		c1, c3 := w.client(1, txn.ClientOptions{}), w.client(3, txn.ClientOptions{})
		for range 2 {
			w.awaitLeader(1, "00")
			w.put(c1, "00", "before")
			clock := w.parts[0].Clock()
			time.Sleep(2*clock.Bound() + behind) // the versions written under the new lease are in the past then
			at := hlc.At(clock.Wall()).Add(clock.Bound())
			get := func() (value string) {
				require.NoError(t, c1.Run(ctx, txn.TxOptions{At: at}, func(tx *txn.Tx) error {
					b, _, err := tx.Get(ctx, "00")
					value = string(b)
					return err
				}))
				return value
			}
			require.Equal(t, "before", get())
			// Immediately, while the timestamp is still ahead of the clocks.
			sh, _ := w.Node(1).Locate("00")
			i := slices.IndexFunc(sh.Members, func(m meta.Member) bool { return m.Node == w.Node(3).ID() })
			require.NoError(t, w.Node(1).Host().Transfer(ctx, consensus.GroupID(sh.Shard), sh.Members[i].Replica))
			w.put(c3, "00", "after")
			require.Equal(t, "before", get())
		}
	})
}

// A new leaseholder writes ahead of all clocks. If a strict transaction on one node has read such a
// version, a later one on a node whose clock is behind reads it too.
func TestReadsAheadOfClocksAreLinearizable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const behind = 150 * time.Millisecond
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(i int, o *txn.Options) {
			wall := steadyClock
			if i == 3 {
				wall = func() time.Time { return steadyClock().Add(-behind) }
			}
			c, err := hlc.NewClock(wall, hlc.DefaultBound)
			require.NoError(t, err)
			o.Clock = c
		}})
		ctx := contextWithin(t, time.Minute)
		strict := txn.ClientOptions{Level: txn.Strict}
		read := func(node int) (value string) {
			require.NoError(t, w.client(node, strict).Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
				b, _, err := tx.Get(ctx, "00")
				value = string(b)
				return err
			}))
			return value
		}
		for _, next := range []string{"1", "2", "3"} {
			w.awaitLeader(2, "00")
			w.awaitLeader(1, "00")
			written := make(chan error, 1)
			go func() {
				written <- w.client(1, strict).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("00", []byte(next)) })
			}()
			for read(1) != next { // long before all clocks have passed it
				time.Sleep(time.Millisecond)
			}
			require.Equal(t, next, read(3))
			require.NoError(t, <-written)
		}
	})
}
