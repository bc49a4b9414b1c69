package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Statements have names in their session, whether SQL or the protocol has prepared them.
func TestNamedStatements(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table n (id int primary key, v text)", nil},
			{"prepare put (int, text) as insert into n values ($1, $2) returning id", nil},
			{"prepare put as select 1", []string{"!42P05"}},
			{"execute put (1 + 1, 'x')", []string{"2"}}, {"execute put (3, null)", []string{"3"}}, {"execute put (2, 'y')", []string{"!23505"}},
			{"execute put (1)", []string{"!42601"}}, {"execute put ((select id from n), '')", []string{"!0A000"}}, {"execute none", []string{"!26000"}},
			{"execute put ('x', '')", []string{"!22P02"}},
			{"PREPARE \"As\" /* as */ AS select v, $1::date from n where id = $2", nil}, {"execute \"As\" ('2024-02-29', 2)", []string{"x|2024-02-29"}},
			{"prepare wrong as select 1 +", []string{"!42601"}}, {"prepare wrong as select * from nowhere", []string{"!42P01"}}, {"prepare wrong (polygon) as select $1", []string{"!42704"}},
			{"select name, parameter_types, from_sql, generic_plans from pg_prepared_statements order by name", []string{"As|{date,integer}|t|1", "put|{integer,text}|t|3"}},
			{"select statement from pg_prepared_statements where name = 'put'", []string{"prepare put (int, text) as insert into n values ($1, $2) returning id"}},
			{"begin", nil}, {"execute put (4, 'x')", []string{"4"}}, {"rollback", nil}, {"execute put (4, 'x')", []string{"4"}},
			{"deallocate put", nil}, {"execute put (5, 'x')", []string{"!26000"}}, {"deallocate put", []string{"!26000"}},
			{"discard plans", nil}, {"execute \"As\" (null, 2)", []string{"x|NULL"}},
			{"deallocate all", nil}, {"select count(*) from pg_prepared_statements", []string{"0"}},
			{"prepare p as select 1", nil}, {"discard all", nil}, {"execute p", []string{"!26000"}},
		})
		play(t, other, []step{{"prepare p as select 1", nil}, {"execute p", []string{"1"}}})
		play(t, s, []step{{"execute p", []string{"!26000"}}})
	})
}

// Tables and statements can be replaced after a statement was prepared. The statement fails if its
// columns have changed, and must not execute itself.
func TestNamesOfPrepared(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		keep := func(name, sql string) *query.Prepared {
			t.Helper()
			s.DropPrepared(name)
			p, err := s.Prepare(t.Context(), sql, nil)
			require.NoError(t, err)
			require.NoError(t, s.StorePrepared(name, p))
			return p
		}
		test := func(p *query.Prepared, want ...string) {
			t.Helper()
			r, err := s.RunPrepared(t.Context(), p, nil)
			if want == nil {
				require.Equal(t, sqlstate.FeatureNotSupported, sqlstate.Of(err), "%v", err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, want, rows(r))
		}
		play(t, s, []step{{"create table n (id int primary key, v int)", nil}, {"declare c cursor with hold for select 1 as a", nil}})
		fetch := keep("", "fetch all c")
		test(fetch, "1")
		play(t, s, []step{{"close c", nil}, {"declare c cursor with hold for select 1 as a, 2 as b", nil}})
		test(fetch)
		play(t, s, []step{{"fetch c", []string{"1|2"}}})

		keep("put", "insert into n values (1, 2) returning id")
		execute := keep("execute", "execute put")
		keep("put", "insert into n values (1, 2) returning id, v")
		test(execute)
		play(t, s, []step{{"select count(*) from n", []string{"0"}}})
		keep("put", "insert into n values (1, 2) returning id")
		test(execute, "1")
		keep("put", "execute \"execute\"")
		test(execute)
	})
}

// The statements of a text share a transaction, even if all plans are cached.
func TestCachedScriptsShareTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		for range 3 {
			for _, sql := range []string{"select set_config('a.b', 'x', true); select current_setting('a.b')", "declare c cursor for select 'x'; fetch c"} {
				var last []string
				require.NoError(t, s.RunAll(t.Context(), sql, func(r *query.Result) error {
					last = rows(r)
					return nil
				}), sql)
				require.Equal(t, []string{"x"}, last, sql)
			}
		}
		play(t, s, []step{{"fetch c", []string{"!34000"}}})
	})
}

// A cursor returns the rows as of its declaration, in parts.
func TestCursors(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		many := "select i from generate_series(1, 1500) i order by 1"
		play(t, s, []step{
			{"create table c (id int primary key)", nil}, {"insert into c select i from generate_series(1, 9) i", nil},
			{"declare a cursor for select 1", []string{"!25P01"}}, {"fetch a", []string{"!34000"}},
			{"begin", nil}, {"declare a no scroll cursor for select id from c where id < 8 order by id", nil},
			{"delete from c where id > 2", nil}, {"fetch a", []string{"1"}}, {"fetch 2 from a", []string{"2", "3"}}, {"move a", nil}, {"fetch relative 2 in a", []string{"6"}},
			{"savepoint s", nil}, {"fetch prior from a", []string{"!55000"}}, {"rollback to s", nil},
			{"declare b cursor for select id from c for update", nil}, {"declare b cursor for select 1", []string{"!42P03"}}, {"rollback to s", nil},
			{"fetch b", []string{"!34000"}}, {"rollback to s", nil},
			{"declare b cursor for select id from c order by id for update", nil}, {"fetch all from b", []string{"1", "2"}},
			{"select name, is_holdable, is_scrollable, statement from pg_cursors order by 1",
				[]string{"a|f|f|declare a no scroll cursor for select id from c where id < 8 order by id", "b|f|f|declare b cursor for select id from c order by id for update"}},
			{"fetch forward all from a", []string{"7"}}, {"fetch a", []string{}}, {"close a", nil}, {"savepoint s", nil}, {"close a", []string{"!34000"}}, {"rollback to s", nil},
			{"declare a scroll cursor for select id from c for update", []string{"!0A000"}}, {"rollback to s", nil}, {"declare h cursor with hold for " + many, nil}, {"commit", nil},
			{"fetch b", []string{"!34000"}}, {"fetch 1 from h", []string{"1"}}, {"begin", nil}, {"fetch absolute 1400 from h", []string{"1400"}}, {"rollback", nil},
			{"fetch h", []string{"1401"}}, {"close all", nil}, {"fetch h", []string{"!34000"}},
			{"declare h cursor with hold for select id from c order by id", nil}, {"fetch 1 from h", []string{"1"}}, {"discard all", nil}, {"fetch h", []string{"!34000"}},
			{"begin", nil}, {"declare h cursor with hold for select 1", nil}, {"rollback", nil}, {"fetch h", []string{"!34000"}},
			{"begin", nil}, {"declare a cursor for select set_config('a.b', 'x', true), 1", nil}, {"fetch a", []string{"x|1"}}, {"select current_setting('a.b')", []string{"x"}},
			{"close a", nil}, {"declare a cursor for " + many, nil},
		})
		r := run(t, s, "move 100 from a")
		if r.Changed != 100 {
			t.Fatalf("it has moved by %d", r.Changed)
		}
		if n := count(t, run(t, s, "fetch all in a")); n != 1400 {
			t.Fatalf("there are %d rows", n)
		}
	})
}

// A cursor without NO SCROLL moves in both directions, and stops before its first row and after its last.
func TestScrollCursors(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"begin", nil}, {"declare a scroll cursor for select generate_series(1, 2500)", nil}, {"fetch prior a", []string{}},
			{"fetch 2 a", []string{"1", "2"}}, {"fetch relative 0 a", []string{"2"}}, {"fetch backward 5 a", []string{"1"}}, {"fetch a", []string{"1"}},
			{"fetch last a", []string{"2500"}}, {"fetch a", []string{}}, {"fetch prior a", []string{"2500"}}, {"fetch absolute -3 a", []string{"2498"}},
			{"fetch relative -2000 a", []string{"498"}}, {"fetch absolute 9999 a", []string{}}, {"move backward 1500 a", nil}, {"fetch a", []string{"1002"}},
		})
		require.Equal(t, 1001, count(t, run(t, s, "fetch backward all a")))
		play(t, s, []step{{"fetch a", []string{"1"}}, {"rollback", nil}})
	})
}

// A block that has written can become read-only, until its savepoint ends.
func TestSetTransactionAfterQuery(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int)", nil}, {"commit and chain", []string{"!25P01"}}, {"begin deferrable", nil}, {"insert into t values (1)", nil},
			{"savepoint s", nil}, {"set transaction read only", nil}, {"insert into t values (2)", []string{"!25006"}}, {"rollback to s", nil},
			{"set transaction isolation level repeatable read", []string{"!25001"}}, {"rollback to s", nil},
			{"set transaction read only", nil}, {"set transaction read write", []string{"!25001"}}, {"rollback to s", nil},
			{"insert into t values (3)", nil}, {"release s", nil}, {"set transaction read only", nil}, {"commit and chain", nil},
			{"select current_setting('transaction_read_only'), current_setting('transaction_deferrable'), sum(a) from t", []string{"on|on|4"}}, {"commit", nil},
			{"show transaction_deferrable", []string{"off"}},
		})
	})
}

// count is how many rows a result has.
func count(t *testing.T, r *query.Result) (n int) {
	t.Helper()
	for rows := r.Rows; len(rows) > 0; {
		n += len(rows)
		if r.More == nil {
			break
		}
		var err error
		if rows, err = r.More(); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// Prepare returns the types of parameters and columns without running the statement. If they change,
// the statement fails.
func TestPrepare(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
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
