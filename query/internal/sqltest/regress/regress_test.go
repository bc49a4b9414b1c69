package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScriptsAreSplitAsByPsql(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "t.data"), []byte("7\n"), 0o600))
	list, err := splitScript(`-- it's a comment;
select ';', E'\';', $a$;$$;$a$, /* ; /* ; */ ; */ x[1:n]::text;
\d t
copy t (nothing) from stdin;
copy t from stdin;
1
\.
\set file :abs_srcdir '/t.data'
copy t from :'file';
load :'library';
select 1\; select 2 \gset
create rule r as on insert to t do (select 1; select 2);
`, dir)
	require.NoError(t, err)
	require.Equal(t, []statement{
		{SQL: `select ';', E'\';', $a$;$$;$a$, /* ; /* ; */ ; */ x[1:n]::text`, Line: 2},
		{SQL: "copy t (nothing) from stdin", Line: 4},
		{SQL: "copy t from stdin", Line: 5, Input: "1\n"},
		{SQL: "copy t from stdin", Line: 9, Input: "7\n"},
		{SQL: "select 1; select 2", Line: 11},
		{SQL: "create rule r as on insert to t do (select 1; select 2)", Line: 12},
	}, list)
}

func TestOnlyOrderByOrdersRows(t *testing.T) {
	want := answer{Columns: []string{"a", "b"}, Rows: [][]string{{"1", "x"}, {"1", "y"}}}
	got := answer{Rows: [][]string{{"1", "y"}, {"1", "x"}}}
	for sql, same := range map[string]bool{
		"table t": true, "table t order by a": true, "table t order by 1": true, "table t order by a, b": false, "table t order by a + 1": false,
	} {
		require.Equal(t, same, agree(sql, want, got), sql)
	}
	require.False(t, agree("table t", want, answer{Rows: [][]string{{"1", "x"}, {"1", "x"}}}))
}

func TestDifferencesAreTracedToTheirCause(t *testing.T) {
	one, two := answer{Rows: [][]string{{"1"}}}, answer{Rows: [][]string{{"2"}}}
	refusal, missing, open := answer{Code: "0A000", Message: "no"}, answer{Code: "42P01"}, answer{InBlock: true}
	d := newDivergence()
	for _, step := range []struct {
		sql       string
		want, got answer
		class     class
	}{
		{"create table t (p point)", answer{}, refusal, refused},
		{"insert into u select 1 from t", answer{}, missing, follows},
		{"table u", one, two, follows},
		{"table v", one, two, wrongAnswer},
		{"table v", missing, two, accepted},
		{"table v", one, missing, otherError},
		{"table t", one, answer{Code: "XX000"}, crash},
		{"create table u ()", answer{}, answer{}, agrees},
		{"table u", one, two, wrongAnswer},
		{"delete from v", open, open, agrees},
		{"select point(1, 2)", open, refusal, refused},
		{"select 1", open, answer{Code: "25P02"}, follows},
		{"commit", answer{}, answer{}, agrees},
		{"table v", one, two, follows},
		{"declare c cursor for table w", answer{}, answer{}, agrees},
		{"fetch 1 from c", one, two, incomparable},
		{"declare c cursor for table w order by 1", answer{}, answer{}, agrees},
		{"fetch c", one, two, wrongAnswer},
		{"set datestyle = sql", answer{}, refusal, refused},
		{"select current_date", one, two, follows},
		{"reset datestyle", answer{}, answer{}, agrees},
		{"select current_date", one, two, wrongAnswer},
	} {
		v := d.classify(step.sql, step.want, step.got)
		require.Equal(t, step.class, v.class, step.sql)
		if v.class == follows {
			require.Equal(t, "no", v.cause, step.sql)
		}
	}
	d.endFile([]string{"table t"})
	require.Equal(t, follows, d.classify("table t", one, two).class)
	require.Equal(t, wrongAnswer, d.classify("table v", one, two).class)
}
