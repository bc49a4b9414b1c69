package cluster_test

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A shard that is too large for a merge stays as it is.
func TestMergeOfLargeShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			o.Node = func(i int, o *cluster.Options) {
				if i > 1 { // the lowest limit applies, even if another node is asked
					o.MaxMergeBytes = 10_000
				}
			}
		})
		left := createSingleShard(t, l)
		ctx := within(t, time.Minute)
		right, err := l.Node(1).Split(ctx, "m")
		require.NoError(t, err)
		require.NoError(t, write(ctx, l.Node(1), "a", strings.Repeat("x", 20_000)), "the left shard may exceed the limit")
		require.NoError(t, write(ctx, l.Node(1), "z", strings.Repeat("x", 10_000)))
		before := shardHeaders(l, right)
		var large *cluster.TooLargeError
		require.ErrorAs(t, l.Node(1).Merge(ctx, left), &large)
		require.Equal(t, right, large.Shard)
		require.EqualValues(t, 10_000, large.Limit)
		require.Greater(t, large.Bytes, large.Limit)
		require.Equal(t, before, shardHeaders(l, right), "nothing may change")
		require.NoError(t, write(ctx, l.Node(1), "z", "v"))
		require.NoError(t, l.Node(1).Merge(ctx, left))
		value, err := read(ctx, l.Node(1), "z")
		require.NoError(t, err)
		require.Equal(t, "v", value)
	})
}

// A growingStore reports a larger size once its shard was frozen.
type growingStore struct {
	shard.Store
	frozen, grown *atomic.Bool
}

func (g growingStore) Apply(b *consensus.Batch, results []consensus.Result) error {
	for _, r := range b.Rows {
		if h, err := shard.ParseHeader(r.Value); err == nil && string(r.Key) == "shard" && h.Frozen != 0 {
			g.frozen.Store(true)
		}
	}
	return g.Store.Apply(b, results)
}

func (g growingStore) View() (consensus.View, error) {
	v, err := g.Store.View()
	if err != nil {
		return nil, err
	}
	return growingPart{v.(shard.Part), g}, nil
}

func (g growingStore) Absorb(b *consensus.Batch, from consensus.View, start, end string) error {
	return g.Store.Absorb(b, from.(growingPart).Part, start, end)
}

type growingPart struct {
	shard.Part
	g growingStore
}

func (p growingPart) WritePart(w io.Writer, start, end string, at consensus.State) error {
	if at.Index == 0 && start == "m" && p.g.frozen.Load() {
		p.g.grown.Store(true)
		if _, err := w.Write(make([]byte, 20_000)); err != nil {
			return err
		}
	}
	return p.Part.WritePart(w, start, end, at)
}

// The rebalancer does not freeze a shard that is too large. It thaws a shard that exceeded the
// limit just before the freeze.
func TestMergeOfGrowingShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var frozen, grown atomic.Bool
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			o.Node = func(_ int, o *cluster.Options) {
				o.MaxMergeBytes = 10_000
				o.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
					return shard.IndependentStores(func(id meta.ShardID) (shard.Store, error) {
						s, err := kv.New(kv.Options{FS: fs, Dir: fs.PathJoin(dir, fmt.Sprint(id))})
						return growingStore{s, &frozen, &grown}, err
					}), nil
				}
			}
		})
		left := createSingleShard(t, l)
		ctx := within(t, time.Minute)
		right, err := l.Node(1).Split(ctx, "m")
		require.NoError(t, err)
		require.NoError(t, write(ctx, l.Node(1), "z", strings.Repeat("x", 10_000)))
		await(t, l, "no move", isStable)
		move, err := l.Node(1).Propose(ctx, &meta.Begin{Shard: left, Kind: meta.MoveMerge, Other: right, Why: meta.Requested})
		require.NoError(t, err)
		require.Eventually(t, func() bool { return shardHeaders(l, right)[0].Over == move.ID }, time.Minute, time.Millisecond, "the merge is not given up")
		require.False(t, frozen.Load())
		require.NoError(t, write(ctx, l.Node(1), "z", "v"))

		var large *cluster.TooLargeError
		require.ErrorAs(t, l.Node(1).Merge(ctx, left), &large)
		require.Equal(t, right, large.Shard)
		require.True(t, grown.Load())
		await(t, l, "no move", isStable)
		require.NoError(t, write(ctx, l.Node(1), "z", "w"))
		for _, h := range shardHeaders(l, left) {
			require.Equal(t, "m", h.Span.End)
		}
	})
}
