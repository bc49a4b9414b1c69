package phantomdb_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A node is ready without a shard of rows, but not without the roles, even if the rest of the catalog can be read.
func TestReadyNeedsWhatLoginsNeed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lost  meta.Span
		ready bool
	}{
		"rows":  {meta.Span{Start: catalog.BucketStart(7, 0), End: catalog.BucketStart(8, 0)}, true},
		"roles": {meta.Span{Start: catalog.RolesSubject, End: catalog.RolesSubject + "~"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := start(t, phantomdb.Options{Dir: t.TempDir(), Locality: []string{"stays"}})
			second := start(t, phantomdb.Options{Dir: t.TempDir(), Locality: []string{"stops"}, Join: []string{first.Cluster().Address()}})
			isolateSpan(t, c.lost, first, second)
			require.NoError(t, first.Ready(within(t, time.Minute)))
			require.NoError(t, second.Close())
			if c.ready {
				require.NoError(t, first.Ready(within(t, time.Minute)))
			} else {
				require.Error(t, first.Ready(within(t, 200*time.Millisecond)))
			}
		})
	}
}

// isolateSpan leaves a span only on the second node, and all other keys only on the first. It moves the catalog's shard instead of
// creating it there: background work of the nodes may create it at any time.
func isolateSpan(t *testing.T, span meta.Span, first, second *phantomdb.Node) {
	t.Helper()
	ctx, c := within(t, time.Minute), first.Cluster()
	_, err := first.Engine().Session().Run(ctx, "select from pg_roles")
	require.NoError(t, err)
	_, err = c.CreateShard(ctx, cluster.ShardSpec{Span: meta.Span{Start: catalog.Prefix}})
	require.NoError(t, err)
	for _, key := range []string{span.Start, span.End} {
		_, err := c.Split(ctx, key)
		require.NoError(t, err)
	}
	state, err := c.Latest(ctx)
	require.NoError(t, err)
	for _, sh := range state.In(meta.Span{Start: catalog.Home}) {
		node, locality := c.ID(), "stays"
		if sh.Span == span {
			node, locality = second.Cluster().ID(), "stops"
		}
		_, err := c.Propose(ctx, &meta.Want{Shard: sh.ID, Want: 1, Require: []string{locality}})
		require.NoError(t, err)
		_, err = c.Await(ctx, func(s *meta.State) bool {
			now, _ := s.Shard(sh.ID)
			_, moving := s.Move(sh.ID)
			return !moving && len(now.Members) == 1 && now.Members[0].Node == node
		})
		require.NoError(t, err)
	}
}
