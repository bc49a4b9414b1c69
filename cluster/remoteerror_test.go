package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// The error of a handler on another node keeps its kind, and never says that the caller's node has stopped.
func TestErrorsKeepTheirKind(t *testing.T) {
	errRegistered := errors.New("the registered error")
	kinds := []error{consensus.ErrRejected, consensus.ErrUnknown, errRegistered, consensus.ErrClosed, context.Canceled}
	virtualtime.Test(t, func(t *testing.T) {
		var failure error
		l := newNumberedCluster(t, 3, func(_ int, o *cluster.Options) {
			o.Errors = []error{errRegistered}
			o.Services["fail"] = func(context.Context, *cluster.Request) ([]byte, error) { return nil, failure }
			o.NodeServices = map[string]cluster.NodeHandler{"fail": func(context.Context, consensus.NodeID, []byte) ([]byte, error) { return nil, failure }}
		})
		leader, other := leaderAndFollower(t, l)
		for _, c := range []struct{ sent, want error }{
			{errors.New("the command was rejected: malformed"), nil},
			{fmt.Errorf("in detail: %w", errRegistered), errRegistered},
			{fmt.Errorf("%w: %w", context.Canceled, consensus.ErrRejected), consensus.ErrRejected},
			{errors.Join(consensus.ErrRejected, consensus.ErrUnknown), consensus.ErrUnknown},
			{fmt.Errorf("store: %w", consensus.ErrClosed), consensus.ErrUnknown},
		} {
			failure = c.sent
			_, ofNode := other.CallNode(t.Context(), leader.ID(), "fail", nil)
			_, ofShard := other.Call(within(t, 2500*time.Microsecond), "fail", "k", nil) // ends between two attempts
			for _, err := range []error{ofNode, ofShard} {
				require.ErrorContains(t, err, c.sent.Error())
				for _, kind := range kinds {
					require.Equal(t, errors.Is(kind, c.want), errors.Is(err, kind), "%q: %v", kind, err)
				}
			}
		}
	})
}

// Calls at a node that has stopped say so, and not that the caller has cancelled them.
func TestCallsAtStoppedNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, neverDead)
		_, n := leaderAndFollower(t, l)
		require.NoError(t, n.Close())
		ctx := within(t, time.Minute)
		_, call := n.Call(ctx, "get", "k", nil)
		_, propose := n.Propose(ctx, &meta.Want{Shard: meta.MetaShard, Want: 3})
		_, latest := n.Latest(ctx)
		for _, err := range []error{call, propose, latest} {
			require.ErrorIs(t, err, consensus.ErrClosed)
			require.NotErrorIs(t, err, context.Canceled)
		}
	})
}
