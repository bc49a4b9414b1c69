package backup_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/backup"
)

// Prune removes the blocks that an interrupted Prune has left, although it removes no backup.
func TestPruneRemovesUnusedBlocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, dir := boot(t, 1, 1), t.TempDir()
		require.NoError(t, backup.Prune(t.TempDir(), 1), "without blocks")
		ask(t, e[0], "create table t (a int primary key)", "insert into t values (1)")
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		used, err := filepath.Glob(filepath.Join(dir, "blocks", "*", "*"))
		require.NoError(t, err)
		require.NotEmpty(t, used)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "blocks", "unused"), nil, 0o600))
		require.NoError(t, backup.Prune(dir, 1))
		require.NoFileExists(t, filepath.Join(dir, "blocks", "unused"))
		for _, name := range used {
			require.FileExists(t, name)
		}
	})
}
