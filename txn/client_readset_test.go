package txn_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// mergeSpans covers a list of spans with fewer ones, whose bounds are among those of the list.
func TestMergeSpans(t *testing.T) {
	r := rand.New(rand.NewPCG(harness.Seed(), 0))
	for range 500 {
		list := make([]meta.Span, 1+r.IntN(40))
		for i := range list {
			n := r.IntN(500)
			list[i] = meta.Span{Start: fmt.Sprintf("%03d", n), End: fmt.Sprintf("%03d", n+1+r.IntN(1+r.IntN(30)))}
			if r.IntN(200) == 0 {
				list[i].End = ""
			}
		}
		most := 1 + r.IntN(20)
		got := txn.MergeSpans(slices.Clone(list), most)
		require.LessOrEqual(t, len(got), most)
		for i, sp := range got {
			require.True(t, slices.ContainsFunc(list, func(o meta.Span) bool { return o.Start == sp.Start }), "%v in %v", sp, list)
			require.True(t, slices.ContainsFunc(list, func(o meta.Span) bool { return o.End == sp.End }), "%v in %v", sp, list)
			require.True(t, i == 0 || got[i-1].End != "" && got[i-1].End < sp.Start, "%v", got)
		}
		for _, sp := range list {
			require.True(t, slices.ContainsFunc(got, func(o meta.Span) bool {
				return o.Contains(sp.Start) && (o.End == "" || sp.End != "" && sp.End <= o.End)
			}), "%v in %v", sp, got)
		}
	}
	list := []meta.Span{{Start: "b1", End: "b2"}, {Start: "a8", End: "a9"}, {Start: "b4", End: "b5"}, {Start: "a1", End: "a2"}, {Start: "b2", End: "b3"}}
	require.Equal(t, []meta.Span{{Start: "a1", End: "a9"}, {Start: "b1", End: "b5"}}, txn.MergeSpans(list, 2), "not from a to b")
}

// The read set can be of any size, and the commit still validates all of it.
func TestReadSetOfAnySize(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 10})
		ctx := contextWithin(t, time.Minute)
		c := w.client(1, txn.ClientOptions{MaxReads: 4, Level: txn.Serializable})
		for _, changed := range []string{"", "07/3", "57/9"} {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			for i := range 100 {
				_, _, err := tx.Get(ctx, fmt.Sprintf("%d7/%d", i/10, i%10))
				require.NoError(t, err)
			}
			_, err = tx.Scan(ctx, "57/1", "57/4", 0)
			require.NoError(t, err)
			require.NoError(t, tx.Put("33", []byte("x")))
			if changed != "" {
				require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(changed, []byte("y")) }))
			}
			if err = tx.Commit(ctx); changed == "" {
				require.NoError(t, err)
			} else {
				require.ErrorAs(t, err, new(*txn.AbortedError), changed)
			}
		}
	})
}
