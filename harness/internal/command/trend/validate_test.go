package trend

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// The gate cannot run the benchmarks of validate, because go test does not have them.
func TestRegressionOnProcessesNamesValidate(t *testing.T) {
	compare := func(flags string) []string {
		return []string{fmt.Sprintf("go tool phantom validate%s --revision abc0011 --out _artifacts/abc0011; "+
			"go tool phantom validate%[1]s --revision abc0012 --out _artifacts/abc0012; "+
			"go tool phantom compare _artifacts/abc0011/results.txt _artifacts/abc0012/results.txt", flags)}
	}
	for _, c := range []struct {
		mode, names, unit string
		want              []string
	}{
		{"standard", "ProcessScaleOut/tables=hashed/mix=reads/nodes=25 ProcessScaleOut/tables=default/mix=reads/nodes=50", "calls/op", compare(" --only scaling --nodes 50")},
		{"quick", "ProcessScaleOut/tables=hashed/mix=reads/nodes=12", "leader-changes", compare(" --mode quick --only scaling --nodes 12")},
		{"stress", "ProcessSize/op=count", "cost-ratio", compare(" --mode stress --only size")},
		{"standard", "ProcessTransactions/nodes=3/clients=20", "cpu-ns/op", compare(" --only end-to-end --clients 20")},
		{"stress", "ProcessQueries/nodes=5/clients=64/rtt=2ms", "cpu-ns/op", compare(" --mode stress --only end-to-end --nodes 5 --clients 64 --latency 2ms")},
		{"standard", "ProcessVertical/mix=transactions/resources=all", "cpu-ns/op", compare(" --only end-to-end")},
		{"long-running", "ProcessQueries/nodes=3/clients=20", "cpu-ns/op", compare(" --mode long-running --only leaks --clients 20")},
		{"standard", "ProcessRandomKeys/tables=hashed/mix=reads/nodes=12", "calls/op", compare(" --only scaling --nodes 12")},
		{"standard", "ProcessCommands/nodes=6/clients=20", "cpu-ns/op", compare(" --hosts local --nodes 6 --clients 20")},
		{"standard", "ProcessTransactions/clients=20", "cpu-ns/op", nil}, // a running cluster
		{"quick", "Processes", "cpu-ns/op", []string{"go tool phantom gate abc0011 abc0012 --packages=./harness/cmd/phantom --bench='^BenchmarkProcesses$'"}},
	} {
		dir := t.TempDir()
		store := filepath.Join(dir, "trend")
		for night := range 18 {
			text := fmt.Sprintf("goos: linux\ngoarch: amd64\nphantom-mode: %s\npkg: %s\n", c.mode, benchtext.ProcessPackage)
			for name := range strings.FieldsSeq(c.names) {
				text += fmt.Sprintf("Benchmark%s\t400\t%d %s\n", name, 100*(1+night/12)+night%3, c.unit)
			}
			file := filepath.Join(dir, fmt.Sprintf("2026-11-%02d-abc%04d.txt", night+1, night))
			benchtest.Write(t, file, text+"PASS\n")
			_, errs, status := phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
			require.Zero(t, status, errs)
		}
		out, errs, status := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
		require.Equal(t, statusRegressed, status, out+errs)
		var commands []string
		for _, match := range regexp.MustCompile(`find the cause: (.*)`).FindAllStringSubmatch(out, -1) {
			commands = append(commands, match[1])
		}
		require.Equal(t, c.want, commands, c.names)
	}
}
