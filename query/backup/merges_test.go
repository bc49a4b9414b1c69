package backup_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
)

// Small shards merge, except for the buckets of tables that exist or are being created, and while a reader protects only one of two.
func TestSmallShardsMergeUnlessNeeded(t *testing.T) {
	for name, buckets := range map[string]int{"shared shard": 0, "keys without a shard": 2} {
		virtualtime.Run(t, name, func(t *testing.T) {
			const window = 100 * time.Millisecond
			c := testnodes.Start(t, 1, func(o *cluster.Options, po *txn.Options) {
				po.Programs, po.Store.MemTableBytes = query.Programs(), 1<<20
				o.LoadWindow = window
			})
			ctx := t.Context()
			client, err := txn.NewClient(c.Node(1), c.Participants[0], txn.ClientOptions{})
			require.NoError(t, err)
			e, err := query.New(c.Node(1), client, query.Options{Buckets: buckets, Tended: true})
			require.NoError(t, err)
			s := e.Session()
			defer s.Close(ctx)
			after := func(sql string, shards int) []cluster.Route {
				t.Helper()
				_, err := s.Run(ctx, sql)
				require.NoError(t, err)
				require.NoError(t, e.Maintain(ctx, 1<<30))
				time.Sleep(30 * window) // enough cold windows for all merges
				parts := c.Node(1).Parts(meta.Span{Start: catalog.Home})
				require.Len(t, parts, shards, sql)
				return parts
			}
			const hashed = " (id int primary key) shard by hash (id) buckets "
			after("create table a"+hashed+"2", 3)
			after("create table beside_a"+hashed+"2", 3)
			after("insert into a values (1)", 3)
			after("truncate a, beside_a", 3)
			after("begin", 3)
			after("create table b"+hashed+"3", 6)
			after("commit", 6)
			after("begin", 6)
			after("create table c"+hashed+"4", 10)
			last := after("rollback", 6)[5].Span
			release, err := client.Protect(ctx, last.Start, last.End, c.Participants[0].Clock().Now(), time.Hour)
			require.NoError(t, err)
			after("drop table b", 4)
			require.NoError(t, release(ctx))
			after("select", 3)

			// A table comes to need boundaries while their neighbours are being merged.
			after("create table d"+hashed+"24", 27)
			_, err = s.Run(ctx, "drop table d")
			require.NoError(t, err)
			_, err = c.Node(1).Await(ctx, func(s *meta.State) bool { return len(s.In(meta.Span{Start: catalog.Home})) < 27 })
			require.NoError(t, err)
			after("create table d"+hashed+"24", 27)
		})
	}
}
