package memory_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// FuzzStatement runs any text as a statement. It must end in time, with rows or with an error of the user's: no internal error.
func FuzzStatement(f *testing.F) {
	paths, err := filepath.Glob("../../../testdata/*.s*")
	require.NoError(f, err)
	for _, path := range paths {
		b, err := os.ReadFile(path)
		require.NoError(f, err)
		between := ";\n"
		if filepath.Ext(path) == ".slt" {
			between = "\n\n"
		}
		for text := range strings.SplitSeq(string(b), between) {
			text, _, _ = strings.Cut(text, "\n----")
			if head, sql, found := strings.Cut(text, "\n"); found && between == "\n\n" && head[0] != '#' {
				text = sql
			}
			f.Add(text)
		}
	}
	setup := []string{
		"create table t (a int primary key, b text, c numeric(10,2), d date, e float8)",
		"insert into t values (1, 'one', 1.5, '2000-01-01', 0.5), (2, 'two', null, null, -2), (3, null, 3, '2001-02-03', null)",
		"create table u (a int, f text, g bigint)",
		"insert into u values (1, 'x', 10), (1, 'y', null), (null, 'z', 12)",
	}
	f.Fuzz(func(t *testing.T, sql string) {
		tables := memory.New(memory.Optimized, 2)
		for _, s := range setup {
			_, err := tables.Run(t.Context(), s)
			require.NoError(t, err)
		}
		const most = 100 * time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), most)
		defer cancel()
		began := time.Now()
		_, err := tables.Run(ctx, sql)
		if ctx.Err() == nil && err != nil && sqlstate.Of(err) == sqlstate.InternalError {
			t.Fatalf("%q is %v", sql, err)
		}
		if took := time.Since(began); took > 50*most { // machines may be busy
			t.Fatalf("%q has taken %v", sql, took)
		}
	})
}
