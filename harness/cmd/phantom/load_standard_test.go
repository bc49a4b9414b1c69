package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// Each standard workload runs on a node in this process, and its checks hold. .ci/bench/nightly runs them on other servers. It takes minutes:
//
//	PHANTOM_MODE=standard go test -run=StandardWorkloads -v ./harness/cmd/phantom
func TestStandardWorkloadsInProcess(t *testing.T) {
	if harness.CurrentMode() != harness.ModeStandard {
		t.Skip("only in the standard mode")
	}
	for _, name := range []string{"orderentry", "smallbank", "pgbench/all", "sysbench/all", "ycsb/all", "application", "queue", "retention", "decision", "star", "clicks"} {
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

// The checks of the workload application hold in a closed loop, in which its transactions meet on a few users. --rate max measures
// no curve.
func TestApplicationInClosedLoop(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	text, err := os.ReadFile("../../internal/drive/workload/standard/application.load")
	require.NoError(t, err)
	file := scriptFile(t, "application.load", strings.NewReplacer("10000 * :scale", "20", "products 1000", "products 5").Replace(string(text)))
	at, _ := serving(t)
	out, errs, status := phantom(t, clitest.NoGo, "load", file, at["sql"], "-c=4", "--max-tries=1000", "--rate=max", "--for=1s", "--warmup=0s", "--out=-")
	require.Zero(t, status, out+errs)
	require.Regexp(t, `(?m)^BenchmarkLoad/script=application/clients=4/load=max\t.*\t0 errors/op`, out)
	require.NotContains(t, out, "load=0.")
}
