package folder_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/folder"
)

// A lock covers all paths of a directory, and releasing it frees all of them.
func TestFolderLock(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "data")
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Chdir(root)
	names := []string{dir, "data", "./data/../data"}
	if link := filepath.Join(root, "link"); os.Symlink(dir, link) == nil { // Windows may forbid it
		names = append(names, link)
	}
	for _, first := range names {
		lock, err := folder.Lock(vfs.Default, first, "lock")
		require.NoError(t, err)
		for _, second := range names {
			_, err := folder.Lock(vfs.Default, second, "lock")
			require.ErrorIs(t, err, folder.ErrInUse, "%s as %s", first, second)
		}
		require.NoError(t, lock.Close())
	}
	other := filepath.Join(root, "other")
	require.NoError(t, os.Mkdir(other, 0o755))
	one, err := folder.Lock(vfs.Default, dir, "lock")
	require.NoError(t, err)
	two, err := folder.Lock(vfs.Default, other, "lock")
	require.NoError(t, err)
	require.NoError(t, one.Close())
	require.NoError(t, two.Close())
	_, err = folder.Lock(vfs.Default, filepath.Join(root, "none"), "lock")
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestFolderLockInMemory(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, fs.MkdirAll("data", 0o755))
	lock, err := folder.Lock(fs, "data", "lock")
	require.NoError(t, err)
	_, err = folder.Lock(fs, "data", "lock")
	require.Error(t, err)
	require.NoError(t, lock.Close())
}
