package backup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/backup"
)

// Prune removes the blocks that an interrupted Prune has left, and nothing that no backup has written.
func TestPruneRemovesOnlyItsOwnFiles(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		require.NoError(t, backup.Prune(t.TempDir(), 1), "without blocks")
		ask(t, e, "create table t (a int primary key)", "insert into t values (1)")
		dir := backUp(t, e)
		create := func() string {
			ask(t, e, "update t set a = a + 1")
			m, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
			require.NoError(t, err)
			return filepath.Join(dir, m.Name+".backup")
		}
		blocks := func() []string {
			list, err := filepath.Glob(filepath.Join(dir, "blocks", "*", "*"))
			require.NoError(t, err)
			return list
		}
		require.NoError(t, os.Rename(create(), filepath.Join(dir, "kept.backup")))
		require.NoError(t, backup.Prune(dir, 1))
		used := blocks()
		require.NoError(t, os.Remove(create()))
		require.Greater(t, len(blocks()), len(used))
		require.NoError(t, backup.Prune(dir, 1))
		require.Equal(t, used, blocks())

		others := []string{"0-pg_dump.backup", "shop.backup", "blocks/notes.txt", "blocks/ab/" + strings.Repeat("ab", 32)}
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "blocks", "ab"), 0o700))
		for _, name := range others {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("PGDMP of the user"), 0o600))
		}
		damaged := create()
		create()
		require.NoError(t, os.Truncate(damaged, 20))
		require.ErrorContains(t, backup.Prune(dir, 1), "nothing was removed")
		require.NoError(t, os.Remove(damaged))
		require.NoError(t, backup.Prune(dir, 1))
		for _, name := range others {
			require.FileExists(t, filepath.Join(dir, name))
		}
		names, err := open(t, dir).Names()
		require.NoError(t, err)
		require.Len(t, names, 2)
		require.NoError(t, restoreInto(t, e, dir, backup.RestoreOptions{Name: "kept", Table: "t", As: "u"}))
		require.Equal(t, "2", ask(t, e, "table u"))

		theirs := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(theirs, "lock"), []byte("4711"), 0o600))
		require.ErrorContains(t, backup.Prune(theirs, 1), "is not empty")
	})
}

// Backups of different scopes in one directory neither replace each other, nor stand in for each other.
func TestScopesShareADirectory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, dir := boot(t, 1, 1)[0], t.TempDir()
		ask(t, e, "create table t (a int primary key)", "insert into t values (1)", "create database blog")
		create := func(o backup.CreateOptions) string {
			m, err := backup.Create(t.Context(), e, dir, o)
			require.NoError(t, err)
			return m.Name
		}
		requireNames := func(want ...string) {
			t.Helper()
			names, err := open(t, dir).Names()
			require.NoError(t, err)
			require.Equal(t, want, names)
		}
		time.Sleep(time.Second)
		past := time.Now().Add(-time.Millisecond).Truncate(time.Millisecond)
		first, second := create(backup.CreateOptions{Database: "phantom", AsOf: past}), create(backup.CreateOptions{Database: "blog", AsOf: past})
		requireNames(first, second)
		whole, shop := create(backup.CreateOptions{Keep: 1}), create(backup.CreateOptions{Database: "phantom", Keep: 2})
		blog := create(backup.CreateOptions{Database: "blog", Keep: 1})
		requireNames(first, whole, shop, blog)
		require.NoError(t, backup.Prune(dir, 1))
		requireNames(whole, shop, blog)

		require.ErrorContains(t, restoreInto(t, e, dir, backup.RestoreOptions{}), "choose one with --database or --at")
		require.ErrorContains(t, restoreInto(t, e, dir, backup.RestoreOptions{Name: blog, Database: "phantom", As: "empty"}), `has only database "blog"`)
		require.NoError(t, restoreInto(t, e, dir, backup.RestoreOptions{Database: "phantom", Table: "t", As: "u"}))
		require.Equal(t, "1", ask(t, e, "table u"))
	})
}
