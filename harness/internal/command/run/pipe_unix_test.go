//go:build unix

package run

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

// readPipe makes a named pipe, which stands for /dev/null and all else that must not be replaced by a file, and
// returns a function that waits for what is written to it.
func readPipe(t *testing.T) (path string, text func() string) {
	path = filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, unix.Mkfifo(path, 0o600))
	got := make(chan []byte, 1)
	go func() {
		b, _ := os.ReadFile(path) // an error shows as a missing text
		got <- b
	}()
	return path, func() string {
		info, err := os.Lstat(path)
		require.NoError(t, err)
		require.Equal(t, os.ModeNamedPipe, info.Mode().Type(), "the pipe has been replaced")
		return string(<-got)
	}
}

func TestReportWritesToAPipe(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+benchtest.Put+"PASS\n")
	path, text := readPipe(t)
	_, errs, status := phantom(t, clitest.NoGo, "report", f[0], "-o", path)
	require.Zero(t, status, errs)
	require.Contains(t, text(), "</html>")
}

func TestRunWritesToAPipe(t *testing.T) {
	path, text := readPipe(t)
	synctest.Test(t, func(t *testing.T) {
		out, errs, status := phantom(t, (&fakeGo{}).run, "run", "--count", "1", "--out", path, "./a")
		require.Zero(t, status, errs)
		require.Contains(t, out, "A/k=2", "the table is of what was written")
	})
	require.Contains(t, text(), "BenchmarkA/k=2")
}
