package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// beginLocally writes each key as its own value, and begins a serializable transaction at their leaseholder.
func beginLocally(t *testing.T, keys ...string) (tx *txn.Tx, put func(key string)) {
	t.Helper()
	w := boot(t, worldOptions{nodes: 1, shards: 1})
	client := w.client(1, txn.ClientOptions{})
	put = func(key string) { w.put(client, key, key) }
	for _, key := range keys {
		put(key)
	}
	tx, err := client.Begin(contextWithin(t, time.Minute), txn.TxOptions{Level: txn.Serializable, Set: true})
	require.NoError(t, err)
	return tx, put
}

// GetLocal leaves the keys to Get whose value is not simply the newest one. The keys that it has read are validated, also absent ones.
func TestGetLocalReadsTheSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx := contextWithin(t, time.Minute)
		tx, put := beginLocally(t, "a", "c", "d", "f", "h")
		defer tx.Rollback(ctx)
		get := func(keys ...string) (n int, values string) {
			n, err := tx.GetLocal(ctx, keys, func(_ string, value []byte) bool {
				values += string(value)
				return string(value) != "h"
			})
			require.NoError(t, err)
			return n, values
		}
		put("d")
		require.NoError(t, tx.Put("g", nil))
		for _, c := range []struct {
			keys   []string
			n      int
			values string
		}{
			{[]string{"a", "b", "c", "d", "f"}, 3, "ac"}, {[]string{"f", "g", "h"}, 1, "f"}, {[]string{"h", "i"}, 1, "h"}, {[]string{"c", "a"}, 1, "c"},
		} {
			n, values := get(c.keys...)
			require.Equal(t, c.n, n, c.keys)
			require.Equal(t, c.values, values)
		}
		put("b")
		require.ErrorAs(t, tx.Commit(ctx), new(*txn.AbortedError))
	})
}

// A tail conflicts with the writes among its rows and after them, and with no others.
func TestLastRowsAreValidated(t *testing.T) {
	for written, conflicts := range map[string]bool{"b": false, "d": true, "f": true} {
		t.Run(written, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				ctx, span := contextWithin(t, time.Minute), meta.Span{Start: "a", End: "g"}
				tx, put := beginLocally(t, "a", "c", "e")
				defer tx.Rollback(ctx)
				values := ""
				add := func(_ string, value []byte) { values += string(value) }
				ok, err := tx.ScanLocalEdge(ctx, span, 2, true, add)
				require.NoError(t, err)
				require.True(t, ok)
				require.Equal(t, "ce", values)
				put(written)
				ok, err = tx.ScanLocalEdge(ctx, span, 2, true, add)
				require.NoError(t, err)
				require.Equal(t, !conflicts, ok, written)
				require.NoError(t, tx.Put("z", nil))
				require.Equal(t, conflicts, tx.Commit(ctx) != nil, written)
			})
		})
	}
}

// The limit of ScanLocal counts the transaction's own rows too. A scan that gives up is not validated.
func TestScanLocalCountsOwnWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx := contextWithin(t, time.Minute)
		tx, put := beginLocally(t, "a", "c", "m", "o")
		defer tx.Rollback(ctx)
		require.NoError(t, tx.Put("b", nil))
		require.NoError(t, tx.Put("n", nil))
		rows, ok, err := tx.ScanLocal(ctx, []meta.Span{{Start: "a", End: "g"}}, nil, 3)
		require.NoError(t, err)
		require.True(t, ok)
		require.Len(t, rows, 3)
		_, ok, err = tx.ScanLocal(ctx, []meta.Span{{Start: "m", End: "s"}}, nil, 2)
		require.NoError(t, err)
		require.False(t, ok)
		put("p")
		require.NoError(t, tx.Commit(ctx))
	})
}

func TestScanLocalReadsToEndOfShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx := contextWithin(t, time.Minute)
		w := boot(t, worldOptions{nodes: 1, shards: 1})
		_, err := w.Node(1).Split(ctx, "m")
		require.NoError(t, err)
		client := w.client(1, txn.ClientOptions{})
		w.put(client, "a", "a")
		w.put(client, "m", "m")
		tx, err := client.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		for end, want := range map[string]int{"l": 1, "m": 1, "m\x00": 0} {
			rows, ok, err := tx.ScanLocalHead(ctx, meta.Span{Start: "a", End: end}, 2)
			require.NoError(t, err)
			require.Equal(t, want > 0, ok, end)
			require.Len(t, rows, want, end)
		}
	})
}
