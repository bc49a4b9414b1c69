package txn_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkBulkUpdate asks how much memory a transaction needs to overwrite many rows of 100 bytes on one node. peak-buffer-B is the
// maximum of Client.BufferedBytes. The client has a MaxBytes of 4 MiB, so the larger case streams its writes.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=BulkUpdate -count=10 ./txn
func BenchmarkBulkUpdate(b *testing.B) {
	if !harness.Full() {
		b.SkipNow()
	}
	fmt.Println("Unit peak-buffer-B better=lower")
	for _, rows := range []int{2000, 30_000} {
		b.Run(harness.Name("rows", rows), func(b *testing.B) {
			harness.Begin(b)
			w, ctx := boot(b, worldOptions{nodes: 1, shards: 1}), b.Context()
			c := w.client(1, txn.ClientOptions{MaxBytes: 4 << 20})
			keys := make([]string, rows)
			for i := range keys {
				keys[i] = fmt.Sprintf("00/%06d", i)
			}
			value := make([]byte, 100)
			var peak int64
			writeAll := func(tx *txn.Tx) error {
				for _, key := range keys {
					if err := tx.Put(key, value); err != nil {
						return err
					}
					peak = max(peak, c.BufferedBytes())
					if err := tx.Stream(ctx); err != nil {
						return err
					}
				}
				return nil
			}
			require.NoError(b, c.Run(ctx, txn.TxOptions{}, writeAll))
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				value = fmt.Appendf(nil, "%0100d", i)
				require.NoError(b, c.Run(ctx, txn.TxOptions{}, writeAll))
			}
			require.Equal(b, string(value), w.read(1, keys[rows/2]))
			b.ReportMetric(float64(peak), "peak-buffer-B")
		})
	}
}
