package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Indexes, constraints and defaults follow a column to its new type.
func TestDependentsOfRetypedColumn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int, b int, c varchar(3))", nil},
			{"create unique index x on t ((b + 1), (a::bigint), (b * 2))", nil},
			{"create index y on t ((c::varchar(9)))", nil},
			{"insert into t values (1, 2, 'p')", nil},
			{"alter table t alter a type bigint", nil},
			{"alter table t alter c type varchar(9)", nil},
			{"select indkey::text from pg_index where indexrelid in ('x'::regclass, 'y'::regclass) order by indexrelid", []string{"0 1 0", "3"}},
			{"insert into t values (1, 2, 'q')", []string{"!23505"}},
			{"select b from t where c = 'p'", []string{"2"}},
			{"drop index x", nil},
			{"alter table t alter b type bigint", nil},
			{"create index z on t (coalesce(a, b))", nil},
			{"alter table t alter a type text, alter b type text", nil}, // z fits neither change alone
			{"select c from t where coalesce(a, b) = '1'", []string{"p"}},
			{"create index on t (c text_pattern_ops)", nil},
			{"alter table t alter c type int using 1", []string{"!42804"}},

			{"create table u (n numeric default '1.5', at timestamp check (at > '2024-01-01 12:00' and at < '2024-01-03 12:00'), s text default '7' check (s <> ''))", nil},
			{"alter table u alter n type int, alter at type date", nil},
			{"insert into u (at) values ('2024-01-03') returning n", []string{"2"}},
			{"alter table u alter s type int using s::int", []string{"!42804"}},
			{"alter table u alter s type int using s::int, alter s drop default, drop constraint u_s_check", nil},
		})
	})
}

// An expression that only fits the old type keeps the casts that it had implicitly, and an index cannot become mutable.
func TestRetypedColumnKeepsImplicitCasts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (zip varchar(9) check (length(zip) = 5), kind varchar check (kind in ('1', 'b')), n int check (round(n, 1) < 9), at timestamp)", nil},
			{"create unique index on t (sqrt(n)) where kind in ('1', 'b')", nil},
			{"create index on t ((at + interval '1 day'))", nil},
			{"insert into t values ('12345', '1', 4)", nil},
			{"alter table t alter zip type int using zip::int, alter kind type int using kind::int, alter n type text", nil},
			{"insert into t values (1234, 1, '1')", []string{"!23514"}},
			{"insert into t values (12345, 2, '1')", []string{"!23514"}},
			{"insert into t values (12345, 1, '9')", []string{"!23514"}},
			{"insert into t values (12345, 1, '4.0')", []string{"!23505"}},
			{"insert into t values (12345, 1, '1')", nil},
			{"alter table t alter at type timestamptz", []string{"!42P17"}},
			{"create table u (s text check (length(s) > 0), n int check (n + 1 > 0))", nil}, // which have no casts
			{"alter table u alter s type int using 1", []string{"!42883"}},
			{"alter table u alter n type text", []string{"!42883"}},
		})
	})
}
