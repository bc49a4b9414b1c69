package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// These tests lose a node while others wait for it. They run in virtual time.

// newNumberedCluster starts a cluster whose node ids are their numbers, with a delay of 1 ms on each link.
func newNumberedCluster(t *testing.T, nodes int, change func(i int, o *cluster.Options)) *cluster.Local {
	return newCluster(t, nodes, func(o *cluster.LocalOptions) {
		o.Network.Default = transport.Link{Delay: time.Millisecond}
		o.Node = func(i int, o *cluster.Options) {
			withCertificateID(i, o)
			change(i, o)
		}
	})
}

func neverDead(_ int, o *cluster.Options) { o.DeadAfter = time.Hour }

func shardRecord(t *testing.T, l *cluster.Local, id meta.ShardID) *meta.Shard {
	s, err := l.Nodes()[0].Latest(within(t, time.Minute))
	require.NoError(t, err)
	sh, ok := s.Shard(id)
	require.True(t, ok)
	return sh
}

// An operation changes the shards [, m) and [m, ) through a node. It may fail or be given up.
type operation struct {
	name string
	// length is about how long it takes without a fault.
	length time.Duration
	run    func(ctx context.Context, n *cluster.Node, left *meta.Shard)
}

var operations = []operation{
	{"split", 40 * time.Millisecond, func(ctx context.Context, n *cluster.Node, _ *meta.Shard) { _, _ = n.Split(ctx, "g") }},
	{"merge", 80 * time.Millisecond, func(ctx context.Context, n *cluster.Node, left *meta.Shard) { _ = n.Merge(ctx, left.ID) }},
	{"create", 20 * time.Millisecond, func(ctx context.Context, n *cluster.Node, _ *meta.Shard) {
		_, _ = n.CreateShard(ctx, cluster.ShardSpec{Span: meta.Span{Start: "~"}})
	}},
	{"decommission", 150 * time.Millisecond, func(ctx context.Context, n *cluster.Node, left *meta.Shard) {
		_ = n.Decommission(ctx, left.Members[0].Node)
	}},
}

// Whichever node crashes or is cut off at whichever moment of an operation, all shards serve again, all moves end, and
// the node's replicas are replaced. The standard mode tries all cases, the others a sample.
func TestNodeLostDuringOperation(t *testing.T) {
	t.Parallel()
	const nodes, moments, sampleOneIn = 5, 16, 32
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	for _, op := range operations {
		cases := rng.Perm(2 * nodes * moments)
		if harness.CurrentMode() != harness.ModeStandard {
			cases = cases[:len(cases)/sampleOneIn]
		}
		for _, c := range cases {
			crash, victim, after := c%2 == 0, 1+c/2%nodes, op.length*time.Duration(c/2/nodes)/moments
			virtualtime.Run(t, fmt.Sprintf("%s/node=%d/crash=%t/after=%v", op.name, victim, crash, after), func(t *testing.T) {
				loseNodeDuring(t, newNumberedCluster(t, nodes, func(int, *cluster.Options) {}), op, victim, crash, after)
			})
		}
	}
}

func loseNodeDuring(t *testing.T, l *cluster.Local, op operation, victim int, crash bool, after time.Duration) {
	ctx, n := within(t, time.Minute), l.Node(1+victim%len(l.Nodes()))
	left, err := n.CreateShard(ctx, cluster.ShardSpec{Span: meta.Span{End: "~"}})
	require.NoError(t, err)
	_, err = n.Split(ctx, "m")
	require.NoError(t, err)
	await(t, l, "all replicas", isStable)
	keys := []string{"a", "h", "z"}
	for _, key := range keys {
		require.NoError(t, write(ctx, n, key, "before"))
	}
	record, ended := shardRecord(t, l, left), make(chan struct{})
	go func() {
		defer close(ended)
		op.run(ctx, n, record)
	}()
	time.Sleep(after)
	if crash {
		l.Crash(victim)
	} else {
		isolate(l, l.Node(victim))
	}
	soon := within(t, 10*time.Second)
	for _, key := range keys {
		value, err := read(soon, n, key)
		require.NoError(t, err)
		require.Equal(t, "before", value)
		require.NoError(t, write(soon, n, key, "after"))
	}
	<-ended
	_, err = n.Await(ctx, func(s *meta.State) bool {
		return len(s.Moves()) == 0 && !slices.ContainsFunc(s.Shards()[1:], func(sh *meta.Shard) bool {
			return len(sh.Members) != sh.Want || slices.ContainsFunc(sh.Members, func(m meta.Member) bool {
				node, _ := s.Node(m.Node)
				return m.Learner || node.Draining || m.Node == consensus.NodeID(victim)
			})
		})
	})
	if err != nil {
		logCluster(t, l)
	}
	require.NoError(t, err, "the operation or the repair does not end")
	for _, key := range keys {
		require.NoError(t, write(within(t, 10*time.Second), n, key, "last"))
	}
}

// An uninstallableStore fails to install a snapshot once, which stops its replica.
type uninstallableStore struct {
	*kv.Machine
	broken *atomic.Bool
}

func (s uninstallableStore) Stage(r io.Reader) (consensus.Staged, error) {
	staged, err := s.Machine.Stage(r)
	if err == nil && s.broken.Swap(false) {
		staged = uninstallable{staged}
	}
	return staged, err
}

type uninstallable struct{ consensus.Staged }

func (s uninstallable) Install(context.Context) error {
	return errors.Join(errors.New("the store is broken"), s.Discard())
}

// A merge does not wait for a stopped replica, which would not be replaced meanwhile.
func TestMergeWithStoppedReplica(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"a", "z"} { // in the left or the right shard
		synctest.Test(t, func(t *testing.T) {
			var fail [4]atomic.Bool
			l := newNumberedCluster(t, 3, func(i int, o *cluster.Options) {
				o.Stores = kvStores(func(m *kv.Machine) shard.Store { return failingStore{m, &fail[i]} })
			})
			ctx, left := within(t, time.Minute), createSingleShard(t, l)
			right, err := l.Node(1).Split(ctx, "m")
			require.NoError(t, err)
			fail[findFollower(t, l, left, right)].Store(true)
			require.NoError(t, write(ctx, l.Node(1), key, "v"))
			time.Sleep(100 * time.Millisecond) // until the follower has applied it
			require.NoError(t, l.Node(1).Merge(ctx, left))
		})
	}
}

// A move is given up if its learner cannot catch up although its node is live.
func TestLearnerThatCannotCatchUp(t *testing.T) {
	t.Parallel()
	for _, why := range []string{"cut off from the leader", "stopped"} {
		virtualtime.Run(t, why, func(t *testing.T) {
			var broken atomic.Bool
			l := newNumberedCluster(t, 5, func(i int, o *cluster.Options) {
				o.Stores = kvStores(func(m *kv.Machine) shard.Store { return uninstallableStore{m, &broken} })
				if neverDead(i, o); why != "stopped" {
					o.Consensus = func(o *consensus.Options) { o.SnapshotTimeout = time.Second }
				}
			})
			moveLeader(t, l, meta.MetaShard, l.Node(1))
			sh := shardRecord(t, l, createSingleShard(t, l))
			others := slices.DeleteFunc(slices.Clone(sh.Members), func(m meta.Member) bool { return m.Node == 1 })
			leader, from, to := others[0].Node, others[1].Node, consensus.NodeID(2)
			for _, on := sh.On(to); on; _, on = sh.On(to) {
				to++
			}
			moveLeader(t, l, sh.ID, l.Node(int(leader)))
			if broken.Store(why == "stopped"); why != "stopped" {
				l.Network().Cut(leader, to)
			}
			move, err := l.Node(1).Propose(t.Context(), &meta.Begin{Shard: sh.ID, Kind: meta.MoveSwap, From: from, To: to, Why: "test"})
			require.NoError(t, err)
			await(t, l, "the learner", func(s *meta.State) bool {
				sh, _ := s.Shard(sh.ID)
				learner, ok := sh.On(to)
				return ok && learner.Learner
			})
			await(t, l, "the end of the move", func(s *meta.State) bool {
				m, moving := s.Move(sh.ID)
				return !moving || m.ID != move.ID
			})
		})
	}
}

// A move that was given up can still add its learner. The removal of the surplus must not leave two voters and that learner.
func TestRemovalKeepsTheNumberOfVoters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 4, neverDead)
		ctx, sh := within(t, time.Minute), shardRecord(t, l, createSingleShard(t, l))
		leader, from, to := l.Node(int(sh.Members[0].Node)), sh.Members[1].Node, consensus.NodeID(1)
		for _, on := sh.On(to); on; _, on = sh.On(to) {
			to++
		}
		moveLeader(t, l, sh.ID, leader)
		late, err := leader.Propose(ctx, &meta.Begin{Shard: sh.ID, Kind: meta.MoveAdd, To: to, Why: "test"})
		require.NoError(t, err)
		_, err = leader.Propose(ctx, &meta.End{Shard: sh.ID, Move: late.ID})
		require.NoError(t, err)
		group, learner := consensus.GroupID(sh.ID), consensus.Member{Replica: sh.Replicas + 1, Node: to}
		require.NoError(t, leader.ChangeMember(ctx, sh.ID, consensus.AddLearner, learner))
		_, err = leader.Propose(ctx, &meta.Begin{Shard: sh.ID, Kind: meta.MoveRemove, From: from, Why: "test"})
		require.NoError(t, err)
		for learners := 1; learners > 0; time.Sleep(time.Millisecond) { // it is promoted, or removed if its node has destroyed it already
			st, err := leader.Host().Status(group)
			require.NoError(t, err)
			require.NoError(t, ctx.Err())
			require.GreaterOrEqual(t, len(st.Voters), 3)
			learners = len(st.Learners)
		}
	})
}

// A rebalancer takes no step of a move that has ended while it waited for the shard's leader.
func TestNoStepOfEndedMove(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const delay = 50 * time.Millisecond
		l := newNumberedCluster(t, 3, neverDead)
		ctx, sh := within(t, time.Minute), shardRecord(t, l, createSingleShard(t, l))
		rebalancer, leader := l.Node(1), l.Node(2)
		moveLeader(t, l, meta.MetaShard, rebalancer)
		moveLeader(t, l, sh.ID, leader)
		before, err := leader.Host().Status(consensus.GroupID(sh.ID))
		require.NoError(t, err)
		l.Network().SetLink(leader.ID(), rebalancer.ID(), transport.Link{Delay: delay})
		move, err := rebalancer.Propose(ctx, &meta.Begin{Shard: sh.ID, Kind: meta.MoveRemove, From: l.Node(3).ID(), Why: "test"})
		require.NoError(t, err)
		time.Sleep(delay / 2) // the shard's status is on its way
		_, err = rebalancer.Propose(ctx, &meta.End{Shard: sh.ID, Move: move.ID})
		require.NoError(t, err)
		time.Sleep(4 * delay) // for a step
		after, err := leader.Host().Status(consensus.GroupID(sh.ID))
		require.NoError(t, err)
		require.Equal(t, before.ConfigIndex, after.ConfigIndex)
	})
}

// A change of members that continues after its caller has gone is reported.
func TestChangeIsReportedAfterCallerHasGone(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, neverDead)
		sh := shardRecord(t, l, createSingleShard(t, l))
		leader, gone := l.Node(int(sh.Members[0].Node)), sh.Members[1].Member
		moveLeader(t, l, sh.ID, leader)
		time.Sleep(time.Second) // until the new leader has sent its report, which would otherwise carry the change
		for _, m := range sh.Members[1:] {
			l.Network().SetLink(leader.ID(), m.Node, transport.Link{Delay: 10 * time.Millisecond})
		}
		require.Error(t, leader.ChangeMember(within(t, time.Millisecond), sh.ID, consensus.Demote, gone))
		await(t, l, "the report", func(s *meta.State) bool {
			now, _ := s.Shard(sh.ID)
			return now.Version > sh.Version
		})
	})
}

// A shard that stayed frozen after its merge was given up is reported, and thaws whatever has become of its left neighbour.
func TestThawAfterNeighbourHasChanged(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"split", "merged"} {
		virtualtime.Run(t, change, func(t *testing.T) {
			l := newNumberedCluster(t, 3, neverDead)
			ctx, n := within(t, time.Minute), l.Node(1)
			ids := []meta.ShardID{createSingleShard(t, l)}
			for _, key := range []string{"g", "m", "t", "x"} {
				id, err := n.Split(ctx, key)
				require.NoError(t, err)
				ids = append(ids, id)
			}
			left, right := ids[1], ids[2]
			time.Sleep(time.Second)
			leader, _ := leaderOf(l, right)
			_, err := leader.ProposeControl(ctx, right, &shard.Control{ // by a move that has ended
				Kind: shard.Freeze, Generation: shardHeaders(l, right)[0].Generation, Move: shardHeaders(l, ids[3])[0].Over, Other: left,
			})
			require.NoError(t, err)
			if change == "split" {
				_, err = n.Split(ctx, "h")
			} else {
				err = n.Merge(ctx, ids[0])
			}
			require.NoError(t, err)
			require.Equal(t, map[meta.ShardID]string{right: "frozen for a merge"}, unavailable(ctx, n))
			require.NoError(t, write(within(t, 10*time.Second), n, "p", "v"))
			require.Empty(t, unavailable(ctx, n))
		})
	}
}

// unavailable returns the reasons of the shards that a node reports as unavailable.
func unavailable(ctx context.Context, n *cluster.Node) map[meta.ShardID]string {
	reasons := map[meta.ShardID]string{}
	for _, sh := range n.Status(ctx).Shards {
		if sh.Unavailable != "" {
			reasons[sh.ID] = sh.Unavailable
		}
	}
	return reasons
}

// A split that is lost with its leader's term blocks no reads when that replica leads again.
func TestLostSplitUnblocksReads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, neverDead)
		id := createSingleShard(t, l)
		leader, cut := leaderOf(l, id)
		cut()
		_, err := leader.ProposeControl(within(t, 100*time.Millisecond), id, &shard.Control{Kind: shard.Split, Generation: 1, Move: 99, Key: "m", Other: 99})
		require.ErrorIs(t, err, consensus.ErrUnknown)
		time.Sleep(2 * time.Second)
		l.Network().Heal()
		time.Sleep(time.Second)
		moveLeader(t, l, id, leader)
		_, err = read(within(t, 10*time.Second), leader, "z")
		require.NoError(t, err)
	})
}

// A shard without a majority is reported, although its quiesced leader still answers. Nothing waits for it for ever.
func TestShardWithoutMajority(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 5, neverDead)
		ctx, id := within(t, time.Minute), createSingleShard(t, l)
		time.Sleep(3 * time.Second) // until it has quiesced
		leader, _ := leaderOf(l, id)
		require.Empty(t, unavailable(ctx, leader))
		sh := shardRecord(t, l, id)
		for _, m := range sh.Members {
			if m.Node != leader.ID() {
				l.Crash(int(m.Node))
			}
		}
		time.Sleep(3 * time.Second)
		st := leader.Status(ctx)
		require.Equal(t, leader.ID(), st.Shards[1].Leader)
		require.Contains(t, st.String(), fmt.Sprintf("shard %d is unavailable: its leader has no lease", id))
		time.Sleep(2 * time.Second)
		require.Equal(t, map[meta.ShardID]string{id: "no leader"}, unavailable(ctx, leader))

		require.NoError(t, leader.CatchUp(ctx))
		for _, n := range l.Nodes() { // with and without a replica
			_, err := n.Split(ctx, "m")
			require.ErrorAs(t, err, new(*cluster.UnavailableError))
		}
	})
}

// A node joins through the next address if the first member is cut off, and a node that never starts after joining
// holds nothing up.
func TestNodeLostDuringJoin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var join []string
		l := newNumberedCluster(t, 3, func(i int, o *cluster.Options) {
			if neverDead(i, o); join != nil {
				o.Join = join
			}
		})
		ctx := within(t, time.Minute)
		_, err := l.Node(1).Propose(ctx, &meta.Join{Cluster: 1, Request: 1000, Node: 9, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}})
		require.NoError(t, err)
		join = []string{l.Node(1).Address(), l.Node(2).Address()}
		isolate(l, l.Node(1))
		require.NoError(t, l.Add(ctx))
		_, err = l.Node(4).CreateShard(ctx, cluster.ShardSpec{})
		require.NoError(t, err)
		require.NoError(t, l.Node(4).Remove(ctx, 9))
	})
}
