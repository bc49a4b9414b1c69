package ddl_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A table can get a primary key when it has rows: none, a few, or more than one transaction moves.
func TestAddPrimaryKey(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{
			{"create table t (a int, b text default 'x', c int)", nil},
			{"insert into t select x.column1 * 60 + y.column1, null, x.column1 from (values " + sqltest.Numbers(60) + ") x, (values " + sqltest.Numbers(60) + ") y", nil},
			{"create index on t (c)", nil}, {"alter table t add d int default 7", nil}, {"analyze t", nil},
			{"alter table t add primary key (b)", []string{"!23502"}}, {"alter table t add primary key (c)", []string{"!23505"}},
			{"alter table t add primary key (nix)", []string{"!42703"}},
			{"insert into t values (-1)", nil}, // the table is unchanged
			{"alter table t add primary key (a)", nil},
			{"select count(*), sum(a), sum(d) from t", []string{"3601|6478199|25207"}}, {"select a, b, c, d from t where a = 61", []string{"61|NULL|1|7"}},
			{"select count(*) from t where c = 2", []string{"60"}}, {"insert into t values (61)", []string{"!23505"}},
			{"alter table t add primary key (c)", []string{"!42P16"}}, {"update t set a = 3600 where a = -1 returning *", []string{"3600|x|NULL|7"}},
		})
		require.Eventually(t, func() bool {
			return strings.Contains(sqltest.FirstColumn(t, s, "explain select * from t"), "(about 360")
		}, time.Minute, time.Millisecond, "they go with the rows")

		// Rows from all buckets, in several concurrent transactions, with a duplicate key far apart.
		play(t, s, []step{
			{"create table m (a int, b int)", nil}, {"insert into m select i * 7919 % 20011, i from generate_series(0, 20010) i", nil},
			{"insert into m values (5, -1)", nil}, {"alter table m add primary key (a)", []string{"!23505"}}, {"create unique index m_a on m (a)", []string{"!23505"}},
			{"delete from m where b = -1", nil}, {"create unique index m_b on m (b)", nil}, {"alter table m add primary key (a)", nil},
			{"select count(*), sum(a), sum(b), count(distinct a) from m", []string{"20011|200210055|200210055|20011"}},
			{"select a from m where b = 20010", []string{"12092"}}, {"select b from m where a = 12092", []string{"20010"}},
		})
	})
}

// Wherever CREATE TABLE or ADD PRIMARY KEY is cancelled, the table can be written afterwards.
func TestCanceledDefinitions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (a int)", nil}, {"insert into t values (1)", nil}})
		for _, c := range []struct {
			sql   string
			there func(s *catalog.Schema) bool // the first step of the statement
		}{
			{"create table u (a date primary key, b int)", func(s *catalog.Schema) bool { return s.Table("u") != nil }},
			{"alter table t add primary key (a)", func(s *catalog.Schema) bool {
				t := s.Table("t")
				return t.Moving != nil || !t.Columns[t.Key[0]].Hidden
			}},
		} {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() {
				_, err := w.Engines[0].Session().Run(ctx, c.sql)
				done <- err
			}()
			for there := false; !there; {
				time.Sleep(testnodes.Latency / 2)
				require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
					schema, err := catalog.Load(t.Context(), tx, nil)
					there = err == nil && c.there(schema)
					return err
				}))
			}
			require.Empty(t, done, "%s has ended before it is canceled", c.sql)
			cancel()
			if err := <-done; err != nil { // its last transaction may commit all the same
				require.Equal(t, sqlstate.QueryCanceled, sqlstate.Of(err), "%v", err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, sql := range []string{"insert into u values ('2000-01-01', 1)", "insert into t values (2)"} {
			_, err := s.Run(ctx, sql)
			require.NoError(t, err, sql)
		}
	})
}
