package txn_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// Two nodes of three go on if the third crashes right after it has joined, while the meta group grows from one voter to three.
func TestCrashWhileMetaGroupGrows(t *testing.T) {
	t.Parallel()
	for i := range byMode[uint64](8, 400) {
		seed := harness.Seed() + i
		virtualtime.Run(t, fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			o, jitter := worldOptions{nodes: 3}, time.Duration(rng.Int64N(int64(2*time.Millisecond)))
			o.local.Network = transport.NetworkOptions{Seed: seed, Default: transport.Link{Jitter: jitter}}
			w := startNodes(t, o)
			_, err := w.Node(3).CreateShard(contextWithin(t, 10*time.Second), cluster.ShardSpec{})
			require.NoError(t, err)
			if i > 0 { // else before the group begins to grow
				_, err = w.Node(1).Await(contextWithin(t, 10*time.Second), func(s *meta.State) bool {
					group, _ := s.Shard(meta.MetaShard)
					return group.Version > 0
				})
				require.NoError(t, err)
				time.Sleep(time.Duration(rng.Int64N(int64(20*time.Millisecond + 50*jitter))))
			}
			st, err := w.Node(1).Host().Status(consensus.GroupID(meta.MetaShard))
			require.NoError(t, err)
			t.Logf("at the crash: voters %v, learners %v, joint %t", st.Voters, st.Learners, st.Joint)
			w.crash(3)
			for node := 1; node <= 2; node++ {
				ctx := contextWithin(t, 10*time.Second)
				require.NoError(t, w.client(node, txn.ClientOptions{Level: txn.Strict}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("k", nil) }))
				_, err := w.Node(node).Propose(ctx, &meta.Want{Shard: meta.MetaShard, Want: 3})
				require.NoError(t, err)
			}
		})
	}
}
