package pgwire_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// pg_dump writes tables, keys, constraints, sequences, comments and rows in a way that psql restores to the same.
func TestDumpIsRestored(t *testing.T) {
	s := serve(t, boot(t), pgwire.Options{})
	run := func(input, name string, args ...string) string {
		t.Helper()
		out, errs, err := s.program(t, input, name, args...)
		require.NoError(t, err, errs)
		return out
	}
	shop, err := os.ReadFile(filepath.Join("..", "..", "testdata", "programs", "shop.sql"))
	require.NoError(t, err)
	run(string(shop), "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
	run(`create role keeper; create role client;
		create function guarded() returns text language sql security definer set search_path = '', "A b" set timezone = 'Asia/Tokyo' as 'select current_user::text';
		alter function guarded owner to keeper; revoke execute on function guarded from public; grant execute on function guarded to client;`, "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
	dump := func(database string) string {
		lines := strings.Split(run("", "pg_dump", database), "\n")
		for i, line := range lines {
			if strings.HasPrefix(line, `\restrict`) || strings.HasPrefix(line, `\unrestrict`) { // followed by a random word
				lines[i] = ""
			}
		}
		return strings.Join(lines, "\n")
	}
	first := dump("shop")
	for _, part := range []string{"FOREIGN KEY (a) REFERENCES public.a(id) ON DELETE CASCADE", "setval('public.s', 10, true)", "COMMENT ON TABLE public.a", "WHERE (a > 1)", "NOT VALID", "2\t2\t2021"} {
		require.Contains(t, first, part)
	}
	for _, part := range []string{"SECURITY DEFINER", "SET search_path TO '', 'A b'", "REVOKE ALL ON FUNCTION public.guarded() FROM PUBLIC", "ON FUNCTION public.guarded() TO client"} {
		require.Contains(t, first, part)
	}
	require.NotContains(t, first, "SCHEMA public") // which each database has
	run("", "createdb", "copy")
	run(first, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "copy")
	require.Equal(t, first, dump("copy"))
}
