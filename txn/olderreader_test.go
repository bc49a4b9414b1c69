package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

var strictLevel = txn.TxOptions{Set: true, Level: txn.Strict}

// bootForOlderReader boots two shards with the keys 00/a and 90/a. Its clock bound gives strict reads an uncertainty interval,
// so they wait for the intents of younger transactions.
func bootForOlderReader(t *testing.T) *world {
	w := new(clocks).boot(t, 3, 2)
	for _, key := range []string{"00/a", "90/a"} {
		w.awaitLeader(1, key)
		w.put(w.client(1, txn.ClientOptions{}), key, "old")
	}
	time.Sleep(2 * time.Second) // the leases are no longer new
	return w
}

// commitBehindLock starts a commit that reads cannot push. It returns when that has an intent at 90/a, and waits for the lock at 00/a.
func (w *world) commitBehindLock() <-chan error {
	time.Sleep(time.Millisecond) // so that it is younger than all others
	ctx := contextWithin(w.t, 20*time.Second)
	writer, err := w.client(2, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{Set: true, Level: txn.Serializable})
	require.NoError(w.t, err)
	for _, key := range []string{"00/a", "90/a"} {
		require.NoError(w.t, writer.Put(key, []byte("new")))
	}
	committed := make(chan error, 1)
	go func() { committed <- writer.Commit(ctx) }()
	require.Eventually(w.t, func() bool { return w.parts[0].Waiting() == 1 && w.intents() == 1 }, time.Second, time.Millisecond)
	return committed
}

// An older reader without locks is in no deadlock, so it waits for a writer and does not abort it.
func TestReaderWithoutLocksAbortsNoWriter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForOlderReader(t)
		holder := w.holder(1, strictLevel, "00/a")
		reader, err := w.client(3, txn.ClientOptions{}).Begin(t.Context(), strictLevel)
		require.NoError(t, err)
		defer reader.Rollback(t.Context())
		committed := w.commitBehindLock()
		time.AfterFunc(300*time.Millisecond, func() { holder.Rollback(t.Context()) }) // between graceOlderWaiter and grace
		value, _ := w.get(reader, "90/a")
		require.NoError(t, <-committed)
		require.Equal(t, "new", value)
	})
}

// An older reader that holds the lock for which the writer waits aborts the writer, without the grace that other readers give.
func TestReaderInDeadlockAbortsWriter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForOlderReader(t)
		reader := w.holder(3, strictLevel, "00/a")
		committed := w.commitBehindLock()
		value, _, err := reader.Get(contextWithin(t, 300*time.Millisecond), "90/a") // between graceOlderWaiter and grace
		require.NoError(t, err)
		require.Equal(t, "old", string(value))
		require.NoError(t, reader.Commit(t.Context()))
		require.ErrorAs(t, <-committed, new(*txn.AbortedError))
	})
}
