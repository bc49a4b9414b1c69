package query_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A table with a new primary key gets shards of its own, even if its old shards were merged.
func TestNewPrimaryKeyGetsOwnShards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table a (k int, v text)", nil}, {"insert into a values (1, 'x'), (2, 'y')", nil}})
		parts := w.Node(1).Parts(meta.Span{Start: catalog.Prefix})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, w.Node(1).Merge(ctx, parts[0].Shard))
		r, err := s.Run(ctx, "alter table a add primary key (k)")
		require.NoError(t, err)
		require.Equal(t, "ALTER TABLE", r.Command)
		play(t, s, []step{{"select v from a where k = 2", []string{"y"}}})
	})
}

// Tables share a shard until it has grown, unless they have their own buckets. It is then split between
// buckets, or within a table that has only one.
func TestTablesGrowApart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 0)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		shards := func() int { return len(w.Node(1).Parts(meta.Span{Start: catalog.Home})) }
		play(t, s, []step{
			{"create table a (k int primary key, v text)", nil}, {"create table b (k text primary key, v text)", nil},
			{"create table c (k int primary key, v text) shard by range", nil},
		})
		require.Equal(t, 1, shards())
		play(t, s, []step{{"create table d (k int, primary key (k)) shard by hash (k) buckets 4", nil}})
		apart := shards()
		require.GreaterOrEqual(t, apart, 4)

		const fill = " select g, (select string_agg(md5((g * 40 + i)::text), '') from generate_series(1, 40) i) from generate_series(1, 1600) g"
		play(t, s, []step{{"insert into a" + fill, nil}, {"insert into c" + fill, nil}})
		grow := func() {
			for _, e := range w.Engines {
				require.NoError(t, e.Maintain(t.Context(), 1<<19))
			}
		}
		require.Eventually(t, func() bool { grow(); return shards() >= apart+3 }, time.Minute, 20*time.Millisecond)
		within := false
		for _, r := range w.Node(1).Parts(meta.Span{Start: catalog.Prefix}) {
			bucket := catalog.BucketStart(catalog.BucketOfPrefix(r.Span.Start))
			within = within || r.Span.Start != bucket && r.Span.Start > catalog.Prefix
		}
		require.True(t, within, "the table that has one bucket is cut as well")
		play(t, s, []step{
			{"select count(*), sum(length(v)) from a", []string{"1600|2048000"}}, {"select count(*), sum(length(v)) from c", []string{"1600|2048000"}},
			{"select count(*) from a join c using (k, v)", []string{"1600"}}, {"select length(v) from c where k = 1500", []string{"1280"}},
			{"update c set v = 'x' where k = 3 or k = 1599", nil}, {"select sum(length(v)) from c", []string{"2045442"}},
		})
	})
}

// The unfinished index and primary key builds of a dead node are undone.
func TestAbandonedBuilds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		e, s := w.Engines[0], w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (a int)", nil}, {"insert into t values (1)", nil}, {"create table u (a int)", nil}, {"insert into u values (1)", nil}})
		before := w.Node(1).Epoch() - 1
		require.NoError(t, e.BeginMove(t.Context(), "t", before))
		require.NoError(t, e.BeginIndex(t.Context(), "u", before))
		play(t, s, []step{{"insert into t values (1)", []string{"!55006"}}, {"insert into u values (2)", nil}, {"insert into u values (2)", []string{"!23505"}}})
		require.NoError(t, e.Maintain(t.Context(), 1<<30))
		play(t, s, []step{
			{"insert into t values (2)", nil}, {"insert into u values (2)", nil}, {"select count(*) from pg_indexes where tablename in ('t', 'u')", []string{"0"}},
			{"select count(*) from t join u using (a)", []string{"3"}},
		})
	})
}

// If the session that adds a primary key has failed, the table is read-only until another one finishes.
func TestUnfinishedPrimaryKey(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table u (a int)", nil}, {"insert into u values (1)", nil}})
		require.NoError(t, w.Engines[0].BeginMove(t.Context(), "u", w.Node(1).Epoch()))
		require.NoError(t, w.Engines[0].Maintain(t.Context(), 1<<30))
		play(t, s, []step{
			{"select * from u", []string{"1"}}, {"insert into u values (2)", []string{"!55006"}}, {"delete from u", []string{"!55006"}}, {"create index on u (a)", []string{"!55006"}},
			{"alter table u add b int", []string{"!55006"}}, {"alter table u rename to v", []string{"!55006"}},
			{"alter table u add primary key (a)", nil}, {"insert into u values (1)", []string{"!23505"}}, {"insert into u values (2)", nil},
		})
	})
}
