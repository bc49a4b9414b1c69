package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A node with an id in its certificate joins even if an earlier attempt got that id and its folder
// was lost before the first start.
func TestJoinAfterFolderWasLostBeforeStart(t *testing.T) {
	l := newCluster(t, 1, func(o *cluster.LocalOptions) { o.TCP = true })
	_, err := l.Node(1).Propose(within(t, 20*time.Second), &meta.Join{
		Cluster: 1, Request: 1000, Node: 9, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}},
	})
	require.NoError(t, err)
	n, err := startNode(t, func(o *cluster.Options) { o.Node, o.Join = 9, []string{l.Node(1).Address()} })
	require.NoError(t, err)
	require.NoError(t, n.Joined(within(t, 20*time.Second)))
	require.Equal(t, consensus.NodeID(9), n.ID())
}

// A replica may have voted before the cluster recorded it as a member. So a node that lost its
// folder uses none of the replica ids that were given out by then.
func TestRejoinedNodeCreatesNoFormerReplica(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, nil)
		state, err := l.Node(1).Await(within(t, 20*time.Second), func(s *meta.State) bool {
			sh, ok := s.Shard(meta.MetaShard)
			return ok && len(sh.Members) == 3 && isStable(s)
		})
		require.NoError(t, err)
		sh, _ := state.Shard(meta.MetaShard)
		for _, n := range state.Nodes() {
			require.True(t, cluster.LostReplica(state, n.ID, sh, sh.Replicas), "node %d", n.ID)
			require.False(t, cluster.LostReplica(state, n.ID, sh, sh.Replicas+1), "node %d", n.ID)
		}
	})
}

// withCertificateID gives nodes fixed ids, as certificates do.
func withCertificateID(i int, o *cluster.Options) { o.Node = consensus.NodeID(i) }

// A node that rejoins with an empty folder reports its lost replicas at once, so that the shards do
// not look complete.
func TestLostReplicasAreReported(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, id := newClusterWithFolders(t, withCertificateID)
		before := map[string]bool{}
		for _, sh := range l.Node(1).Status(within(t, time.Minute)).Shards {
			for _, m := range sh.Members {
				before[sh.Span+m] = true
			}
		}
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.EqualValues(t, 3, l.Node(3).ID())
		for _, sh := range l.Node(3).Status(within(t, time.Minute)).Shards {
			complete := len(sh.Members) == 3
			for _, m := range sh.Members {
				complete = complete && before[sh.Span+m]
			}
			if complete { // its third replica was lost
				require.NotEmpty(t, sh.Stopped, sh.Span)
			}
		}
		await(t, l, "three replicas of all", isStable)
		put(t, l, id, "k", "w")
	})
}

// CatchUp on a node that rejoined with an empty folder returns only when its lost replicas were
// replaced. Then the next node may be stopped.
func TestCatchUpWaitsForLostReplicas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, _ := newClusterWithFolders(t, withCertificateID)
		before := map[meta.ShardID]consensus.ReplicaID{}
		state, _ := l.Node(1).View()
		for _, sh := range state.Shards() {
			m, _ := sh.On(3)
			before[sh.ID] = m.Replica
		}
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).CatchUp(within(t, time.Minute)))
		state, _ = l.Node(3).View()
		for _, sh := range state.Shards() {
			m, on := sh.On(3)
			require.True(t, on, "shard %d", sh.ID)
			require.False(t, m.Learner, "shard %d", sh.ID)
			require.Greater(t, m.Replica, before[sh.ID], "shard %d", sh.ID)
		}
	})
}

// heldStores create no store for shards above an id, until that is reset to 0.
type heldStores struct {
	shard.Stores
	above *atomic.Uint64
}

func (s heldStores) Store(id meta.ShardID) (shard.Store, error) {
	if above := s.above.Load(); above != 0 && uint64(id) > above {
		return nil, errors.New("the store is held back")
	}
	return s.Stores.Store(id)
}

// newClusterWithLostFolder returns three nodes with a shard. The third one is stopped and has lost its disk. above controls its
// heldStores.
func newClusterWithLostFolder(t *testing.T) (l *cluster.Local, id meta.ShardID, above *atomic.Uint64) {
	above = new(atomic.Uint64)
	l, slots, id := newClusterWithFolders(t, func(i int, o *cluster.Options) {
		withCertificateID(i, o)
		neverDead(i, o)
		if open := o.Stores; i == 3 {
			o.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
				s, err := open(fs, dir)
				return heldStores{s, above}, err
			}
		}
	})
	moveLeader(t, l, id, l.Node(1))
	l.Crash(3)
	slots[2].FS = vfs.NewMem()
	return l, id, above
}

// CatchUp also waits for a lost replica that was removed before the call, and is not replaced yet.
func TestCatchUpWaitsForRemovedReplica(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, id, above := newClusterWithLostFolder(t)
		lost, _ := shardRecord(t, l, id).On(3)
		above.Store(uint64(id) - 1)
		ctx := within(t, time.Minute)
		require.NoError(t, l.Start(ctx, 3))
		await(t, l, "the removal", func(s *meta.State) bool {
			sh, _ := s.Shard(id)
			m, _ := sh.On(3)
			return m.Replica != lost.Replica
		})
		require.ErrorContains(t, l.Node(3).CatchUp(within(t, 5*time.Second)), "is not replaced")
		above.Store(0)
		require.NoError(t, l.Node(3).CatchUp(ctx))
	})
}

// A node that is cut off does not take its shards for lost. Its view was confirmed a moment after the last heartbeats of its peers.
func TestCatchUpWaitsWhileCutOff(t *testing.T) {
	t.Parallel()
	for delay := time.Duration(0); delay < 200*time.Millisecond; delay += 50 * time.Millisecond {
		virtualtime.Run(t, delay.String(), func(t *testing.T) {
			l, id, above := newClusterWithLostFolder(t)
			above.Store(uint64(id) - 1)
			require.NoError(t, l.Start(within(t, time.Minute), 3))
			time.AfterFunc(time.Second+delay, func() { l.Network().Partition([]consensus.NodeID{1, 2}, []consensus.NodeID{3}) })
			require.ErrorContains(t, l.Node(3).CatchUp(within(t, 6*time.Second)), "is not replaced")
		})
	}
}

// A split copies a lost replica to the new shard. CatchUp waits for that one too, although the split is later than the call.
func TestCatchUpWaitsForShardSplitMeanwhile(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, id, above := newClusterWithLostFolder(t)
		above.Store(uint64(id))
		ctx := within(t, time.Minute)
		require.NoError(t, l.Start(ctx, 3))
		caughtUp := make(chan error, 1)
		go func() { caughtUp <- l.Node(3).CatchUp(ctx) }()
		synctest.Wait()
		_, err := l.Node(1).Split(ctx, "m")
		require.NoError(t, err)
		time.Sleep(5 * time.Second) // the other lost replicas are replaced
		require.Empty(t, caughtUp)
		above.Store(0)
		require.NoError(t, <-caughtUp)
	})
}

// The first node rejoins with an empty directory, and stops before the cluster has recorded that start. With Init it then
// continues in that cluster, and creates no second meta group.
func TestRejoinedFirstNodeFoundsNoCluster(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var join []string
		l, slots, id := newClusterWithFolders(t, func(i int, o *cluster.Options) {
			withCertificateID(i, o)
			if join != nil {
				o.Init, o.Join = 0, join
				o.Stores = func(vfs.FS, string) (shard.Stores, error) { return nil, errFull }
			}
		})
		l.Crash(1)
		slots[0].FS = vfs.NewMem()
		ctx := within(t, time.Minute)
		join = []string{l.Node(2).Address()}
		require.ErrorIs(t, l.Start(ctx, 1), errFull)

		join = nil
		require.NoError(t, l.Start(ctx, 1))
		if st, err := l.Node(1).Host().Status(consensus.GroupID(meta.MetaShard)); err == nil {
			require.NotEqual(t, 1, len(st.Voters), "the node has a meta group of its own")
		}
		require.NoError(t, l.Node(1).Joined(ctx))
		require.NoError(t, l.Node(1).CatchUp(ctx))
		_, member := shardRecord(t, l, id).On(1)
		require.True(t, member)
	})
}

// A node that rejoins waits until its former process is suspect, however long the failure detector takes.
func TestRejoinWaitsForSlowFailureDetector(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, _ := newClusterWithFolders(t, func(i int, o *cluster.Options) {
			withCertificateID(i, o)
			o.Interval = 3 * time.Second
		})
		moveLeader(t, l, meta.MetaShard, l.Node(1))
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).Joined(within(t, time.Minute)))
	})
}

// A staleWire gives a node an address, and answers its first request for the cluster's state with an old one.
type staleWire struct {
	cluster.Wire
	address string
	state   *meta.State
}

func (w *staleWire) Open(id uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	tr, address, err := w.Wire.Open(id, node, resolve)
	if state := w.state; state != nil {
		w.state = nil
		return staleTransport{tr, state}, w.address, err
	}
	return tr, address, err
}

type staleTransport struct {
	transport.Transport
	state *meta.State
}

func (s staleTransport) Call(ctx context.Context, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	if service == "cluster.watch" {
		d := s.state.Whole()
		return d.Append(nil), nil
	}
	return s.Transport.Call(ctx, to, service, req)
}

// A new node joins at the address of a removed one, although the member that it asks first has not seen the removal.
func TestJoinAtAddressOfRemovedNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var wire staleWire
		l := newCluster(t, 2, func(o *cluster.LocalOptions) {
			o.Node = func(i int, o *cluster.Options) {
				if i == 3 {
					wire.Wire, o.Wire = o.Wire, &wire
				}
			}
		})
		ctx, removed := within(t, time.Minute), l.Node(2).ID()
		wire.address = l.Node(2).Address()
		wire.state, _ = l.Node(1).View()
		require.NoError(t, l.Node(1).Decommission(ctx, removed))
		l.Crash(2)
		require.NoError(t, l.Node(1).Remove(ctx, removed))
		require.NoError(t, l.Add(ctx))
		require.Greater(t, l.Node(3).ID(), removed)
	})
}

// A node that has rejoined does not wait for a replica that it cannot get.
func TestCatchUpIgnoresShardsOfOtherDomains(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, id := newClusterWithFolders(t, func(i int, o *cluster.Options) {
			withCertificateID(i, o)
			o.Profile.Locality = []string{fmt.Sprint("rack", i)}
		})
		ctx := within(t, time.Minute)
		for want := 1; want <= 2; want++ {
			_, err := l.Node(1).Propose(ctx, &meta.Want{Shard: id, Want: want, Require: []string{"rack1"}})
			require.NoError(t, err)
			require.Eventually(t, func() bool { return len(shardRecord(t, l, id).Members) == 1 }, time.Minute, 100*time.Millisecond)
		}
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(ctx, 3))
		require.NoError(t, l.Node(3).CatchUp(ctx))
	})
}
