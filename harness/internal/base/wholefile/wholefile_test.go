package wholefile_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

func text(s string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, s)
		return err
	}
}

// only checks what a directory has in it, so that nothing temporary is left.
func only(t *testing.T, dir string, names ...string) {
	t.Helper()
	list, err := os.ReadDir(dir)
	require.NoError(t, err)
	var got []string
	for _, e := range list {
		got = append(got, e.Name())
	}
	require.Equal(t, names, got)
}

func TestWholeFileWriteReplacesAtomically(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.html")
	require.NoError(t, wholefile.Write(path, text("old")))

	cut := errors.New("cut")
	err := wholefile.Write(path, func(w io.Writer) error {
		_, err := io.WriteString(w, "new")
		require.NoError(t, err)
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, "old", string(b), "a reader sees a part of the new content")
		return cut
	})
	require.ErrorIs(t, err, cut)
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "old", string(b))
	only(t, filepath.Dir(path), "page.html")

	require.NoError(t, wholefile.Write(path, text("new")))
	b, err = os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "new", string(b))
	only(t, filepath.Dir(path), "page.html")
}

func TestWholeFileFolderIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.ErrorContains(t, wholefile.Write(dir, text("x")), "is a directory, expected a file")
	only(t, dir)
}

func TestWholeFileLinkAndModeStay(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("links need a privilege there, and files have no mode")
	}
	dir := t.TempDir()
	path, link, dangling := filepath.Join(dir, "a"), filepath.Join(dir, "b"), filepath.Join(dir, "c")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.NoError(t, os.Symlink("a", link))
	require.NoError(t, os.Symlink("d", dangling))
	require.NoError(t, wholefile.Write(link, text("through a link")))
	require.NoError(t, wholefile.Write(dangling, text("first content")))
	only(t, dir, "a", "b", "c", "d")
	for name, want := range map[string]string{path: "through a link", filepath.Join(dir, "d"): "first content"} {
		info, err := os.Lstat(name)
		require.NoError(t, err)
		require.True(t, info.Mode().IsRegular())
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, want, string(b))
	}
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
}
