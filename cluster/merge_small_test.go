package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// anyMerge needs no boundary.
type anyMerge struct{ anyRow }

func (anyMerge) ShardBytes() int64 { return 1 << 30 }

func (anyMerge) Unneeded(_ context.Context, keys []string) (map[string]bool, error) {
	unneeded := map[string]bool{}
	for _, key := range keys {
		unneeded[key] = true
	}
	return unneeded, nil
}

// Small shards merge, in pieces if they must. A boundary stays if a user has asked for it, also after it was made.
func TestSmallShardsMergeUnlessPinned(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withLoadLinks(func(o *cluster.LocalOptions) {
			o.Node = func(_ int, o *cluster.Options) { o.LoadWindow, o.MaxMergeBytes = splitWindow, 2000 }
		}))
		createSingleShard(t, l)
		ctx, n := within(t, time.Minute), l.Node(2)
		for i := range splitRows {
			require.NoError(t, write(ctx, n, rowKey(i), strings.Repeat("x", 100)))
		}
		for _, row := range []int{10, 20, 50} {
			_, err := n.SplitUnpinned(ctx, rowKey(row))
			require.NoError(t, err)
		}
		want := dataShards(n)[:1]
		for _, row := range []int{20, 30} {
			id, err := n.Split(ctx, rowKey(row))
			require.NoError(t, err)
			want = append(want, id)
		}
		for _, n := range l.Nodes() {
			n.SplitByLoad(anyMerge{anyRow{n}})
		}
		time.Sleep(20 * splitWindow) // enough cold windows for all merges
		require.Equal(t, want, dataShards(n))
		require.NoError(t, n.Merge(ctx, want[0]))
	})
}

func (anyMerge) WhileUnneeded(_ context.Context, _ []string, merge func() error) error {
	return merge()
}
