package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// leaveFree holds all of m but some megabytes, until the test ends. It returns how much it holds.
func leaveFree(t *testing.T, m *exec.Memory, limitMiB, freeMiB int64) int64 {
	t.Helper()
	others := new(exec.Hold)
	require.NoError(t, others.Resize(m, (limitMiB-freeMiB)<<20))
	t.Cleanup(others.Release)
	return others.Bytes()
}

func streamingSession(t *testing.T, e *query.Engine) *query.Session {
	s := e.Session()
	t.Cleanup(func() { s.Close(t.Context()) })
	s.Streams = true
	return s
}

// The memory with which functions and procedures work counts, although their results are short.
func TestWorkingMemoryCounts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s, held := streamingSession(t, e), leaveFree(t, e.Memory(), 256, 8)
		const zeros = "('[' || repeat('0,', 200000) || '0]')::json"
		for _, sql := range []string{
			"select array_fill(7, array[5000, 5000]) is null",
			"select array_to_string(array_fill(7, array[5000]), repeat('-', 5000)) is null",
			"select array_replace(array_fill('a'::text, array[5000]), 'a', repeat('b', 5000)) is null",
			"select array_fill(7, array[200000]) @> array[7]",
			"select replace(repeat('a', 5000), 'a', repeat('b', 5000)) is null",
			"select repeat('word ', 200000)::tsvector is null",
			"select 'a' like repeat('%b', 200000)",
			"select to_jsonb(" + zeros + ") is null",
			"select count(*) from json_array_elements(" + zeros + ")",
			"do $$ declare " + enumerate("v# text := repeat('x', 1000000 + #);", 12, " ") + " begin end $$",
			"do $$ begin execute 'select 1 where 1 in (' || repeat('2,', 100000) || '3)'; end $$",
			"select 1 /* it's short */ where 1 in (" + strings.Repeat("2,", 100_000) + "3)",
		} {
			play(t, s, []step{{sql, []string{"!53200"}}})
			require.Equal(t, held, e.Memory().Used(), "%.100s", sql)
		}
		for _, sql := range []string{"do 'begin %s end'", "create function long() returns int language sql as '%s'"} {
			play(t, s, []step{{fmt.Sprintf(sql, strings.Repeat("select 1,1,1,1;", 300_000)), []string{"!53200"}}})
		}
		// These need little more than the encoding of their arrays, or a few rows.
		play(t, s, []step{
			{"select cardinality(array_remove(array_fill(7, array[400000]) || 8, 7))", []string{"1"}},
			{"select count(*) from unnest(string_to_array(repeat('a,', 400000), ','))", []string{"400001"}},
			{`do $$ declare r record; n int := 0; begin
			for r in select repeat('x', 200000 + i) as v from generate_series(1, 100) i loop n := n + 1; perform 1; end loop;
			assert n = 100; end $$`, nil},
		})
		require.Equal(t, held, e.Memory().Used())
	})
}

// What a session keeps counts until it is dropped, in whatever way.
func TestRetainedMemoryCounts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s, held := streamingSession(t, e), leaveFree(t, e.RetainedMemory(), 128, 4)
		long := strings.Repeat("x", 1<<20)
		for undo, sql := range map[string]string{
			"deallocate all": "prepare p%d as select '" + long + "'",
			"discard all":    "prepare q%d as select '" + long + "'",
			"close all":      "declare c%d cursor with hold for select repeat('x', 500000)",
			"reset all":      "select set_config('my.s%d', repeat('x', 1000000), false) is null",
			"rollback":       "select count(pg_notify('c%d', repeat('x', 5000) || i)) from generate_series(1, 200) i",
		} {
			var err error
			if undo == "rollback" {
				play(t, s, []step{{"begin", nil}})
			}
			for i := 0; i < 8 && err == nil; i++ {
				_, err = s.Run(t.Context(), fmt.Sprintf(sql, i))
			}
			require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err), "%s: %v", undo, err)
			play(t, s, []step{{undo, nil}})
			require.Equal(t, held, e.RetainedMemory().Used(), undo)
		}
	})
}

// Each statement's locks fit, but a transaction keeps them all.
func TestLocksOfATransactionCount(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{MemoryBytes: 1 << 20, TempDir: t.TempDir()})
		require.NoError(t, err)
		play(t, streamingSession(t, e), []step{
			{"create table t (i int primary key)", nil},
			{"insert into t select generate_series(1, 4000)", nil},
			{"begin isolation level read committed", nil},
			{"do $$ begin for n in 0..6 loop perform from t where i / 500 = n for update; end loop; end $$", nil},
			{"select count(*) from t", []string{"4000"}},
			{"select i from t where i = 4000 for update", []string{"!53200"}},
			{"rollback", nil},
			{"select i from t where i = 4000 for update", []string{"4000"}},
		})
	})
}
