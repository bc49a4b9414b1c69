package txn_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// BenchmarkReads asks what reads cost away from the leaseholder, with a slow replica, and beside a writer.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Reads -count=10 ./txn
func BenchmarkReads(b *testing.B) {
	if !harness.Full() {
		b.SkipNow()
	}
	fmt.Println("Unit stalls/op better=lower")
	b.Run(harness.Name("op", "stale-get"), benchStaleGet)
	b.Run(harness.Name("op", "sum-buckets"), benchSumBuckets)
	b.Run(harness.Name("op", "slow-replica"), benchSlowReplica)
	b.Run(harness.Name("op", "cold-column"), benchColdColumn)
}

// benchStaleGet reads a row at a closed timestamp, on a node with a follower.
func benchStaleGet(b *testing.B) {
	harness.Begin(b)
	w := closing(b, 3, 1, 20*time.Millisecond, time.Hour)
	c := w.client(w.follower("price"), txn.ClientOptions{})
	w.put(c, "price", "7")
	at := w.after(c)
	w.awaitClosedEverywhere(at)
	var meter cluster.Meter
	ctx := meter.Attach(b.Context())
	for b.Loop() {
		tx := w.beginAt(c, at, true)
		value, _, err := tx.Get(ctx, "price")
		require.NoError(b, err)
		require.Equal(b, "7", string(value))
		tx.Rollback(ctx)
	}
	b.ReportMetric(float64(meter.Cost().RoundTrips)/float64(b.N), "other-trips/op")
}

// awaitClosedEverywhere waits until the three replicas of each shard have closed a timestamp.
func (w *world) awaitClosedEverywhere(at hlc.Timestamp) {
	w.t.Helper()
	for _, shard := range w.ids {
		require.Eventually(w.t, func() bool { return w.closedBy(at, shard) >= 3 }, 20*time.Second, time.Millisecond)
	}
}

// benchSumBuckets sums a table whose 16 buckets are in one remote shard.
func benchSumBuckets(b *testing.B) {
	harness.Begin(b)
	w := &bench{world: boot(b, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) {
		o.Programs = map[string]txn.Program{"sum": sum}
	}})}
	c := w.client(w.follower("00"), txn.ClientOptions{})
	calls := make([]txn.Call, 16)
	for i := range calls {
		bucket := fmt.Sprintf("%02d", i)
		w.put(c, bucket+"/1", "100")
		calls[i] = txn.Call{Start: bucket, End: bucket + "~"}
	}
	want := slices.Repeat([][]byte{[]byte("100")}, len(calls))
	harness.Run(b, harness.Spec{Counters: w.counters}, func(*harness.Client) error {
		return c.Run(b.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			sums, err := tx.Compute(b.Context(), "sum", calls)
			if err == nil {
				require.Equal(b, want, sums)
			}
			return err
		})
	})
}

// benchSlowReplica sums 8 shards on followers, 50 times in an operation. During one of the sums a node stalls for 200 ms. stalls/op
// counts the stalls that the client waits out.
func benchSlowReplica(b *testing.B) {
	harness.Begin(b)
	w, calls, at, first := bootForFollowerCompute(b, 8)
	c := w.client(1, txn.ClientOptions{})
	w.awaitClosedEverywhere(at)
	var stalls atomic.Int64
	stall := func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
			stalls.Add(1)
		}
	}
	for b.Loop() {
		for i := range 50 {
			total, nodes, _ := w.sums(c, at, true, calls)
			require.Equal(b, 800, total)
			if i == 0 {
				first.Store(slices.Max(nodes), stall) // the client's node has the lowest ID
			}
		}
	}
	b.ReportMetric(float64(stalls.Load())/float64(b.N), "stalls/op")
}

// taxColumn is the first byte of a warehouse's row.
type taxColumn struct{}

func (taxColumn) Same(_ string, a, b []byte) bool { return a[0] == b[0] }

// benchColdColumn has the conflict of TPC-C's New-Order and Payment. An order reads the tax of a warehouse. During its first attempt, a
// payment changes the balances of that warehouse and of the district, which the order then updates.
func benchColdColumn(b *testing.B) {
	harness.Begin(b)
	w, ctx := boot(b, worldOptions{nodes: 3, shards: 1}), b.Context()
	c := w.client(1, txn.ClientOptions{})
	w.put(c, "warehouse", "7")
	harness.Events(b, harness.Spec{}, func(i int) (harness.Event, error) {
		began, attempts := time.Now(), 0
		err := c.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
			attempts++
			row, _, err := tx.GetPart(ctx, "warehouse", taxColumn{})
			if err != nil {
				return err
			}
			if attempts == 1 {
				w.put(c, "warehouse", fmt.Sprint("7 balance ", i))
				w.put(c, "district", fmt.Sprint("balance ", i))
			}
			if _, _, err := tx.GetForUpdate(ctx, "district"); err != nil {
				return err
			}
			return tx.Put("district", row[:1])
		})
		return harness.Event{Took: time.Since(began), Values: map[string]float64{"retries/op": float64(attempts - 1)}}, err
	})
}
