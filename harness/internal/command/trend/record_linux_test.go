package trend

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// The stand-ins for the programs of the job record. gh has the artifacts in the directory uploaded.
const (
	fakeGo = `#!/bin/sh
case "$1 $2" in
"env GOVERSION") sed -n 's/^go_version=\([^ ]*\).*/\1/p' .ci/lib.sh ;;
"env GOMODCACHE") echo /none ;;
"build -o") ln -s "$BENCHGATE" "$3/benchgate" ;;
esac
`
	fakeGH = `#!/bin/sh
if [ "$1 $2" = "run download" ]; then mkdir -p _artifacts && cp -r "uploaded/$5" "$7"; fi
`
)

// A night is a repository in which the job record of nightly.yml can run.
type night struct {
	*testing.T

	dir, script string
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func newNight(t *testing.T) *night {
	t.Helper()
	n := &night{T: t, dir: t.TempDir()}
	for name, text := range map[string]string{
		".ci/bench/record": readFile(t, "../../../../.ci/bench/record"), ".ci/lib.sh": readFile(t, "../../../../.ci/lib.sh"), ".ci/env": "",
		"bin/go": fakeGo, "bin/gh": fakeGH,
	} {
		benchtest.Write(t, filepath.Join(n.dir, name), text)
		require.NoError(t, os.Chmod(filepath.Join(n.dir, name), 0o700))
	}
	var workflow struct {
		Jobs struct {
			Record struct {
				Needs any
				Steps []struct{ Run string }
			}
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(readFile(t, "../../../../.github/workflows/nightly.yml")), &workflow))
	require.Contains(t, workflow.Jobs.Record.Needs, "validate", "its artifact would come too late")
	for _, step := range workflow.Jobs.Record.Steps {
		n.script += step.Run
	}
	out, status := n.shell("git init -q && git -c user.name=x -c user.email=x commit -q --allow-empty -m one && git init -q --bare origin")
	require.Zero(t, status, out)
	return n
}

func (n *night) shell(script string) (output string, status int) {
	n.Helper()
	self, err := os.Executable()
	require.NoError(n, err)
	cmd := exec.CommandContext(n.Context(), "bash", "-ec", script)
	cmd.Dir = n.dir
	cmd.Env = []string{"PATH=" + n.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + n.dir, "BENCHGATE=" + self, "GITHUB_RUN_ID=1", "PHANTOM_PUSH=origin"}
	out, err := cmd.CombinedOutput()
	require.NotNil(n, cmd.ProcessState, err)
	return string(out), cmd.ProcessState.ExitCode()
}

// upload adds the artifact of a job. samples is the directory of its calibration in there, "" for none.
func (n *night) upload(name, results, samples string) {
	n.Helper()
	dir := filepath.Join(n.dir, "uploaded", name)
	benchtest.Write(n.T, filepath.Join(dir, "results.txt"), results)
	if samples != "" {
		e := artifact.Environment{ID: "p", Commit: "0123456789abcdef", Start: time.Now(), Compute: &artifact.Probe{P50: 5e5, Count: 15}}
		require.NoError(n, os.MkdirAll(filepath.Join(dir, samples), 0o777))
		require.NoError(n, artifact.WriteEnvironment(filepath.Join(dir, samples), e))
	}
}

// record runs the job, and returns its output and the runs that it has pushed.
func (n *night) record(wantStatus int) (output, pushed string) {
	n.Helper()
	output, status := n.shell(n.script)
	require.Equal(n, wantStatus, status, output)
	pushed, _ = n.shell("git -C origin grep -h . trend -- runs")
	return output, pushed
}

const (
	measured       = benchtest.Head + benchtest.Put + "PASS\n"
	samplesOfSuite = "validation-artifacts/samples"
)

// In testdata/validate.txt some rows of the scale-out miss their limits.
func TestNightStoresTheResultsOnProcesses(t *testing.T) {
	n, validated := newNight(t), readFile(t, "testdata/validate.txt")
	n.upload("nightly", measured, "artifacts")
	n.upload("validate", validated, samplesOfSuite)
	out, pushed := n.record(cli.StatusOK)
	require.Regexp(t, `kept validate.txt as run .*, reference 500 us`, out)
	for line := range strings.Lines(validated) {
		if strings.HasPrefix(line, "Benchmark") {
			require.Equal(t, strings.HasPrefix(line, "BenchmarkProcess"), strings.Contains(pushed, line), line)
		}
	}

	var trend history.Trend
	require.NoError(t, json.Unmarshal([]byte(readFile(t, filepath.Join(n.dir, "_artifacts/record/trend.json"))), &trend))
	units := map[string][]string{}
	for _, s := range trend.Series {
		units[s.Benchmark] = append(units[s.Benchmark], s.Unit)
		if strings.HasPrefix(s.Benchmark, "Process") {
			require.Contains(t, s.Machine, "Xeon", "only the suites name it")
		}
	}
	require.Contains(t, units, "Put/disk=sync")
	require.Contains(t, units["ProcessTransactions/nodes=3/clients=20"], "ops/s")
	for _, name := range []string{"transfers/nodes=6", "transfers/nodes=12", "reads/nodes=12"} {
		want := []string{"efficiency", "mean-efficiency", "load-cv", "calls/op", "commands/op", "fsyncs/op", "leader-changes", "errors/op"}
		require.ElementsMatch(t, want, units["ProcessScaleOut/tables=hashed/load=tenants/mix="+name], name)
	}
	require.Contains(t, readFile(t, filepath.Join(n.dir, "_artifacts/record/trend.html")), "ProcessScaleOut")
}

func TestFailedJobDoesNotCostTheResultsOfTheOther(t *testing.T) {
	validated := readFile(t, "testdata/validate.txt")
	suites, _, _ := strings.Cut(validated, "BenchmarkProcess")
	cutShort := validated[:strings.LastIndex(validated, "PASS\n")]
	for name, c := range map[string]struct {
		nightly, validate, samples string
		status                     int
		hasScaleOut                bool
	}{
		"no validation":             {nightly: measured},
		"no process has started":    {measured, suites, samplesOfSuite, cli.StatusOK, false},
		"the scale-out has failed":  {measured, cutShort, samplesOfSuite, cli.StatusOK, true},
		"no suite has run":          {measured, validated, "", cli.StatusOK, true},
		"no results of the nightly": {"", validated, samplesOfSuite, cli.StatusBadInput, true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNight(t)
			if c.nightly != "" {
				n.upload("nightly", c.nightly, "artifacts")
			}
			if c.validate != "" {
				n.upload("validate", c.validate, c.samples)
			}
			_, pushed := n.record(c.status)
			require.Equal(t, c.nightly != "", strings.Contains(pushed, "BenchmarkPut"))
			require.Equal(t, c.hasScaleOut, strings.Contains(pushed, "BenchmarkProcessScaleOut"))
		})
	}
}
