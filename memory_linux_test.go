package phantomdb

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/cgrouptest"
)

// A service with MemoryMax= and a container that sees the host's control groups have their limit in a
// group below the root, and perhaps not in the group of the process itself but in one above it.
func TestMemoryOfTheControlGroup(t *testing.T) {
	const variable = "PHANTOM_TEST_PRINT_MEMORY"
	if os.Getenv(variable) != "" {
		o, err := Options{Dir: t.TempDir()}.withDefaults()
		require.NoError(t, err)
		t.Logf("default of %d bytes", o.MemoryBytes)
		return
	}
	outer := cgrouptest.New(t, 1<<30)
	if outer == "" {
		t.Skip("the test may not make a control group with a limit of memory")
	}
	inner := filepath.Join(outer, "inner")
	require.NoError(t, os.Mkdir(inner, 0o755))
	t.Cleanup(func() { require.NoError(t, os.Remove(inner)) })

	cmd := exec.Command("sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, inner, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), variable+"=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "default of "+strconv.Itoa(1<<29)+" bytes")
}
