package cluster_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// While a group grows from one replica to three, the crash of a node with a new one does not stop it: with two voters it would.
func TestCrashWhileGroupGrows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var second atomic.Int64 // the first node but node 1 that creates a replica of the meta group
		var open atomic.Bool    // until then no other one can
		l := newGrowingCluster(t, 3, func(o *cluster.LocalOptions) {
			fastDetection(o)
			o.FS = func(node int) (vfs.FS, string) {
				return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
					if node == 1 || open.Load() || !strings.Contains(op.Path, "/meta") || second.CompareAndSwap(0, int64(node)) || second.Load() == int64(node) {
						return nil
					}
					return errorfs.ErrInjected
				})), "node"
			}
		})
		_, err := l.Node(1).Await(within(t, 20*time.Second), func(s *meta.State) bool {
			sh, _ := s.Shard(meta.MetaShard)
			move, moving := s.Move(meta.MetaShard)
			return moving && len(sh.Members) == 2 && sh.Members[1].Replica != move.Replica
		})
		require.NoError(t, err)
		l.Crash(int(second.Load()))
		_, err = l.Node(1).CreateShard(within(t, 20*time.Second), cluster.ShardSpec{})
		require.NoError(t, err)
		open.Store(true)
		require.NoError(t, l.Start(within(t, time.Minute), int(second.Load())))
		await(t, l, "all replicas", isStable)
	})
}
