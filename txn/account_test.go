package txn_test

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A flush leaves its blocks out of the cache. In virtual time their reads would take no time.
func TestColdReadsAreInTheAccount(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("its clock is too coarse for the read of one block")
	}
	attachment, large := mvcc.AttachmentKey("00/row", [16]byte{1}, 0), bytes.Repeat([]byte("large"), 20_000)
	scan := func(ctx context.Context, tx *txn.Tx) error { _, err := tx.Scan(ctx, "00/a", "00/z", 0); return err }
	for name, x := range map[string]struct {
		read    func(context.Context, *txn.Tx) error
		options txn.TxOptions
	}{
		"row":           {read: scan},
		"follower read": {scan, txn.TxOptions{Followers: true}},
		"large value":   {read: func(ctx context.Context, tx *txn.Tx) error { return third(tx.Get(ctx, attachment)) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 1, shards: 1})
			client := w.client(1, txn.ClientOptions{})
			require.NoError(t, client.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
				return errors.Join(tx.Put("00/row", large), tx.Put(attachment, large))
			}))
			if x.options.Followers { // the replica can answer when the timestamp is closed
				require.NoError(t, client.Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error { x.options.At = tx.At(); return nil }))
				require.Eventually(t, func() (isLocal bool) {
					err := client.Run(t.Context(), x.options, func(tx *txn.Tx) error {
						defer func() { isLocal = tx.FollowerReads() > 0 }()
						return x.read(t.Context(), tx)
					})
					return err == nil && isLocal
				}, time.Minute, 10*time.Millisecond)
			}
			r, err := w.Node(1).Replica(w.ids[0])
			require.NoError(t, err)
			store := r.Store().(*mvcc.Store)
			require.NoError(t, store.Flush(t.Context(), store.Applied()))
			meter := account.NewMeter(t.Context(), 1)
			ctx := meter.Context()
			require.NoError(t, client.Run(ctx, x.options, func(tx *txn.Tx) error { return x.read(ctx, tx) }))
			require.True(t, slices.ContainsFunc(meter.Waits(), func(p account.Part) bool { return p.State == account.StorageRead }), "%v", meter.Waits())
		})
	}
}
