package query_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A table can get a primary key when it has rows: none, a few, or more than one transaction moves.
func TestAddPrimaryKey(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.engines[0].Session()
		play(t, s, []step{
			{"create table t (a int, b text default 'x', c int)", nil},
			{"insert into t select x.column1 * 60 + y.column1, null, x.column1 from (values " + numbers(60) + ") x, (values " + numbers(60) + ") y", nil},
			{"create index on t (c)", nil}, {"alter table t add d int default 7", nil}, {"analyze t", nil},
			{"alter table t add primary key (b)", []string{"!23502"}}, {"alter table t add primary key (c)", []string{"!23505"}},
			{"alter table t add primary key (nix)", []string{"!42703"}},
			{"insert into t values (-1)", nil}, // the table is unchanged
			{"alter table t add primary key (a)", nil},
			{"select count(*), sum(a), sum(d) from t", []string{"3601|6478199|25207"}}, {"select a, b, c, d from t where a = 61", []string{"61|NULL|1|7"}},
			{"select count(*) from t where c = 2", []string{"60"}}, {"insert into t values (61)", []string{"!23505"}},
			{"alter table t add primary key (c)", []string{"!42P16"}}, {"update t set a = 3600 where a = -1 returning *", []string{"3600|x|NULL|7"}},
		})
		require.Eventually(t, func() bool { return w.engines[0].Statistics(t.Context(), "t") != nil }, time.Minute, time.Millisecond, "they go with the rows")

		// Rows from all buckets, in several concurrent transactions, with a duplicate key far apart.
		play(t, s, []step{
			{"create table m (a int, b int)", nil}, {"insert into m select i * 7919 % 20011, i from generate_series(0, 20010) i", nil},
			{"insert into m values (5, -1)", nil}, {"alter table m add primary key (a)", []string{"!23505"}}, {"create unique index m_a on m (a)", []string{"!23505"}},
			{"delete from m where b = -1", nil}, {"create unique index m_b on m (b)", nil}, {"alter table m add primary key (a)", nil},
			{"select count(*), sum(a), sum(b), count(distinct a) from m", []string{"20011|200210055|200210055|20011"}},
			{"select a from m where b = 20010", []string{"12092"}}, {"select b from m where a = 12092", []string{"20010"}},
		})

		// If the session that adds the primary key has failed, the table is read-only until another one
		// finishes.
		play(t, s, []step{{"create table u (a int)", nil}, {"insert into u values (1)", nil}})
		require.NoError(t, w.engines[0].BeginMove(t.Context(), "u", w.Node(1).Epoch()))
		require.NoError(t, w.engines[0].Maintain(t.Context(), 1<<30))
		play(t, s, []step{
			{"select * from u", []string{"1"}}, {"insert into u values (2)", []string{"!55006"}}, {"delete from u", []string{"!55006"}}, {"create index on u (a)", []string{"!55006"}},
			{"alter table u add b int", []string{"!55006"}}, {"alter table u rename to v", []string{"!55006"}},
			{"alter table u add primary key (a)", nil}, {"insert into u values (1)", []string{"!23505"}}, {"insert into u values (2)", nil},
		})
	})
}

// The unfinished index and primary key builds of a dead node are undone.
func TestAbandonedBuilds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		e, s := w.engines[0], w.engines[0].Session()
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

// Wherever CREATE TABLE or ADD PRIMARY KEY is cancelled, the table can be written afterwards.
func TestCanceledDefinitions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.engines[0].Session()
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
				_, err := w.engines[0].Session().Run(ctx, c.sql)
				done <- err
			}()
			for there := false; !there; {
				time.Sleep(testnodes.Latency / 2)
				require.NoError(t, w.clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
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

// Prepare returns the types of parameters and columns without running the statement. If they change,
// the statement fails.
func TestPrepare(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).engines[0].Session()
		play(t, s, []step{{"create table t (a int primary key, b text, c numeric)", nil}, {"insert into t values (1, 'x', 1.5)", nil}})
		for _, c := range []struct {
			sql      string
			declared []value.Kind
			params   []value.Kind
			columns  []string
		}{
			{"select a, b || $2 from t where a = $1", nil, []value.Kind{value.Int4, value.Text}, []string{"a integer", "?column? text"}},
			{"select $1", nil, []value.Kind{value.Text}, []string{"?column? text"}},
			{"select $1", []value.Kind{value.Int8}, []value.Kind{value.Int8}, []string{"?column? bigint"}},
			{"select 1 where $1", []value.Kind{value.Null, value.Date}, []value.Kind{value.Bool, value.Date}, []string{"?column? integer"}},
			{"insert into t values ($1, $2, $3) returning c", nil, []value.Kind{value.Int4, value.Text, value.Numeric}, []string{"c numeric"}},
			{"update t set c = $1", nil, []value.Kind{value.Numeric}, nil},
			{"explain select a from t where b = $1", nil, []value.Kind{value.Text}, []string{"QUERY PLAN text"}},
			{"show TimeZone", nil, nil, []string{"TimeZone text"}}, {"begin", nil, nil, nil}, {"create table u (a int) shard by hash (a)", nil, nil, nil}, {";", nil, nil, nil},
		} {
			for range 2 { // the second time it may be in the plan cache
				p, err := s.Prepare(t.Context(), c.sql, c.declared)
				require.NoError(t, err, c.sql)
				var params []value.Kind
				for _, of := range p.Params {
					params = append(params, of.Kind)
				}
				var columns []string
				for _, of := range p.Columns {
					columns = append(columns, of.Name+" "+of.Type.String())
				}
				require.Equal(t, c.params, params, c.sql)
				require.Equal(t, c.columns, columns, c.sql)
				if c.columns != nil && len(c.params) == 1 && c.declared == nil {
					_, err = s.RunPrepared(t.Context(), p, []value.Value{value.NewText("1")})
					require.NoError(t, err, c.sql)
				}
			}
		}
		_, err := s.Prepare(t.Context(), "select a from t where b = $1", []value.Kind{value.Int4})
		require.Equal(t, sqlstate.UndefinedFunction, sqlstate.Of(err), "what was declared is not a literal")
		all, err := s.Prepare(t.Context(), "select * from t", nil)
		require.NoError(t, err)
		_, err = s.RunPrepared(t.Context(), all, []value.Value{value.NewText("1")})
		require.Equal(t, sqlstate.ProtocolViolation, sqlstate.Of(err))
		play(t, s, []step{{"alter table t add d int", nil}})
		_, err = s.RunPrepared(t.Context(), all, nil)
		require.ErrorContains(t, err, "cached plan must not change result type")

		// A constant in a type modifier is part of the plan, which texts with other constants cannot share.
		for _, sql := range []string{"select c::numeric(10, 2) from t", "select c::numeric(12, 4) from t"} {
			p, err := s.Prepare(t.Context(), sql, nil)
			require.NoError(t, err, sql)
			_, err = s.RunPrepared(t.Context(), p, nil)
			require.NoError(t, err, sql)
		}
	})
}

// A cached statement that reads no table needs no transaction.
func TestTablelessStatementNeedsNoTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.engines[0].Session()
		play(t, s, []step{{"create table t (a int)", nil}, {"select 1 + 1", []string{"2"}}, {"select (select count(*) from t)", []string{"0"}}})
		require.True(t, s.IsTableless("select 1 + 2"))
		require.False(t, s.IsTableless("select (select count(*) from t)"))
		play(t, s, []step{{"select 't'::regclass", []string{"t"}}})
		require.False(t, s.IsTableless("select 't'::regclass"), "another session can drop it")
		play(t, s, []step{{"select 1 + 2", []string{"3"}}, {"select 1 + 'x'", []string{"!22P02"}}, {"select 1 + 0", []string{"1"}}})
	})
}
