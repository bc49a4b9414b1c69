//go:build unix

package wholefile_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// A named pipe stands for all that is no regular file. /dev/null itself would not survive a failure of this
// test where it runs as root.
func TestWholeFilePipeIsWrittenTo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, unix.Mkfifo(path, 0o600))
	got := make(chan string)
	go func() {
		b, err := os.ReadFile(path)
		got <- fmt.Sprint(string(b), err)
	}()
	require.NoError(t, wholefile.Write(path, text("a page")))
	require.Equal(t, "a page<nil>", <-got)
	info, err := os.Lstat(path)
	require.NoError(t, err)
	require.Equal(t, fs.ModeNamedPipe, info.Mode().Type())
}

// The shell's "> file" and ">> file" open a file that /dev/stdout then names: a rename would leave the shell
// with the old one, and truncating it would lose its content.
func TestWholeFileDescriptorOfAFileIsWrittenTo(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer f.Close()
	_, err = f.WriteString("before, ")
	require.NoError(t, err)
	require.NoError(t, wholefile.Write(fmt.Sprintf("/dev/fd/%d", f.Fd()), text("behind")))
	b, err := os.ReadFile(f.Name())
	require.NoError(t, err)
	require.Equal(t, "before, behind", string(b))
}
