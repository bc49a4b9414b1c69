package ddl_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// shardingOf describes the sharding of a table and of each of its indexes, as in "hash 16 [0], range 1 []".
func shardingOf(t *testing.T, w *sqltest.Cluster, name string) string {
	table := w.Table(t, name)
	list := []string{fmt.Sprint(table.Group.Method, table.Group.Buckets, table.Shard)}
	for i := range table.Indexes {
		entries := table.EntriesOf(&table.Indexes[i])
		list = append(list, fmt.Sprint(entries.Group.Method, entries.Group.Buckets, entries.Shard))
	}
	return strings.Join(list, ", ")
}

func TestDefaultSharding(t *testing.T) {
	const ordered, byFirst = "range 1 []", "hash 16 [0]"
	for _, c := range []struct{ sql, want string }{
		{"create table t (a int primary key, b text unique)", ordered + ", " + ordered},
		{"create table t (a int)", ordered},
		{"create table t as select 1 a", ordered},
		{"create table t (a date, b int, c int, primary key (a, b, c))", ordered},
		{"create table t (a int, b int, c int unique, primary key (a, b), unique (a, c))", byFirst + ", " + ordered + ", " + byFirst},
		{"create table t (a int, b int); alter table t add primary key (a, b)", byFirst},
		{"create table t (a int, b int, primary key (a, b)); alter table t drop constraint t_pkey, add primary key (a)", ordered},
		{"create table t (a int, b int) shard by range; alter table t add primary key (a, b)", ordered},
		{"create table t (a int, b int); alter table t shard by range; alter table t add primary key (a, b)", ordered},
		{"create table t (a int primary key, b int) shard by hash (a); create index on t (b)", byFirst + ", " + byFirst},
	} {
		virtualtime.Run(t, c.sql, func(t *testing.T) {
			w := sqltest.Boot(t, 1, 0)
			s := w.Engines[0].Session()
			sqltest.RunEach(t, s, strings.Split(c.sql, ";")...)
			s.Close(t.Context())
			require.Equal(t, c.want, shardingOf(t, w, "t"))
		})
	}
}

// tenantTable has an index of each placement, and 600 rows.
var tenantTable = []string{
	"create table t (tenant int, id int, email text unique, kind int, tags int[], primary key (tenant, id), unique (tenant, kind, id))",
	"create index on t (kind)", "create index on t (lower(email)) where kind < 50", "create index on t using gin (tags)",
	"insert into t select g % 20, g, 'M' || nullif(g, 3), g % 100, array[g % 50] from generate_series(1, 600) g",
	"create table child (id int primary key, email text references t (email) on delete cascade)", "insert into child values (1, 'M7'), (2, 'M8')", "analyze",
}

// tenantChecks hold for tenantTable, and leave it unchanged.
var tenantChecks = []step{
	{"select count(*), sum(id) from t where kind = 7", []string{"6|1542"}},
	{"select id from t where email = 'M77'", []string{"77"}},
	{"select id from t where lower(email) = 'm110' and kind < 50", []string{"110"}},
	{"select id from t where email is null", []string{"3"}},
	{"select id from t order by email desc nulls last limit 2", []string{"99", "98"}},
	{"select id from t where tenant = 7 and kind = 27 order by id limit 2", []string{"27", "127"}},
	{"select count(*) from t where tags @> array[3]", []string{"12"}},
	{"select t.id from child join t using (email) order by 1", []string{"7", "8"}},
	{"insert into t values (19, 1000, 'M1')", []string{"!23505"}},
	{"insert into child values (3, 'none')", []string{"!23503"}},
	{"begin", nil},
	{"insert into t values (19, 1000, 'M1') on conflict (email) do update set tenant = 2, kind = 777 returning id", []string{"1"}},
	{"delete from t where kind = 7", nil},
	{"select (select count(*) from child), tenant from t where kind = 777", []string{"1|2"}},
	{"rollback", nil},
}

func TestOrderedIndexesOfTenantTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 0)
		s := w.Engines[1].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, append(tenantTable, "set verify = on")...)
		play(t, s, tenantChecks)
		w.SplitAnywhere(t, rand.New(rand.NewPCG(1, 1)), 10)
		play(t, s, tenantChecks)
		sqltest.RunEach(t, s, "drop index t_kind_idx", "create index concurrently on t (kind)")
		play(t, s, append(tenantChecks, step{"select pg_relation_size('t_kind_idx') > 0", []string{"t"}}))
		w.CheckKeys(t)
		sqltest.RunEach(t, s, "truncate t cascade")
		require.Zero(t, w.CheckKeys(t))
	})
}

func TestAlterSharding(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 0)
		s := w.Engines[1].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, tenantTable...)
		keys := w.CheckKeys(t)
		for _, c := range [][2]string{
			{"alter table t shard by range", "range 1 []"},
			{"ALTER TABLE IF EXISTS ONLY public.t SHARD BY HASH (id) BUCKETS 3", "hash 3 [1]"},
			{"begin; alter table t shard by reference; commit", "reference 1 []"},
			{"begin; alter table t shard by range; rollback", "reference 1 []"},
			{"alter table t add column more int, shard by hash (tenant, id)", "hash 16 [0 1]"},
			{"alter table t shard by default", "hash 16 [0], range 1 []"},
		} {
			sqltest.RunEach(t, s, strings.Split(c[0], ";")...)
			require.True(t, strings.HasPrefix(shardingOf(t, w, "t"), c[1]), "%s: %s", c[0], shardingOf(t, w, "t"))
			play(t, s, tenantChecks)
			require.Equal(t, keys, w.CheckKeys(t), c[0])
		}
		id := w.Table(t, "t").ID
		play(t, s, []step{
			{"alter table t shard by default", nil}, {"alter table if exists nothing shard by range", nil},
			{"alter table t shard by hash (kind)", []string{"!42P16"}}, {"alter table t shard by hash (nothing)", []string{"!42703"}},
			{"alter table t shard by", []string{"!42601"}}, {"create role guest", nil}, {"set role guest", nil}, {"alter table t shard by range", []string{"!42501"}},
		})
		require.Equal(t, id, w.Table(t, "t").ID, "the rows were moved")
	})
}

func TestAlterShardingLosesNoWrite(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWaiting(t, 3, 0)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create table t (id int primary key, v int) shard by hash (id)", "create index on t (v)")
		var writers sync.WaitGroup
		for i, e := range w.Engines {
			writers.Go(func() {
				s, r := e.Session(), rand.New(rand.NewPCG(uint64(i), 0))
				defer s.Close(t.Context())
				for n := range 60 {
					if _, err := s.Run(t.Context(), fmt.Sprintf("insert into t values (%d, 1)", 100*i+n)); err != nil {
						t.Error(err)
					}
					sqltest.Pause(r)
				}
			})
		}
		sqltest.RunEach(t, s, "alter table t shard by default", "alter table t shard by hash (id)", "alter table t shard by range")
		writers.Wait()
		require.Equal(t, 2*180, w.CheckKeys(t))
	})
}

func TestTableWithoutKeyKeepsInsertionOrder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 0)
		s := w.Engines[0].Session()
		sqltest.RunEach(t, s, "create table t (n int)", "insert into t select generate_series(1, 9000)", "insert into t values (9001), (9002)")
		s.Close(t.Context())
		time.Sleep(time.Second) // of virtual time, as for a restart
		restarted, err := query.New(w.Node(1), w.Clients[0], query.Options{})
		require.NoError(t, err)
		s = restarted.Session()
		defer s.Close(t.Context())
		for n := 9003; n < 9010; n++ {
			require.NoError(t, s.RunAll(t.Context(), "copy t from stdin", func(r *query.Result) error {
				require.NoError(t, r.Copy.Add(t.Context(), []value.Value{value.NewInt(value.Int4, int64(n))}))
				_, err := r.Copy.Done(t.Context())
				return errors.Join(err, r.Copy.Close())
			}))
		}
		const misplaced = "select count(*), count(*) filter (where n <> place) from (select n, row_number() over () place from t) x"
		play(t, s, []step{
			{misplaced, []string{"9009|0"}},
			{"alter table t add primary key (n)", nil}, {"alter table t drop constraint t_pkey", nil}, {"insert into t values (9010)", nil},
			{misplaced, []string{"9010|0"}},
			{"create materialized view m as select n from t order by n desc", nil}, {"select n from m limit 2", []string{"9010", "9009"}},
			{"refresh materialized view m", nil}, {"select n from m limit 2", []string{"9010", "9009"}},
		})
	})
}

// With serial keys each new shard begins at the last row, so that the old one stays full. Random keys are split in the middle.
func TestAscendingKeysSplitAtTheEnd(t *testing.T) {
	slowtest.Mark(t)
	for key, atEnd := range map[string]bool{"g": true, "g * 7919 % 10007": false} {
		virtualtime.Run(t, key, func(t *testing.T) {
			w := sqltest.Boot(t, 1, 0, func(o *txn.Options) { o.Store.MemTableBytes = 256 << 10 })
			s := w.Engines[0].Session()
			defer s.Close(t.Context())
			run(t, s, "create table t (id int primary key, v text)")
			shards, copied := 1, 0
			for first := 0; first < 6000; first += 50 {
				run(t, s, fmt.Sprintf("insert into t select %s, (select string_agg(md5((g * 40 + i)::text), '') from generate_series(1, 30) i) from generate_series(%d, %d) g", key, first, first+49))
				time.Sleep(time.Second) // of virtual time, for flushes and for new shards to get their leases
				require.NoError(t, w.Engines[0].Maintain(t.Context(), 2<<20))
				if parts := w.Node(1).Parts(meta.Span{Start: catalog.Prefix}); len(parts) > shards {
					shards = len(parts)
					require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
						rows, err := tx.Scan(t.Context(), parts[shards-1].Span.Start, "", 0)
						copied += len(rows)
						return err
					}))
				}
			}
			require.Greater(t, shards, 1)
			require.Equal(t, atEnd, copied == shards-1, "%d rows in %d new shards", copied, shards-1)
			play(t, s, []step{{"select count(*) from t", []string{"6000"}}})
		})
	}
}

func TestLargeOrderedTableIsScannedInParts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 2, 0, sqltest.DefaultMemTable)
		for i, e := range w.Engines {
			s := e.Session()
			if i == 0 {
				sqltest.RunEach(t, s, "create table t (id int primary key, v int)", "insert into t select g, g % 1000 from generate_series(1, 70000) g", "update t set v = -1 where id = 5")
			}
			queries := []step{
				{"select count(*), sum(v) from t", []string{"70000|34964994"}},
				{"select count(*), min(id), max(id) from t where id between 1001 and 69000", []string{"68000|1001|69000"}},
				{"select id from t where v < 1 order by v, id % 7, id limit 3", []string{"5", "7000", "14000"}},
				{"select count(*) from t join (values (7), (8)) x (v) using (v)", []string{"140"}},
				{"select sum(1 / (id - 69999)) from t", []string{"!22012"}},
			}
			play(t, s, queries)
			for _, q := range queries[:2] {
				require.Regexp(t, `as columns.*, in [4-6] parts`, strings.Join(rows(run(t, s, "explain (analyze, dist) "+q.SQL)), "\n"))
			}
			if i == 0 {
				_, err := w.Node(1).Split(t.Context(), w.Table(t, "t").RowKey([]value.Value{value.NewInt(value.Int4, 35000)}))
				require.NoError(t, err)
			}
			s.Close(t.Context())
		}
	})
}

func TestShardByIsNeverIgnored(t *testing.T) {
	steps := []step{
		{"create table t (a int primary key, b int)", nil}, {"create index x on t (b)", nil}, {"create view v as select 1", nil}, {"create sequence q", nil},
		{"alter table v shard by range", []string{"!42809"}}, {"alter table x shard by range", []string{"!42809"}},
		{"alter table q shard by range", []string{"!42809"}},
	}
	for _, sql := range []string{
		"create index on t (b) shard by hash (nosuch)", "create unique index on t (b) shard by range", "create view w as select (1) shard by range",
		"create type pair as (a int) shard by range", "create domain d as int check (value > 0) shard by range",
		"create schema s create table u (a int) shard by range", "alter table t rename to u shard by range", "alter index x shard by range",
		"create table u (a int) shard by range; drop table t", "do $$ begin create index on t (b) shard by range; end $$",
	} {
		steps = append(steps, step{sql, []string{"!42601"}})
	}
	sqltest.PlayAlone(t, steps)
}

func TestShardByWorksWhereverDDLDoes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 3, 0).Engines[1].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create table t (a int primary key, b int)", "insert into t values (1, 2)", "create table tenants (a int, b int, primary key (a, b))",
			"create function f() returns void language plpgsql as $$ begin alter table t shard by reference; end $$",
			"create function g() returns int language sql as $$ alter table t shard by hash (a) buckets 2; select 1; $$")
		for _, c := range [][3]string{
			{"select", "tenants", "default: hash (a) buckets 16"},
			{"do $$ begin alter table t shard by range; end $$", "t", "range"},
			{"do $$ begin execute 'alter table only public.t shard by default'; end $$", "t", "default: range"},
			{"select f()", "t", "reference"},
			{"select g()", "t", "hash (a) buckets 2"},
			{`do $$ begin create table a ("K" int primary key) shard by hash ("K") buckets 3; insert into a values (1); end $$`, "a", `hash ("K") buckets 3`},
			{"do $$ begin execute 'create table b (n int) shard by reference; insert into b values (1)'; end $$", "b", "reference"},
			{"create table c as select * from t shard by reference", "c", "reference"},
			{"create table d as select * from t", "d", "default: range"},
			{"alter table d add primary key (a), shard by hash (a)", "d", "hash (a) buckets 16"},
			{"create materialized view m as select * from t shard by reference", "m", "reference"},
			{"refresh materialized view m", "m", "reference"},
		} {
			run(t, s, c[0])
			require.Equal(t, c[2], sqltest.FirstColumn(t, s, "select phantom_sharding('"+c[1]+"'::regclass)"), c[0])
		}
		_, err := s.Run(t.Context(), "create table e as select * from t shard by hash (a)")
		require.ErrorContains(t, err, "has no primary key")

		manual, err := os.ReadFile("../../../../docs/operating/upgrade.md")
		require.NoError(t, err)
		sqltest.RunEach(t, s, "create view v as select 1", string(regexp.MustCompile(`(?s)do \$\$.*?end \$\$`).Find(manual)))
		play(t, s, []step{
			{"select relname, phantom_sharding(oid) from pg_class where relname in ('t', 'a', 'b', 'd', 'v', 't_pkey') order by 1",
				[]string{"a|default: range", "b|reference", "d|default: range", "t|default: range", "t_pkey|NULL", "v|NULL"}},
			{"select * from t", []string{"1|2"}},
		})
	})
}
