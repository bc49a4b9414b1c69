package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A follower serves ever later timestamps of an idle shard, and no command closes them.
func TestFollowerReadsOfIdleShardWriteNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 16*time.Second)
		f := w.follower("00")
		c := w.client(f, txn.ClientOptions{})
		w.put(c, "00", "old")
		time.Sleep(2 * time.Second) // until the shard is idle
		_, store := w.store(f, w.ids[0])
		closed, applied := store.State().Closed, store.Applied()
		for range 10 {
			require.Greater(t, w.readOnFollower(c, "00"), closed)
		}
		require.LessOrEqual(t, store.Applied(), applied+1, "at most a step of the GC threshold")
	})
}

// readOnFollower returns a new timestamp at which the client's own replica has served a key.
func (w *world) readOnFollower(c *txn.Client, key string) hlc.Timestamp {
	w.t.Helper()
	at := w.after(c)
	require.Eventually(w.t, func() bool {
		_, nearby := w.get(w.beginAt(c, at, true), key)
		return nearby
	}, 10*time.Second, 10*time.Millisecond)
	return at
}

// A transaction that began before a timestamp was closed outside the log commits above it, also at another leaseholder.
func TestWritesStayAboveTimestampClosedOutsideLog(t *testing.T) {
	for name, change := range map[string]func(w *world, follower int) error{
		"same lease": func(*world, int) error { return nil },
		"transfer": func(w *world, follower int) error {
			w.transferTo(follower)
			return nil
		},
		"split": func(w *world, _ int) error {
			_, err := w.Node(1).Split(w.t.Context(), "10")
			return err
		},
		"merge": func(w *world, _ int) error { return w.Node(1).Merge(w.t.Context(), w.ids[0]) },
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w := closing(t, 3, 2, 20*time.Millisecond, 16*time.Second)
			f := w.follower("00")
			c := w.client(f, txn.ClientOptions{})
			time.Sleep(2 * time.Second) // until the shard is idle
			began := w.after(c)
			time.Sleep(50 * time.Millisecond) // so that the closed timestamp is well above began
			at := w.readOnFollower(c, "00")   // the leaseholder sees no read of the writer's key
			require.NoError(t, change(w, f))
			late := protocol.WriteRequest{ // as if the network had delayed it
				Mode: protocol.ModeCommit, At: began, Writes: []mvcc.Write{{Key: "20", Kind: mvcc.Put, Value: []byte("late")}},
				Txn: id.Txn{Key: id.Key{Node: uint64(w.Node(f).ID()), Epoch: w.Node(f).Epoch(), Seq: 1 << 40, Start: began}, Anchor: "20"},
			}
			_, err := w.Node(f).CallSpan(t.Context(), protocol.ServiceWrite, protocol.Point("20"), late.Encode())
			require.NoError(t, err)
			time.Sleep(time.Second) // until the clocks have passed the commit
			written, _ := w.get(w.beginAt(c, 0, false), "20")
			require.Equal(t, "late", written)
			value, _ := w.get(w.beginAt(c, at, false), "20")
			require.Equal(t, "-", value)
		})
	}
}

// The rows of a dropped table are no garbage that would raise the GC threshold. So the first Clear that is due raises it.
func TestClearRaisesThresholdOfIdleShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention = time.Second
		w := closing(t, 1, 1, 20*time.Millisecond, retention)
		c := w.client(1, txn.ClientOptions{})
		w.put(c, "00", "row")
		time.Sleep(3 * retention) // the idle shard keeps its GC threshold meanwhile
		dropped := w.after(c)
		for _, isDue := range []bool{false, true} {
			done, err := c.Clear(t.Context(), "00", "01", dropped, w.after(c))
			require.NoError(t, err)
			require.Equal(t, isDue, done)
			time.Sleep(retention + time.Millisecond) // until the drop is due
		}
	})
}
