package phantomdb_test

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
	names, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		t.Skip("this test reads the index of the repository")
	}
	for name := range strings.SplitSeq(strings.TrimRight(string(names), "\x00"), "\x00") {
		// go test keeps a result until a folder changes that the test has read.
		_, _ = os.ReadDir(filepath.Dir(filepath.FromSlash(name)))
		info, err := os.Lstat(filepath.FromSlash(name))
		if os.IsNotExist(err) {
			continue // it is being removed
		}
		require.NoError(t, err)
		require.LessOrEqual(t, info.Size(), int64(maxFileBytes), "%s: expected no built program and no results", name)
	}
}
