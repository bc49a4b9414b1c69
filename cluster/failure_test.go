package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A node that restarts within DeadAfter is never declared dead, and its replicas are not replaced.
func TestRestartWithinDeadAfter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			fastDetection(o)
			inner := o.Node
			o.Node = func(i int, o *cluster.Options) { inner(i, o); o.DeadAfter = time.Hour }
		})
		victim := l.Node(3).ID()
		l.Crash(3)
		await(t, l, "the node to be suspect", hasCondition(victim, meta.Suspect))
		// By default it would be declared dead after eight intervals.
		sent := func() uint64 { out, _ := l.Node(2).Traffic().Total(); return out.Messages }
		until := sent() + 50
		require.Eventually(t, func() bool { return sent() > until }, time.Minute, 5*time.Millisecond)
		await(t, l, "the node to stay suspect", hasCondition(victim, meta.Suspect))
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		await(t, l, "the node to be live again", hasCondition(victim, meta.Live))
	})
}

// hasNoDataOn returns the condition that a node has no replica, except of the meta group.
func hasNoDataOn(node consensus.NodeID) func(*meta.State) bool {
	return func(s *meta.State) bool {
		for _, sh := range s.Shards() {
			if _, ok := sh.On(node); ok && sh.ID != meta.MetaShard {
				return false
			}
		}
		return true
	}
}

// A crashed node is declared dead and its replicas are replaced. When it comes back it is live
// under another epoch.
func TestReplicasReplacedAfterCrash(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 5, fastDetection)
		ids := createShards(t, l, 6)
		await(t, l, "all replicas", isStable)
		victim := l.Node(3).ID()
		l.Crash(3)
		await(t, l, "the node to be dead", hasCondition(victim, meta.Dead))
		await(t, l, "repair", hasNoDataOn(victim))
		for _, id := range ids {
			put(t, l, id, "k", "v")
		}
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).Joined(within(t, time.Minute)))
		await(t, l, "the node to be live again", hasCondition(victim, meta.Live))
		await(t, l, "all replicas", isStable)
	})
}

// A node that learns of a new shard only after the other members have started still gets its
// replica.
func TestReplicaCreatedAfterOthersStarted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			fastDetection(o)
			node := o.Node
			o.Node = func(i int, o *cluster.Options) {
				node(i, o)
				o.Interval = time.Second // else it is declared dead before the shard is created
			}
		})
		await(t, l, "all replicas", isStable)
		late := l.Node(3)
		if late.Host().Leader(1).Node == late.ID() {
			late = l.Node(2)
		}
		isolate(l, late)
		maker := l.Node(1)
		if maker == late {
			maker = l.Node(2)
		}
		id, err := maker.CreateShard(within(t, time.Minute), cluster.ShardSpec{})
		require.NoError(t, err)
		_, err = late.Host().Status(consensus.GroupID(id))
		require.Error(t, err, "the node has the shard already")
		l.Network().Heal()
		require.Eventually(t, func() bool {
			st, err := late.Host().Status(consensus.GroupID(id))
			return err == nil && st.Applied > 0
		}, 20*time.Second, time.Millisecond)
		put(t, l, id, "k", "v")
	})
}

// When the leader of the meta group crashes, the next one continues its moves.
func TestMetaLeaderCrashes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 5, fastDetection)
		createShards(t, l, 4)
		await(t, l, "all replicas", isStable)
		leader := l.Node(1).Host().Leader(1).Node
		require.NotZero(t, leader)
		for i := range 5 {
			if l.Node(i+1).ID() == leader {
				l.Crash(i + 1)
				break
			}
		}
		await(t, l, "the node to be dead", hasCondition(leader, meta.Dead))
		await(t, l, "repair", hasNoDataOn(leader))
	})
}

// A node that only the leader of the meta group cannot hear stays live.
func TestAsymmetricPartition(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 5, fastDetection)
		leader := l.Node(1).Host().Leader(1).Node
		var deaf *cluster.Node
		for _, n := range l.Nodes() {
			if n.ID() != leader {
				deaf = n
			}
		}
		l.Network().Cut(deaf.ID(), leader)
		deadline := time.Now().Add(2 * time.Second)
		for time.Now().Before(deadline) {
			for _, n := range l.Nodes() {
				s, _ := n.View()
				node, ok := s.Node(deaf.ID())
				require.True(t, ok)
				if n.Host().Leader(1).Node == leader { // a new leader may hear it
					require.Equal(t, meta.Live, node.Condition)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		l.Network().Heal()
		require.NoError(t, deaf.Err())
	})
}

// Without a majority of the meta group only changes of the cluster stop. Reads, writes, leases,
// failover of a shard and the restart of a node continue.
func TestMetaGroupUnavailable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 5, func(o *cluster.LocalOptions) { fastDetection(o); o.Network = transport.NetworkOptions{Seed: 1} })
		ids := createShards(t, l, 4)
		await(t, l, "all replicas", isStable)
		s, _ := l.Node(1).View()
		m, _ := s.Shard(meta.MetaShard)
		require.Len(t, m.Members, 5)
		// Destroy the replicas of the meta group, but keep the nodes running.
		for _, n := range l.Nodes()[:3] {
			require.NoError(t, n.Host().Destroy(1))
		}
		ctx := within(t, 300*time.Millisecond)
		err := l.Node(1).Decommission(ctx, l.Node(5).ID())
		require.Error(t, err)
		for _, id := range ids {
			put(t, l, id, "k", "v")
		}
		var victim int
		for i, n := range l.Nodes() {
			if n.Host().Leader(consensus.GroupID(ids[0])).Node == n.ID() {
				victim = i + 1
			}
		}
		require.NotZero(t, victim)
		l.Crash(victim)
		put(t, l, ids[0], "k", "w") // another replica leads
		require.NoError(t, l.Start(within(t, time.Minute), victim))
		for _, id := range ids {
			put(t, l, id, "k", "x")
		}
		for _, n := range l.Nodes() {
			_, age := n.View()
			require.False(t, age >= 0 && age < 100*time.Millisecond, "the view of node %d counts as current", n.ID())
		}
	})
}

// On an overloaded machine no node is declared dead or considers itself stalled, and a node that
// crashes afterwards is still detected. In the long-running mode this takes ten minutes.
func TestOverloadedMachine(t *testing.T) {
	length := time.Duration(slowtest.Rounds(20, 50)) * 20 * time.Millisecond // in heartbeats, of which DeadAfter has eight
	switch harness.CurrentMode() {
	case harness.ModeLongRunning:
		length = 10 * time.Minute
	case harness.ModeStandard:
		length = 10 * time.Second
	}
	nodes := slowtest.Rounds(5, 20)
	if raceEnabled {
		nodes = 5 // the heartbeats of more nodes alone would overload the machine
	}
	l := newCluster(t, nodes, fastDetection)
	ids := createShards(t, l, 10)
	await(t, l, "all replicas", isStable)
	stop := loadProcessors(4)
	defer stop()
	elections := func() (sum uint64) {
		for _, n := range l.Nodes() {
			sum += n.Host().Stats().Elections
		}
		return sum
	}
	before, writes, slowest := elections(), 0, time.Duration(0)
	for began := time.Now(); time.Since(began) < length; writes++ {
		start := time.Now()
		put(t, l, ids[writes%len(ids)], "k", "v")
		slowest = max(slowest, time.Since(start))
	}
	for _, n := range l.Nodes() {
		s, _ := n.View()
		require.NoError(t, n.Err())
		require.Zero(t, n.Host().Stats().Stalls, "node %d", n.ID())
		for _, at := range s.Nodes() {
			require.Equal(t, uint64(1), at.Epoch)
			require.NotEqual(t, meta.Dead, at.Condition)
		}
	}
	t.Logf("%d writes, the slowest in %v, %d elections", writes, slowest, elections()-before)
	victim := l.Node(nodes).ID()
	stop()
	l.Crash(nodes)
	await(t, l, "the node to be dead", hasCondition(victim, meta.Dead))
}

// A node that cannot write its log stops and returns the reason, for its supervisor.
func TestNodeStopsOnLogError(t *testing.T) {
	var full atomic.Bool
	n, err := startNode(t, func(o *cluster.Options) {
		o.Init = 7
		o.FS = withFailingLog(o.FS, &full)
	})
	require.NoError(t, err)
	full.Store(true)
	_, err = n.CreateShard(within(t, time.Minute), cluster.ShardSpec{})
	require.Error(t, err)
	<-n.Done()
	require.ErrorIs(t, n.Err(), errorfs.ErrInjected)
	_ = n.Close() // may return the error of the disk
}

// withFailingLog returns a file system on which writes to the Raft log fail while full is set.
func withFailingLog(fs vfs.FS, full *atomic.Bool) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && strings.Contains(op.Path, "node/log") {
			return errorfs.ErrInjected
		}
		return nil
	}))
}

// A node without replicas stops too. Otherwise the cluster would try for ever to give it one.
func TestNodeWithoutReplicasStopsOnLogError(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var full atomic.Bool
		l := newCluster(t, 2, func(o *cluster.LocalOptions) {
			o.Node = func(i int, o *cluster.Options) {
				if i == 2 {
					o.FS = withFailingLog(o.FS, &full)
				}
			}
		})
		defer l.Crash(2) // Close may return the error of the disk
		n := l.Node(2)
		require.Empty(t, n.Host().Groups())
		full.Store(true)
		_, err := l.Node(1).CreateShard(within(t, time.Second), cluster.ShardSpec{Want: 2})
		require.Error(t, err)
		select {
		case <-n.Done():
		default:
			require.Fail(t, "the node still runs")
		}
		require.ErrorIs(t, n.Err(), errorfs.ErrInjected)
	})
}

// A node that can only write its log stops as well. Otherwise its replicas would be replaced on it
// again and again.
func TestNodeStopsOnStoreError(t *testing.T) {
	var full atomic.Bool
	n, err := startNode(t, func(o *cluster.Options) {
		o.Init = 7
		open := o.Stores
		o.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
			s, err := open(fs, dir)
			return &fillingStores{s, &full}, err
		}
	})
	require.NoError(t, err)
	require.NoError(t, n.Err())
	full.Store(true)
	<-n.Done()
	require.ErrorIs(t, n.Err(), errFull)
}

var errFull = errors.New("full")

// fillingStores fail once full is set.
type fillingStores struct {
	shard.Stores
	full *atomic.Bool
}

func (s *fillingStores) Err() error {
	if s.full.Load() {
		return errFull
	}
	return nil
}

// A failingStore fails once, in one shard.
type failingStore struct {
	*kv.Machine
	fail *atomic.Bool
}

func (s failingStore) Apply(b *consensus.Batch, results []consensus.Result) error {
	if len(b.Commands) > 0 && s.fail.CompareAndSwap(true, false) {
		return errors.New("the store is broken")
	}
	return s.Machine.Apply(b, results)
}

// A replica that stopped after an error is replaced although its node lives, and on the same node
// if there is no other.
func TestStoppedReplicaIsReplaced(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var fail atomic.Bool
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			fastLoadReports(o)
			inner := o.Node
			o.Node = func(i int, o *cluster.Options) {
				inner(i, o)
				if i == 3 {
					o.Stores = kvStores(func(m *kv.Machine) shard.Store { return failingStore{m, &fail} })
				}
			}
		})
		id := createSingleShard(t, l)
		await(t, l, "all replicas", isStable)
		moveLeader(t, l, id, l.Node(1))
		n, g := l.Node(3), consensus.GroupID(id)
		first, err := n.Host().Status(g)
		require.NoError(t, err)
		fail.Store(true)
		for i := range 100 {
			require.NoError(t, write(within(t, time.Minute), l.Node(1), fmt.Sprint(i), "v"))
		}
		require.Eventually(t, func() bool {
			st, err := n.Host().Status(g)
			return err == nil && st.Err == nil && st.Replica > first.Replica && len(st.Voters) == 3
		}, 20*time.Second, time.Millisecond)
		await(t, l, "all replicas again", isStable)
		moveLeader(t, l, id, n)
		value, err := read(within(t, time.Minute), n, "99")
		require.NoError(t, err)
		require.Equal(t, "v", value)
	})
}
