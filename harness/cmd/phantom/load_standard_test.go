package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/cli/clitest"
)

// Each standard workload runs on a node in this process, and its checks hold. .ci/nightly runs them on other servers. It takes minutes:
//
//	PHANTOM_MODE=standard go test -run=StandardWorkloads -v ./harness/cmd/phantom
func TestStandardWorkloadsInProcess(t *testing.T) {
	if harness.CurrentMode() != harness.ModeStandard {
		t.Skip("only in the standard mode")
	}
	for _, name := range []string{"orderentry", "smallbank", "pgbench/all", "sysbench/all", "ycsb/all", "decision", "star", "clicks"} {
		t.Run(name, func(t *testing.T) {
			at, _ := serving(t, "--memory", "4GiB")
			out, errs, _ := phantom(t, clitest.NoGo, "load", name, at["sql"], "--rate=5", "--for=10s", "--warmup=0s", "--lag=1", "--timeout=5m", "-c=4", "--level=errors < 1%")
			t.Log(out)
			require.Contains(t, out, "\n5/s ", errs)
			for _, failure := range []string{"failed:", "wrong:"} {
				require.NotContains(t, out, failure)
			}
		})
	}
}
