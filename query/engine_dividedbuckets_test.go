package query_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Plans from before and after the splits agree with the reference evaluator.
func TestRandomQueriesOfDividedBuckets(t *testing.T) {
	for seed := range uint64(slowtest.Rounds(1, 3)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w, r := boot(t, 3, 0), rand.New(rand.NewPCG(seed, 1))
				s := w.Engines[0].Session()
				defer s.Close(t.Context())
				script, next := random.Workload(seed)
				for _, sql := range append(script, "set verify = on") {
					run(t, s, sql)
				}
				w.SplitAnywhere(t, r, 12)
				for i := range 160 {
					if i == 80 {
						w.Engines[0].Statistics(t.Context(), "")
					}
					sql := next(r)
					_, err := s.Run(t.Context(), sql)
					require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%s: %v", sql, err)
				}
			})
		})
	}
}

func TestStatementsOnDividedBuckets(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 0)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table shop (id int primary key, name text unique) shard by hash (id)", nil},
			{"create table item (shop int references shop on delete cascade, id int, kind int, tags int[], body text, primary key (shop, id)) shard by hash (shop)", nil},
			{"create index on item (kind)", nil}, {"create index on item using gin (tags)", nil},
			{"insert into shop select g, 's' || g from generate_series(1, 2) g", nil},
			{"insert into item select g % 2 + 1, g, g % 100, array[g % 50, 50 + g % 7], 'x' from generate_series(1, 600) g", nil},
			{"update item set body = (select string_agg(md5(g::text), '') from generate_series(1, 40000) g) where id = 7", nil},
			{"analyze", nil},
		})
		queries := []step{
			{"select count(*), sum(id) from item where kind = 7", []string{"6|1542"}},
			{"select count(*), sum(id) from item where tags @> array[3]", []string{"12|3336"}},
			{"select max(length(body)) from item where kind = 7", []string{"1280000"}},
			{"select shop, count(*) from item group by shop order by shop", []string{"1|300", "2|300"}},
			{"select name, count(i.id) from shop s left join item i on i.shop = s.id and kind = 1 group by 1 order by 1", []string{"s1|0", "s2|6"}},
			{"select max(n) from (select row_number() over (partition by shop order by id) n from item) x", []string{"300"}},
			{"select id from item where shop = 1 order by id desc limit 2", []string{"600", "598"}},
		}
		plans := func() (all []string) {
			for _, i := range []int{2, 3, 4, 5} { // those that use co-location
				all = append(all, strings.Join(rows(run(t, s, "explain "+queries[i].SQL)), "\n"))
			}
			return all
		}
		before := plans()
		w.SplitAnywhere(t, rand.New(rand.NewPCG(1, 1)), 25)
		play(t, s, queries)
		w.Engines[0].Statistics(t.Context(), "")
		for i, after := range plans() {
			require.NotEqual(t, before[i], after)
		}
		play(t, s, []step{{"analyze", nil}, {"create index on item (id)", nil}, {"reindex table item", nil}})
		play(t, s, queries)
		play(t, s, []step{
			{"insert into item select 1, g, 200, '{}', '' from generate_series(1001, 9000) g", nil}, {"select count(*) from item where kind = 200", []string{"8000"}},
			{"delete from shop where id = 1", nil}, {"select count(*) from item", []string{"300"}},
			{"truncate item", nil}, {"insert into item select 2, g, 1, '{}', '' from generate_series(1, 9000) g", nil}, {"select count(*) from item where kind = 1", []string{"9000"}},
		})
	})
}

// All rows have one tenant with a long name, and so are in one bucket.
func TestLargeBucketIsSplit(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (tenant text, id int, v text, primary key (tenant, id))", nil},
			{"insert into t select repeat('t', 60), g, (select string_agg(md5((g * 40 + i)::text), '') from generate_series(1, 40) i) from generate_series(1, 3200) g", nil},
		})
		for range 8 {
			require.NoError(t, w.Engines[0].Maintain(t.Context(), 1<<18))
			time.Sleep(time.Second) // of virtual time, for the new shards to get their leases
		}
		require.Greater(t, len(w.Node(1).Parts(meta.Span{Start: catalog.Prefix})), 4)
		play(t, s, []step{{"select count(*), sum(length(v)) from t", []string{"3200|4096000"}}})
	})
}
