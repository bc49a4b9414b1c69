package cluster_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A call without a deadline ends when its node falls silent for good.
func TestCallToSilentNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withNetworkDelay(map[string]cluster.Handler{
			"hang": func(ctx context.Context, _ *cluster.Request) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() },
		}))
		leader, other := leaderAndFollower(t, l)
		ended := make(chan error, 1)
		go func() {
			_, err := other.Call(t.Context(), "hang", "k", nil)
			ended <- err
		}()
		time.Sleep(time.Second)
		isolate(l, leader)
		require.ErrorIs(t, <-ended, consensus.ErrUnknown)
		_, err := other.Call(t.Context(), "get", "k", nil) // served by the next leader
		require.NoError(t, err)
		_, err = other.CallNode(t.Context(), leader.ID(), "any", nil)
		require.ErrorAs(t, err, new(*cluster.SilentError), "further calls are refused")
		l.Network().Heal()
		time.Sleep(time.Second)
		_, err = other.CallNode(t.Context(), leader.ID(), "any", nil)
		require.ErrorIs(t, err, transport.ErrNoService, "the node answers again")
	})
}

// A silent node is logged as reachable only when its heartbeats resume, not when this node stops monitoring it.
func TestReachabilityLog(t *testing.T) {
	t.Parallel()
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var log lockedBuffer
			l := newCluster(t, 2, func(o *cluster.LocalOptions) {
				withNetworkDelay(nil)(o)
				inner := o.Node
				o.Node = func(i int, o *cluster.Options) {
					inner(i, o)
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				}
			})
			_, err := l.Node(1).CallNode(t.Context(), 2, "any", nil) // node 1 shares no group with node 2, and now monitors it
			require.ErrorIs(t, err, transport.ErrNoService)
			time.Sleep(time.Second) // until node 1 has heard node 2's heartbeats
			isolate(l, l.Node(2))
			time.Sleep(5 * time.Second) // until node 1 finds it unreachable
			require.Contains(t, log.String(), "peer is unreachable")
			if returns {
				l.Network().Heal()
			}
			time.Sleep(20 * time.Second) // long enough for node 1 to log a recovery, if it sees one
			require.Equal(t, returns, strings.Contains(log.String(), `peer is reachable again" node=1`), log.String())
		})
	}
}

// A lockedBuffer collects the log of several goroutines.
type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// A call to a live node may take any time.
func TestSlowCall(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		length := 90 * time.Second // idle nodes cost CPU time in virtual time too
		if harness.CurrentMode() == harness.ModeStandard {
			length = 10 * time.Minute
		}
		l := newCluster(t, 3, withNetworkDelay(map[string]cluster.Handler{
			"slow": func(context.Context, *cluster.Request) ([]byte, error) {
				time.Sleep(length)
				return []byte("done"), nil
			},
		}))
		_, other := leaderAndFollower(t, l)
		b, err := other.Call(t.Context(), "slow", "k", nil)
		require.NoError(t, err)
		require.Equal(t, "done", string(b))
	})
}

// A node without a majority of a shard's nodes returns an error that names the missing ones,
// instead of waiting.
func TestUnavailableShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withNetworkDelay(nil))
		leader, other := leaderAndFollower(t, l)
		for _, n := range []*cluster.Node{leader, other} {
			require.NoError(t, n.Available("k"))
			isolate(l, n)
			time.Sleep(time.Second) // until its lease has expired
			_, err := n.Call(t.Context(), "get", "k", nil)
			for errors.Is(err, consensus.ErrUnknown) { // a call was in flight to a node that fell silent
				_, err = n.Call(t.Context(), "get", "k", nil)
			}
			var missing *cluster.UnavailableError
			require.ErrorAs(t, err, &missing)
			require.ErrorIs(t, err, consensus.ErrRejected)
			require.Len(t, missing.Nodes, 3)
			require.Len(t, missing.Missing, 2)
			require.ErrorAs(t, n.Available("k"), &missing)
			r, err := n.Replica(missing.Shard)
			require.NoError(t, err)
			require.ErrorAs(t, r.ReadIndex(t.Context()), &missing)
			_, err = n.CreateShard(t.Context(), cluster.ShardSpec{})
			require.ErrorAs(t, err, &missing)
			_, err = n.Split(t.Context(), "x")
			require.ErrorAs(t, err, &missing)
			l.Network().Heal()
			_, err = n.Call(within(t, time.Minute), "get", "k", nil)
			for err != nil { // until the other nodes can be heard
				time.Sleep(100 * time.Millisecond)
				_, err = n.Call(within(t, time.Minute), "get", "k", nil)
			}
		}
	})
}
