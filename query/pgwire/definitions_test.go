package pgwire_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// The definitions that pg_dump reads mean the same as the constraints and the defaults that they describe.
func TestDefinitionsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	require.Equal(t, "CREATE TABLE, INSERT 0 1, I", c.exchange(simple(`create table t (i int default 3, big bigint default 15000000000, n numeric default 1.5,
		r real default 2.6, ch char(4) default 'ab', codes char(2)[] default '{ab}', tx text default 'ab ', v varchar(5) default 'ab ', d date default '2024-01-02',
		ts timestamp default '2024-01-02 12:00', iv interval default '1 day', a int[] default '{1,2}', j jsonb default '{"k": 1}', bits bit(3) default '101');
		insert into t default values`)))
	conditions := []string{
		"ch = 'ab'", "ch = 'ab '", "ch in ('ab', 'cd')", "ch = v", "ch <> tx", "ch like 'ab  '", "ch ~ ' $'", "ch || 'c' = 'abc'", "codes = '{ab}'",
		"d + 1 > d", "d + i > '2024-01-04'", "d < ts", "ts - interval '1 day' < d", "ts + '1 day' > ts", "iv * 2 > iv", "ts - ts < iv", "d + 1 in ('2024-01-03', '2024-01-09')",
		"i > r", "i <> r", "r between 2 and i", "i & 1 = 1", "i ^ 2 = 9", "big / 10000000000 = 1", "abs(n) > i / 2", "abs(n)::smallint = 2", "round(n) = 2",
		"(case when i > 0 then n end)::int = 2", "extract(year from d) = 2024", "position('b' in tx) = 2", "age(ts, '2020-01-01') > iv", "make_interval(days => i) > iv",
		"a @> '{1}'", "a || i = '{1,2,3}'", "a || '{4}' = '{1,2,4}'", "array_position(a, '2') = 2", "j @> '{}'", "j - 'k' = '{}'", "bits = b'101'", "coalesce(d, ts) < ts",
	}
	for i, condition := range conditions {
		conditions[i] = fmt.Sprintf("add constraint c%d check (%s)", i, condition)
	}
	require.Equal(t, "ALTER TABLE, I", c.exchange(simple("alter table t "+strings.Join(conditions, ", "))))
	tests := c.exchange(simple(`select string_agg(test, ';') from (
		select substr(pg_get_constraintdef(oid), 7) from pg_constraint where conrelid = 't'::regclass union all
		select attname || ' = ' || pg_get_expr(adbin, adrelid) || '::' || format_type(atttypid, atttypmod)
		from pg_attrdef join pg_attribute on (attrelid, attnum) = (adrelid, adnum)) x (test)`))
	list := strings.Split(strings.TrimSuffix(tests, ", SELECT 1, I"), ";")
	require.Len(t, list, len(conditions)+14)
	for _, test := range list {
		require.Equal(t, "t, SELECT 1, I", c.exchange(simple("select "+test+" from t")), test)
	}
}
