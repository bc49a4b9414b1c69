package gate

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// The base is where the working tree left the default branch, under whatever name that is known.
func TestDefaultBase(t *testing.T) {
	benchtest.TinyModule(t)
	benchtest.Git(t, "branch", "-M", "trunk")
	var errs *clitest.Buffer
	base := func() (string, error) {
		t.Helper()
		errs = &clitest.Buffer{}
		c := &cli.Console{Err: errs}
		m := &gateRun{spec: &gateSpec{}, Experiment: experiment.Experiment{Workspace: gorunner.NewWorkspace(c, cli.StartProgress(c, ""), "gate", "")}}
		defer m.Progress.Close()
		m.Root = "."
		return m.defaultBase(t.Context())
	}
	is := func(rev, why string) {
		t.Helper()
		want, err := exec.Command("git", "rev-parse", rev).Output()
		require.NoError(t, err)
		got, err := base()
		require.NoError(t, err)
		require.Equal(t, string(want), got+"\n", why)
	}
	_, err := base()
	require.EqualError(t, err, "nothing has changed since the only commit: expected changes in the working tree, or a base")
	benchtest.Write(t, "work.go", "package tiny\n\nconst work = 2\n")
	is("HEAD", "what is not committed is compared with the last commit")
	benchtest.Commit(t, "work.go", "package tiny\n\nconst work = 3\n")
	is("HEAD~1", "a commit is compared with the one before")
	benchtest.Write(t, "old.txt", "results")
	is("HEAD~1", "a file that is no source is no change")
	benchtest.Write(t, "new_test.go", "package tiny\n")
	is("HEAD", "a new source is one")
	require.NoError(t, os.Remove("new_test.go"))
	benchtest.Git(t, "branch", "feature")
	_, err = base()
	require.ErrorContains(t, err, "it is unknown which branch changes go to: expected a base, as in go tool phantom gate feature")
	benchtest.Git(t, "branch", "-D", "feature")
	is("HEAD~1", "the only branch is the default one")
	require.Contains(t, errs.String(), "phantom gate: nothing has changed since the default branch: its last commit is compared with the one before\n")

	benchtest.Git(t, "branch", "master", "HEAD~1")
	benchtest.Commit(t, "work.go", "package tiny\n\nconst work = 4\n")
	is("master", "a local branch")
	benchtest.Git(t, "update-ref", "refs/remotes/origin/main", "HEAD~1")
	is("HEAD~1", "that of the remote is nearer to what others have")
	benchtest.Git(t, "update-ref", "refs/remotes/origin/develop", "HEAD~2")
	benchtest.Git(t, "symbolic-ref", "refs/remotes/origin/HEAD", "refs/remotes/origin/develop")
	is("HEAD~2", "the remote says which branch it is")

	here, err := os.Getwd()
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	_, err = base()
	require.ErrorContains(t, err, "not inside a git repository: expected one, or two directories or test binaries to compare")
	benchtest.Git(t, "clone", "-q", "--depth=1", "file://"+here, "shallow")
	t.Chdir("shallow")
	_, err = base()
	require.ErrorContains(t, err, "this clone has no history: git fetch --unshallow gets it")
}

// Without names, the gate measures what differs.
func TestGateSelectsChangedPackages(t *testing.T) {
	slowtest.Mark(t)
	benchtest.TinyModule(t)
	require.NoError(t, os.RemoveAll("testdata"))
	for _, dir := range []string{"same", "other"} {
		benchtest.Write(t, dir+"/tiny_test.go", strange)
		benchtest.Write(t, dir+"/work.go", "package tiny\n\nconst allocations, hits = 2, 0.9\n")
	}
	benchtest.Commit(t, "none/none.go", "package none\n")
	x := &bench{cli.ExecGo, cli.ExecProgram}

	benchtest.Write(t, "none/none.go", "package none\n\nvar X int\n")
	out, errs, status := x.gate(t.Context())
	require.Zero(t, status, errs)
	require.Regexp(t, `(?s)^nothing regressed: no benchmark executes the change\n.*\nnot measured: none/none.go: no benchmark imports its package\n`, out)

	benchtest.Write(t, "other/work.go", "package tiny\n\nconst allocations, hits = 3, 0.9\n")
	out, errs, status = x.quickGate(t.Context(), "--pairs", "6", "--confirm", "9", "--benchtime", "100x")
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, `(?m)^regress +allocs/op +2 +3 .* example\.com/tiny/other Fill$`, out)
	require.NotContains(t, out, "tiny/same")
	require.Regexp(t, `phantom gate: built with go1\S+, in \d+s\n`, errs)
	require.Contains(t, errs, "phantom gate: measuring 4 benchmarks in ./other, in runs of 100x; nothing differs in 2 packages with benchmarks\n")
	status2, err := exec.Command("git", "status", "--porcelain").Output()
	require.NoError(t, err)
	require.NotContains(t, string(status2), "_artifacts")
}

// Benchmarks that exceed the budget are reported, with the time that they would take.
func TestGateFitsItsBudget(t *testing.T) {
	s := newWorkScript(t, 200, "1000 ns/op", nil)
	for side, names := range s.cases {
		s.cases[side] = append(slices.Clip(names), "Other")
	}
	synctest.Test(t, func(t *testing.T) {
		s.before = func(int) { time.Sleep(5*time.Second - time.Millisecond) } // in virtual time; no pair ends with the budget
		start := time.Now()
		out, errs, status := s.gate(t.Context(), "--json")
		require.Equal(t, cli.StatusMissing, status, errs)
		require.Contains(t, errs, "measuring 201 benchmarks in ., in runs of 50ms and for 10m at most\n")
		require.InDelta(t, defaultBudget, time.Since(start), float64(5*time.Second), "this script cannot be interrupted")
		var r regression.Record
		require.NoError(t, json.Unmarshal([]byte(out), &r))
		require.Equal(t, regression.Coverage{Benchmarks: 201, LeftOut: 141, TimesLeftOut: 60}, r.Coverage)
		require.Equal(t, 1, r.Rows[200].Pairs, "every function has a say")

		s.before = func(int) { time.Sleep(200 * time.Millisecond) }
		s.cases = map[string][]string{"base": {"Work/k=1", "Other"}, "head": {"Work/k=1", "Other"}}
		s.slow = map[string]time.Duration{"Other": 20 * time.Second}
		for _, again := range []bool{false, true} {
			s.runs = 0
			out, errs, status = s.gate(t.Context(), "--budget", "2m")
			require.Equal(t, cli.StatusMissing, status, errs)
			require.Regexp(t, `(?m)^equivalent .* Work/k=1$`, out)
			require.Contains(t, out, "no regression seen; times of 1 of 2 benchmarks left out\n")
			require.Contains(t, out, "Other ns/op: no time for enough pairs: --budget 17m has time for every benchmark\n")
			require.Equal(t, again, s.runs == 0)
		}
	})
}

// What a vendor folder holds can change without the version that go.mod names.
func TestGateOfAVendoredModule(t *testing.T) {
	slowtest.Mark(t)
	benchtest.TinyModule(t)
	benchtest.Git(t, "rm", "-q", "-r", "testdata", "work.go")
	benchtest.Write(t, "go.mod", "module example.com/tiny\n\ngo 1.24\n\nrequire example.com/dep v1.0.0\n")
	benchtest.Write(t, "vendor/modules.txt", "# example.com/dep v1.0.0\n## explicit; go 1.24\nexample.com/dep\n")
	benchtest.Write(t, "tiny_test.go", `package tiny

import (
	"testing"

	"example.com/dep"
)

var sink []byte

func BenchmarkFill(b *testing.B) {
	b.ReportAllocs()
	for range b.N {
		for range dep.Allocations {
			sink = make([]byte, 64)
		}
	}
	b.ReportMetric(1000, "ns/op")
}
`)
	benchtest.Commit(t, "vendor/example.com/dep/dep.go", "package dep\n\nconst Allocations = 2\n")
	benchtest.Write(t, "vendor/example.com/dep/dep.go", "package dep\n\nconst Allocations = 3\n")
	x := &bench{cli.ExecGo, cli.ExecProgram}
	out, errs, status := x.quickGate(t.Context(), "HEAD", "--benchtime", "1000x", "--pairs", "6", "--confirm", "9")
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, `(?m)^regress +allocs/op +2 +3 `, out)
	require.Contains(t, out, "Changed files that these benchmarks depend on: vendor/example.com/dep/dep.go.")
}
