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
			for span, at := range map[meta.Span]string{{Start: catalog.Home, End: c.lost.Start}: "stays", c.lost: "stops", {Start: c.lost.End}: "stays"} {
				_, err := first.Cluster().CreateShard(within(t, time.Minute), cluster.ShardSpec{Span: span, Want: 1, Require: []string{at}})
				require.NoError(t, err)
			}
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
