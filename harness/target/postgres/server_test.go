package postgres_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestRun(t *testing.T) {
	s := postgres.Need(t)
	got, err := s.Run(t.Context(), []string{
		"create table t (a int, b text)", "insert into t values (1, 'x'), (2, null)", "select * from t order by a;", "select 1/0", "select nothing", "values (1)", "select a from t where false", "delete from t returning *", "show search_path",
	})
	require.NoError(t, err)
	require.Equal(t, []postgres.Answer{
		{}, {}, {Rows: []string{"1\tx", `2` + "\t" + `\N`}}, {Error: "22012"}, {Error: "42703"}, {Rows: []string{"1"}}, {}, {Rows: []string{"1\tx", `2` + "\t" + `\N`}}, {Rows: []string{`"$user", public`}},
	}, got)
}

func TestStartInKeepsTheDataThere(t *testing.T) {
	parent := t.TempDir()
	if _, err := postgres.Find(); errors.Is(err, postgres.ErrMissing) && os.Getenv("PHANTOM_POSTGRES") == "" {
		t.Skip(err) // as Need does: only where no server was promised
	}
	if os.Geteuid() == 0 { // the server has another account
		require.NoError(t, os.Chmod(parent, 0o700))
		_, err := postgres.StartIn(t.Context(), parent)
		require.ErrorIs(t, err, postgres.ErrUnreachable)
		require.NoError(t, errors.Join(os.Chmod(parent, 0o755), os.Chmod(filepath.Dir(parent), 0o755)))
	}
	s, err := postgres.StartIn(t.Context(), parent)
	require.NoError(t, err)
	found, _ := filepath.Glob(filepath.Join(parent, "*", "data", "pg_wal"))
	require.NoError(t, s.Close())
	require.Len(t, found, 1)
	left, err := os.ReadDir(parent)
	require.NoError(t, err)
	require.Empty(t, left)
}
