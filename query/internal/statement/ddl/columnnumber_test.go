package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// A UNIQUE constraint that repeats another key of CREATE TABLE gets no index, and so is not dumped.
func TestRepeatedKeyHasNoIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int unique, b int unique, primary key (a), unique (b), unique (b, a))", nil},
			{"select indexname from pg_indexes where tablename = 't' order by 1", []string{"t_b_a_key", "t_b_key", "t_pkey"}},
		})
	})
}

// The hidden key of a table takes no column number and no name, whether it is last, in the middle or replaced.
func TestHiddenKeyLeavesNoGap(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		numbers := []step{
			{"select attnum, attname from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by 1", []string{"1|a", "2|........pg.dropped.2........", "3|rowid"}},
			{"select relnatts from pg_class where relname = 't'", []string{"3"}},
			{"select ordinal_position from information_schema.columns where table_name = 't' order by 1", []string{"1", "3"}},
			{"select adnum from pg_attrdef", []string{"3"}},
			{"select conkey::text from pg_constraint where conname = 'positive'", []string{"{3}"}},
			{"select indkey::text from pg_index where indexrelid = 'x'::regclass", []string{"3 1"}},
			{"select col_description('t'::regclass, 3), pg_describe_object('pg_class'::regclass, 't'::regclass, 3)", []string{"note|column rowid of table t"}},
			{"select refobjsubid from pg_depend where objid = 'x'::regclass order by 1", []string{"1", "3"}},
			{"select has_column_privilege('reader', 't', 3::int2, 'select'), has_column_privilege('reader', 't', 1::int2, 'select')", []string{"t|f"}},
			{"set role reader", nil},
			{"select rowid from t", []string{"5"}},
			{"select a from t", []string{"!42501"}},
			{"reset role", nil},
		}
		play(t, s, []step{
			{"create table t (a int)", nil},
			{"insert into t values (1)", nil},
			{"alter table t add b int, add rowid int default 5 constraint positive check (rowid > 0)", nil},
			{"alter table t drop b", nil},
			{"create index x on t (rowid, a)", nil},
			{"comment on column t.rowid is 'note'", nil},
			{"create role reader", nil},
			{"grant select (rowid) on t to reader", nil},
		})
		for _, change := range []string{"select", "alter table t add primary key (a)", "alter table t drop constraint t_pkey"} {
			play(t, s, append([]step{{change, nil}}, numbers...))
		}
	})
}
