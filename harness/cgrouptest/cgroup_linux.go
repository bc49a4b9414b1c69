package cgrouptest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// New creates a control group with a memory limit in bytes below that of the test, and returns its directory. It returns "" if the
// test may not create one. The group is removed when the test ends.
func New(t *testing.T, limit int) string {
	own, err := os.ReadFile("/proc/self/cgroup")
	require.NoError(t, err)
	for line := range strings.Lines(string(own)) {
		field := strings.SplitN(strings.TrimSpace(line), ":", 3)
		root, file := "/sys/fs/cgroup/memory", "memory.limit_in_bytes"
		if field[1] == "" {
			root, file = "/sys/fs/cgroup", "memory.max"
		} else if field[1] != "memory" {
			continue
		}
		dir, err := os.MkdirTemp(filepath.Join(root, field[2]), "phantomdb-test-") //nolint:usetesting // a control group is no temporary folder
		if err != nil {
			continue
		}
		t.Cleanup(func() { require.NoError(t, os.Remove(dir)) })
		if os.WriteFile(filepath.Join(dir, file), []byte(strconv.Itoa(limit)), 0) == nil {
			return dir
		}
	}
	return ""
}
