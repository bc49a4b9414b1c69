package query_test

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// A join searches for many outer rows at once, whatever bounds the search, and also if the table and its indexes are in several shards.
func TestJoinsSearchInBatches(t *testing.T) {
	slowtest.Mark(t)
	for _, sharding := range []string{" shard by range", " shard by hash (id)"} {
		t.Run(sharding, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				var fragments atomic.Int64
				w := boot(t, 1, 2, func(o *txn.Options) {
					run := o.Programs["query.fragment"]
					o.Programs["query.fragment"] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
						fragments.Add(1)
						return run(ctx, rows, arg)
					}
				})
				s := w.Engines[0].Session()
				defer s.Close(t.Context())
				play(t, s, []step{
					{"create table t (id int primary key, at int, name text, tags int[])" + sharding, nil},
					{"insert into t select g, g * 7 % 8000, 'N' || g || '.', array[g / 2, -1] from generate_series(0, 7999) g", nil},
					{"create index t_at on t (at)", nil}, {"create index t_name on t (lower(name))", nil}, {"create index t_tags on t using gin (tags)", nil},
					{"create index t_last on t (name) where id % 5000 = 4000", nil}, {"analyze t", nil},
				})
				w.Engines[0].Statistics(t.Context(), "t")
				check := func(maxFragments int64) {
					for on, want := range map[string]string{
						"t.at between g * 100 and g * 100 + 1":                    "32|32",
						"t.id = g or t.at = g + 100":                              "32|32",
						"t.id = any (array[g, -g, g + 100])":                      "32|32",
						"lower(t.name) like 'n' || g || '.%'":                     "16|16",
						"t.tags @> array[-1, g]":                                  "32|32",
						"t.tags && array[g + 3990]":                               "25|18",
						"t.tags @> array[g + 100] or t.id = g":                    "48|48",
						"t.at = g or t.id % 5000 = 4000 and t.name <> ''":         "32|32",
						"t.at = g and t.name <> ''":                               "16|16",
						"(t.at, t.id) > (g * 9, -1) and t.at < g * 9 + 1":         "16|16",
						"t.at = 0 and g = 1 or g > 1 and t.id = 10 / (g - 1) + 1": "16|16",
					} {
						sql := "select count(*), count(t.name) from generate_series(1, 16) g left join t on " + on
						require.Contains(t, sqltest.FirstColumn(t, s, "explain "+sql), "lookup left join", on)
						fragments.Store(0)
						play(t, s, []step{{sql, []string{want}}})
						require.LessOrEqual(t, fragments.Load(), maxFragments, on)
					}
				}
				check(14) // fewer than the outer rows, although a bucket may need a second request that has the fragment
				w.SplitAnywhere(t, rand.New(rand.NewPCG(1, 2)), 6)
				check(24)
			})
		})
	}
}
