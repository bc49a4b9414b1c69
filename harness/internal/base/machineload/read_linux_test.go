package machineload

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestProcessTimeIsExact(t *testing.T) {
	own := func() time.Duration {
		user, system, _ := measure.CPU()
		return user + system
	}
	before, got, after := own(), ProcessTime(os.Getpid()), own()
	require.GreaterOrEqual(t, got, before)
	require.LessOrEqual(t, got, after+2*time.Microsecond, "getrusage rounds its two parts down")

	ended := exec.Command("true")
	require.NoError(t, ended.Run())
	require.Zero(t, ProcessTime(ended.Process.Pid))
}
