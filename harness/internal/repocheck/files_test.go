package repocheck_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxFileBytes is four times the largest file that belongs here. A built program has tens of megabytes, which every
// user of this module would download.
const maxFileBytes = 1 << 20

func TestFilesAreSmall(t *testing.T) {
	for _, name := range repositoryFiles(t, ".") {
		info, err := os.Lstat(name)
		require.NoError(t, err)
		require.LessOrEqual(t, info.Size(), int64(maxFileBytes), "%s: expected no built program and no results", name)
	}
}

// repositoryFiles returns the tracked files below a directory.
func repositoryFiles(t *testing.T, dir string) (files []string) {
	names, err := exec.Command("git", "ls-files", "-z", dir).Output()
	if err != nil {
		t.Skip("this test reads the index of the repository")
	}
	for name := range strings.SplitSeq(strings.TrimRight(string(names), "\x00"), "\x00") {
		// go test keeps a result until a folder changes that the test has read.
		_, _ = os.ReadDir(filepath.Dir(filepath.FromSlash(name)))
		if _, err := os.Lstat(name); os.IsNotExist(err) {
			continue // it is being removed
		}
		files = append(files, name)
	}
	return files
}
