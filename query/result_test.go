package query_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// readInParts reads a result as the wire protocol does. It returns the number of rows, and the most bytes of texts in one part.
func readInParts(t *testing.T, r *query.Result) (n, widest int) {
	t.Helper()
	defer r.Close()
	for rows := r.Rows; len(rows) > 0; {
		size := 0
		for _, row := range rows {
			for _, v := range row {
				size += len(v.Text())
			}
		}
		if n, widest = n+len(rows), max(widest, size); r.More == nil {
			break
		}
		var err error
		rows, err = r.More()
		require.NoError(t, err)
	}
	return n, widest
}

// Wide rows reach the client some megabytes at a time: from a query, a cursor, a suspended portal and RETURNING.
func TestWideResultsComeInParts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		s.Streams = true
		run := func(sql string) *query.Result {
			t.Helper()
			r, err := s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			return r
		}
		const wide = "repeat('wide text, ', 30000) || i"
		run("create table t (i int primary key)")
		run("insert into t select generate_series(1, 60)")
		run("begin")
		run("declare c scroll cursor for select " + wide + " from t")
		for _, sql := range []string{"select " + wide + " from t", "fetch all from c", "fetch backward all from c", "update t set i = -i returning " + wide} {
			r := run(sql)
			require.NoError(t, r.Detach())
			n, widest := readInParts(t, r)
			require.Equal(t, 60, n, sql)
			require.Less(t, widest, 9<<20, sql)
			require.Zero(t, e.Memory().Used(), sql)
		}
	})
}

// While other statements hold the node's memory, a result goes to a file, and rows that must stay in memory fail.
func TestResultsWithoutMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		s.Streams = true
		_, err := s.Run(t.Context(), "create table t (i int primary key)")
		require.NoError(t, err)
		var others exec.Hold
		require.NoError(t, others.Resize(e.Memory(), 300<<20))

		r, err := s.Run(t.Context(), "select i, md5(i::text) from generate_series(1, 20000) i")
		require.NoError(t, err)
		n, _ := readInParts(t, r)
		require.Equal(t, 20000, n)

		sqltest.RunEach(t, s, "set lock_timeout = '1s'", "insert into t select generate_series(1, 5000) on conflict do nothing")
		const locking = "select from t for update"
		_, err = s.Run(t.Context(), locking)
		require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err))
		others.Release()
		_, err = s.Run(t.Context(), locking)
		sqltest.RunEach(t, s, "select")
		require.NoError(t, err)
		require.Zero(t, e.Memory().Used())
	})
}

// A cached plan refers to its version of the catalog, with all tables. Old versions are freed although their texts never come again.
func TestOldCatalogVersionsAreFreed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		var versions []weak.Pointer[catalog.Schema]
		for i := range 12 {
			for _, sql := range []string{"create table t%d (id serial primary key, a text unique)", "insert into t%d (a) values ($1)", "select count(*) from t%d where a > $1"} {
				var args []value.Value
				if sql[0] != 'c' {
					args = append(args, value.NewText("x"))
				}
				_, err := s.Run(t.Context(), fmt.Sprintf(sql, i), args...)
				require.NoError(t, err)
			}
			latest, _ := e.CachedSchemas()
			versions = append(versions, weak.Make(latest))
		}
		for range 3 { // pools take two
			runtime.GC()
		}
		for i, v := range versions[:len(versions)-3] {
			require.True(t, v.Value() == nil, "the catalog with %d tables", i+1)
		}
	})
}

// An UPDATE with a join changes each row once, also if the keys of its matches exceed the memory of a statement.
func TestRepeatedMatchesBeyondMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{MemoryBytes: 1 << 20, TempDir: t.TempDir()})
		require.NoError(t, err)
		e.KeepChanged(64 << 10)
		s := e.Session()
		defer s.Close(t.Context())
		var r *query.Result
		for _, sql := range []string{
			"create table t (i int primary key, n int)",
			"insert into t select generate_series(0, 3999), 0",
			"update t set n = n + 1 from generate_series(0, 15999) j where i = j % 4000",
		} {
			r, err = s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
		}
		require.Equal(t, 4000, r.Changed)
	})
}

// A statement whose syntax tree would not fit is refused before it is parsed, by each way to the parser.
func TestLongStatementIsRefused(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		s.Streams = true
		long := "values (0)" + strings.Repeat(", (1)", 1<<20)
		_, err := s.Run(t.Context(), long)
		require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err))
		_, err = s.Prepare(t.Context(), long, nil)
		require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err))
		require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(s.RunAll(t.Context(), "select 1; "+long, func(*query.Result) error { return nil })))
		_, err = s.Run(t.Context(), "select length('"+strings.Repeat("(1),", 1<<16)+"')")
		require.NoError(t, err)
		require.Zero(t, e.Memory().Used())
	})
}
