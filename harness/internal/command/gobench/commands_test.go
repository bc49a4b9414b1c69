package gobench

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// No command treats one file as two runs, or silently merges two files with the same benchmarks.
func TestSeveralFiles(t *testing.T) {
	text := benchtest.Head + benchtest.Put + "PASS\n"
	f := benchtest.Files(t, text, text)
	for _, command := range []string{"scale", "plan", "bands"} {
		_, errs, status := phantom(t, clitest.NoGo, command, f[0], f[0])
		require.Equal(t, cli.StatusBadInput, status)
		require.Equal(t, "phantom "+command+": "+f[0]+" is given twice: expected each file once, or its samples count double\n", errs)
		_, errs, _ = phantom(t, clitest.NoGo, command, f[0], f[1])
		require.Contains(t, errs, "phantom "+command+": several files have Put/disk=sync: their results count as samples of one version; use compare for two versions\n")
	}
	_, errs, status := phantom(t, clitest.NoGo, "report", f[0], f[0])
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "is given twice")
}

// A command that produced nothing leaves nothing.
func TestFailuresLeaveNoFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("own/_artifacts", 0o777)) // of the user
	f := benchtest.Files(t, "PASS\n")
	for _, dir := range []string{".", "own"} {
		t.Chdir(dir)
		_, errs, status := phantom(t, cli.ExecGo, "gate")
		require.Equal(t, cli.StatusBadInput, status, errs)
		_, errs, status = phantom(t, cli.ExecGo, "run")
		require.NotZero(t, status, errs)
		_, errs, status = phantom(t, clitest.NoGo, "trend", "import", f[0])
		require.Equal(t, cli.StatusBadInput, status, errs)
	}
	list, err := filepath.Glob("../*/*")
	require.NoError(t, err)
	require.Equal(t, []string{"../own/_artifacts"}, list)
	list, err = filepath.Glob("_artifacts/*")
	require.NoError(t, err)
	require.Empty(t, list)
	require.NoFileExists(t, "../_artifacts")
}

// The user's repository does not see what the commands keep, unless the user chose the folder.
func TestGitSeesNoArtifacts(t *testing.T) {
	benchtest.TinyModule(t)
	require.NoError(t, os.Remove(".gitignore"))
	f := benchtest.Files(t, benchtest.Head+benchtest.Put+"PASS\n")
	for _, store := range []string{filepath.Join("_artifacts", "trend"), "kept"} {
		_, errs, status := phantom(t, clitest.NoGo, "trend", "add", f[0], "--commit", "HEAD", "--store", store)
		require.Zero(t, status, errs)
	}
	out, err := exec.Command("git", "status", "--porcelain").Output()
	require.NoError(t, err)
	require.Equal(t, " D .gitignore\n?? kept/\n", string(out))
}

// The error for an invalid argument suggests a valid one.
func TestUsageErrorsSuggestAValidValue(t *testing.T) {
	benchtest.TinyModule(t)
	require.NoError(t, os.Remove(experiment.CasesFile))
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"gate", "--budget", "1"}, "phantom gate: --budget 1: expected a time such as 90s or 10m;"},
		{[]string{"gate", "--benchtime", "5"}, "phantom gate: --benchtime 5: expected a time such as 1s, or a number of operations such as 100x;"},
		{[]string{"gate", "--benchtime", "0x"}, "--benchtime 0x: expected a time"},
		{[]string{"run", "--benchtime", "-1s"}, "phantom run: --benchtime -1s: expected a time"},
		{[]string{"run", "--bench", "("}, "phantom run: --bench (: error parsing regexp: missing closing ): `(`: expected a regular expression"},
		{[]string{"gate", "HEAD", "--packages", "./nope"}, "directory not found: expected directories of the module such as ./codec"},
		{[]string{"gate", "HEAD", "--packages", ".", "--bench", "None"}, "phantom gate: --packages .: neither side has a benchmark there that matches --bench \"None\": expected"},
		{[]string{"gate", "nope"}, "phantom gate: base nope: expected a revision, a directory with a module, or a test binary\n"},
		{[]string{"gate", "HEAD", "nope"}, "phantom gate: head nope: expected a revision, a directory with a module, or a test binary\n"},
	} {
		_, errs, status := phantom(t, cli.ExecGo, c.args...)
		require.Equal(t, cli.StatusBadInput, status, c.args)
		require.Contains(t, errs, c.want)
	}
	t.Chdir(t.TempDir())
	_, errs, _ := phantom(t, cli.ExecGo, "trend")
	require.Equal(t, "phantom trend: expected one of add, show, report, annotate, import, prune; phantom trend -h explains them\n", errs)
	_, errs, _ = phantom(t, cli.ExecGo, "trend", "show")
	require.Equal(t, "phantom trend show: --store _artifacts/trend: there is no such directory: trend add and trend import create it\n", errs)
	_, errs, status := phantom(t, cli.ExecGo, "run")
	require.Equal(t, cli.StatusBadInput, status)
	require.Equal(t, "phantom run: not inside a module: expected a working directory with a go.mod\n", errs)
}

// A run without results says why.
func TestRunWithoutResults(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(_ context.Context, _, env []string, out io.Writer) (int, error) {
		if slices.Contains(env, "PHANTOM_LIST=1") {
			fmt.Fprint(out, "# case BenchmarkA 1s\nok  \ta\t1s\n")
			return 0, nil
		}
		fmt.Fprint(out, "pkg: a\npanic: no connection\nFAIL\ta\t0.1s\n")
		return 1, nil
	}
	_, errs, status := phantom(t, run, "run", "--out", "r.txt")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "\npanic: no connection\nFAIL\ta\t0.1s\nno results; the output is in r.txt\n")
}
