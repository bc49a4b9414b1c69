package cluster_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A request with an unknown outcome is not retried, even if its error also wraps ErrRejected.
func TestUnknownOutcomeIsNotRetried(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			o.Node = func(_ int, o *cluster.Options) {
				o.Services["odd"] = func(context.Context, *cluster.Request) ([]byte, error) {
					asked.Add(1)
					return nil, fmt.Errorf("%w: %w", consensus.ErrRejected, consensus.ErrUnknown)
				}
			}
		})
		createSingleShard(t, l)
		for i, n := range l.Nodes() { // one of them leads the shard
			_, err := n.Call(within(t, 20*time.Second), "odd", "k", nil)
			require.ErrorIs(t, err, consensus.ErrUnknown)
			require.EqualValues(t, i+1, asked.Load())
		}
	})
}

// A call that is refused for long is retried less and less often.
func TestCallBacksOff(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		asked := 0
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			o.Node = func(_ int, o *cluster.Options) {
				o.Services["busy"] = func(context.Context, *cluster.Request) ([]byte, error) {
					asked++
					return nil, consensus.ErrRejected
				}
			}
		})
		createSingleShard(t, l)
		_, err := l.Node(1).Call(within(t, time.Minute), "busy", "k", nil)
		require.ErrorIs(t, err, consensus.ErrRejected)
		require.Greater(t, asked, 10)
		require.Less(t, asked, 200)
	})
}

// A node that cannot hear the known leader asks another member.
func TestCallAvoidsSilentLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, func(o *cluster.LocalOptions) {
			o.Node = func(_ int, o *cluster.Options) { o.DeadAfter = time.Hour } // no replica is replaced
		})
		id := createSingleShard(t, l)
		var asker *cluster.Node
		for _, n := range l.Nodes() {
			if _, err := n.Replica(id); err != nil {
				asker = n
			}
		}
		ask := func() error {
			_, err := asker.Call(within(t, time.Second), "get", "k", []byte("k"))
			return err
		}
		require.Eventually(t, func() bool { return ask() == nil }, time.Minute, time.Millisecond)
		leader, _ := leaderOf(l, id)
		isolate(l, leader)
		time.Sleep(10 * time.Second) // long enough for an election
		require.NoError(t, ask())
	})
}

// After a split and a freeze, the known span of a shard is not larger than its real one. Otherwise
// a call for one key would fail with ErrSplit.
func TestRouteAfterSplitAndFreeze(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, nil)
		first, n := createSingleShard(t, l), l.Node(1)
		now, _ := n.Locate("7")
		require.Equal(t, first, now.Shard)
		s, _ := n.View()
		sh, ok := s.Shard(first)
		require.True(t, ok)
		for i, h := range []shard.Header{
			{Span: meta.Span{End: "5"}, Right: 98, Frozen: 7, Into: 97},    // the right neighbour is unknown
			{Span: meta.Span{End: "4"}, Right: first, Frozen: 7, Into: 97}, // the same with an older span
			{Span: meta.Span{Start: "1", End: "4"}, Right: 98},             //
			{Span: meta.Span{Start: "1", End: "4"}, Frozen: 7, Into: 97},   // no right neighbour
		} {
			h.Shard, h.Generation = first, sh.Generation+uint64(i)+1
			require.True(t, n.LearnRoute(&h))
			for _, key := range []string{"", "0", "3", "4", "5", "7"} {
				route, ok := n.Locate(key)
				require.True(t, ok)
				require.True(t, route.Span.Contains(key), "%q in %v", key, route.Span)
			}
		}
	})
}
