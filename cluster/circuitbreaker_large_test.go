package cluster_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A largeCluster has so many nodes that they do not monitor all that they call.
type largeCluster struct {
	*cluster.Local
	shard    *meta.Shard
	leader   *cluster.Node
	stranger *cluster.Node // has no replica, and knows the leader
}

func newLargeCluster(t *testing.T) largeCluster {
	l := largeCluster{Local: newCluster(t, 10, withNetworkDelay(map[string]cluster.Handler{
		"hang": func(ctx context.Context, _ *cluster.Request) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() },
		"slow": func(context.Context, *cluster.Request) ([]byte, error) {
			time.Sleep(300 * time.Millisecond) // longer than a heartbeat interval, as under overload
			return nil, nil
		},
	}))}
	id := createSingleShard(t, l.Local)
	s, _ := l.Node(1).View()
	l.shard, _ = s.Shard(id)
	group, _ := s.Shard(meta.MetaShard)
	for _, n := range l.Nodes() {
		if !slices.ContainsFunc(slices.Concat(l.shard.Members, group.Members), func(m meta.Member) bool { return m.Node == n.ID() }) {
			l.stranger = n
		}
	}
	_, err := l.stranger.Call(within(t, time.Minute), "get", "k", nil)
	require.NoError(t, err)
	l.leader, _ = leaderOf(l.Local, id)
	time.Sleep(2 * time.Second) // until the monitoring of the start has ended
	return l
}

// Calls that are answered promptly cause no heartbeats, and their breaker is removed after the last one.
func TestPromptCallsNeedNoHeartbeats(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newLargeCluster(t)
		for range 100 {
			_, err := l.stranger.Call(t.Context(), "get", "k", nil)
			require.NoError(t, err)
			require.False(t, l.stranger.Host().HearsFrom(l.leader.ID()))
			time.Sleep(10 * time.Millisecond)
		}
		require.True(t, l.stranger.HasBreaker(l.leader.ID()))
		time.Sleep(11 * time.Second)
		require.False(t, l.stranger.HasBreaker(l.leader.ID()))
	})
}

// While all calls are slow, as under overload, they cause no heartbeats either. A call that hangs meanwhile still ends when its node is silent.
func TestSlowCallsNeedNoHeartbeats(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newLargeCluster(t)
		for i := range 40 {
			_, err := l.stranger.Call(t.Context(), "slow", "k", nil)
			require.NoError(t, err)
			require.False(t, i >= 30 && l.stranger.Host().HearsFrom(l.leader.ID()), "call %d", i)
		}
		l.Network().Cut(l.stranger.ID(), l.leader.ID())
		l.Network().Cut(l.leader.ID(), l.stranger.ID())
		ctx := within(t, 4*time.Second)
		_, err := l.stranger.Call(ctx, "hang", "k", nil)
		require.Error(t, err)
		require.NoError(t, ctx.Err())
	})
}

// A node owes no heartbeats while neither side monitors the other. Callers would otherwise avoid a healthy leader as late.
func TestPauseInMonitoringIsNoSilence(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newLargeCluster(t)
		const step = 10 * time.Millisecond
		watch := func(length time.Duration) {
			for range length / step {
				time.Sleep(step) // virtual time: lateness can last for one tick only
				_, isLeaderLate, _ := l.stranger.Silence(l.leader.ID())
				_, isStrangerLate, _ := l.leader.Silence(l.stranger.ID())
				require.False(t, isLeaderLate || isStrangerLate)
			}
		}
		for pause := step; pause < 500*time.Millisecond; pause += step {
			for _, pair := range [][2]*cluster.Node{{l.stranger, l.leader}, {l.stranger, l.leader}, {l.leader, l.stranger}} {
				pair[0].Host().MonitorNode(pair[1].ID(), true)
				watch(200 * time.Millisecond)
				pair[0].Host().MonitorNode(pair[1].ID(), false)
				watch(pause)
			}
		}
	})
}

// A call to a node that is not monitored ends when that falls silent: before the call, or long after it began.
func TestCallToSilentStranger(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{0, 15 * time.Second} {
		virtualtime.Run(t, after.String(), func(t *testing.T) {
			l := newLargeCluster(t)
			ended := make(chan error, 1)
			go func() {
				_, err := l.stranger.Call(t.Context(), "hang", "k", nil)
				ended <- err
			}()
			time.Sleep(after + time.Millisecond)
			isolate(l.Local, l.leader)
			time.Sleep(1400 * time.Millisecond) // three lease durations, and three intervals to notice
			require.Len(t, ended, 1)
			require.ErrorIs(t, <-ended, consensus.ErrUnknown)
		})
	}
}

// A request does not wait for a leader that the meta group has found unreachable.
func TestCallAvoidsSuspectedStranger(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newLargeCluster(t)
		isolate(l.Local, l.leader)
		time.Sleep(3 * time.Second)
		_, err := l.stranger.CallNode(within(t, time.Millisecond), l.leader.ID(), "any", nil)
		require.ErrorAs(t, err, new(*cluster.SilentError))
		time.Sleep(10 * time.Second) // until it is no longer monitored
		_, err = l.stranger.Call(within(t, 100*time.Millisecond), "get", "k", nil)
		require.NoError(t, err)
	})
}

// A request fails with the names of the missing nodes although none of them was monitored.
func TestUnavailableShardOfStrangers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newLargeCluster(t)
		for i := range l.Dirs() {
			if on, ok := l.shard.On(l.Node(i + 1).ID()); ok && on != l.shard.Members[0] {
				l.Crash(i + 1)
			}
		}
		time.Sleep(time.Second) // until the lease has expired
		_, err := l.stranger.Call(within(t, 5*time.Second), "get", "k", nil)
		for errors.Is(err, consensus.ErrUnknown) { // a call was in flight
			_, err = l.stranger.Call(within(t, 5*time.Second), "get", "k", nil)
		}
		var missing *cluster.UnavailableError
		require.ErrorAs(t, err, &missing)
		require.Len(t, missing.Missing, 2)
	})
}
