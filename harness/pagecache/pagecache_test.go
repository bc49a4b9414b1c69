package pagecache_test

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/pagecache"
)

func read(t *testing.T, fs vfs.FS, name string) string {
	t.Helper()
	f, err := fs.Open(name)
	require.NoError(t, err)
	b, err := io.ReadAll(f)
	require.NoError(t, errors.Join(err, f.Close()))
	return string(b)
}

func lose(t *testing.T, fs *pagecache.FS) *pagecache.FS {
	t.Helper()
	left, err := fs.PowerLoss()
	require.NoError(t, err)
	return left
}

// What a failed sync should have written stays readable, and reaches the disk only when it
// is written again.
func TestPageCacheFailedSync(t *testing.T) {
	fs := pagecache.New()
	require.NoError(t, fs.MkdirAll("dir", 0o755))
	f, err := fs.Create("dir/a", vfs.WriteCategoryUnspecified)
	require.NoError(t, err)
	page := func(c string) []byte { return []byte(strings.Repeat(c, 4096)) }
	write := func(at int64, c string) {
		_, err := f.WriteAt(page(c), at)
		require.NoError(t, err)
	}
	write(0, "a")
	write(4096, "b")
	require.NoError(t, f.Sync())
	write(4096, "c")
	fs.FailSyncs(func(name string) error {
		require.Equal(t, "dir/a", name)
		return syscall.EIO
	})
	require.ErrorIs(t, f.Sync(), syscall.EIO)
	fs.FailSyncs(nil)
	write(8192, "d")
	require.NoError(t, f.SyncData())
	a, b, c, d := string(page("a")), string(page("b")), string(page("c")), string(page("d"))
	require.Equal(t, a+c+d, read(t, fs, "dir/a"))
	require.Equal(t, a+b+d, read(t, lose(t, fs), "dir/a"))
	write(4096, "c")
	require.NoError(t, f.Sync())
	require.Equal(t, a+c+d, read(t, lose(t, fs), "dir/a"))
	require.NoError(t, f.Close())
}

// The disk follows the names of files.
func TestPageCacheNames(t *testing.T) {
	fs := pagecache.New()
	require.NoError(t, fs.MkdirAll("dir", 0o755))
	f, err := fs.Create("dir/a", vfs.WriteCategoryUnspecified)
	require.NoError(t, err)
	_, err = f.Write([]byte("one"))
	require.NoError(t, errors.Join(err, f.Sync(), f.Close()))
	require.NoError(t, fs.Link("dir/a", "dir/b"))
	require.NoError(t, fs.Rename("dir/a", "dir/c"))
	require.NoError(t, fs.Rename("dir", "other"))
	left := lose(t, fs)
	require.Equal(t, "one", read(t, left, "other/b"))
	require.Equal(t, "one", read(t, left, "other/c"))
	require.NoError(t, fs.Remove("other/b"))
	_, err = lose(t, fs).Stat("other/b")
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, fs.RemoveAll("other"))
	_, err = lose(t, fs).Stat("other/c")
	require.ErrorIs(t, err, os.ErrNotExist)
}
