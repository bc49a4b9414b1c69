package cluster_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// When a frozen shard's replica closes, commands for the generation before the freeze are known not
// to be applied. The outcome of others is unknown.
func TestProposalWhenReplicaCloses(t *testing.T) {
	t.Parallel()
	for _, late := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("late=%t", late), func(t *testing.T) {
			l := newCluster(t, 3, nil)
			id := createSingleShard(t, l)
			require.NoError(t, write(within(t, time.Minute), l.Node(1), "k", "v"))
			at, cut := leaderOf(l, id)
			r, err := at.Replica(id)
			require.NoError(t, err)
			before := r.Header()
			h, err := at.ProposeControl(within(t, time.Minute), id, &shard.Control{Kind: shard.Freeze, Generation: before.Generation, Move: 1 << 40, Other: 99})
			require.NoError(t, err)
			generation := before.Generation
			if late {
				generation = h.Generation
			}
			cut()
			answer := make(chan error, 1)
			go func() {
				_, err := r.Propose(t.Context(), generation, consensus.Command{Data: kv.EncodePut(nil, []byte("k"), []byte("w"))})
				answer <- err
			}()
			require.Eventually(t, func() bool {
				st, err := at.Host().Status(consensus.GroupID(id))
				return err == nil && st.Last > h.Frozen
			}, time.Minute, time.Millisecond)
			require.NoError(t, at.Host().Destroy(consensus.GroupID(id)))
			err = <-answer
			if late {
				require.ErrorIs(t, err, consensus.ErrUnknown)
				return
			}
			var stale *shard.StaleError
			require.ErrorAs(t, err, &stale)
			require.Equal(t, h, stale.Header)
		})
	}
}

// A command that was refused as stale can be repeated with the same sequence number. A command that
// was applied before the change is not applied again.
func TestSessionAcrossGenerations(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, nil)
		id := createSingleShard(t, l)
		require.NoError(t, write(within(t, time.Minute), l.Node(1), "a", "v"))
		at, _ := leaderOf(l, id)
		ctx := within(t, time.Minute)
		session, err := at.Host().OpenSession(ctx, consensus.GroupID(id))
		require.NoError(t, err)
		r, err := at.Replica(id)
		require.NoError(t, err)
		add := func(sequence, generation uint64) ([]byte, error) {
			return r.Propose(ctx, generation, consensus.Command{Session: session, Sequence: sequence, Data: kv.EncodeAdd(nil, []byte("n"), 1)})
		}
		old := r.Header().Generation
		before, err := add(1, old)
		require.NoError(t, err)
		h, err := at.ProposeControl(ctx, id, &shard.Control{Kind: shard.Fence, Generation: old, Move: 1 << 40})
		require.NoError(t, err)
		var stale *shard.StaleError
		for range 2 {
			_, err = add(2, old)
			require.ErrorAs(t, err, &stale)
		}
		for range 2 {
			_, err = add(2, h.Generation)
			require.NoError(t, err)
		}
		for _, generation := range []uint64{old, h.Generation} {
			again, err := add(1, generation)
			require.NoError(t, err)
			require.Equal(t, before, again)
		}
		n, ok := r.Store().(*kv.Machine).Get([]byte("n"))
		require.True(t, ok)
		sum, _ := kv.Counter(n)
		require.Equal(t, int64(2), sum)
	})
}

// A node cannot create a replica again that it has destroyed. If the shard lists it as a member, it is replaced.
func TestDestroyedMemberIsReplaced(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, nil)
		id := createSingleShard(t, l)
		moveLeader(t, l, id, l.Node(1))
		n := l.Node(3)
		destroyed, _ := shardRecord(t, l, id).On(n.ID())
		require.NoError(t, n.Host().Destroy(consensus.GroupID(id)))
		synctest.Wait()       // its machine is deleted
		n.ReconcileReplicas() // as after a change of the shard's members
		await(t, l, "a new replica", func(s *meta.State) bool {
			sh, _ := s.Shard(id)
			m, _ := sh.On(n.ID())
			return m.Replica > destroyed.Replica && isStable(s)
		})
		moveLeader(t, l, id, n)
		put(t, l, id, "k", "v")
	})
}
