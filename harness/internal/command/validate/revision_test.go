package validate

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestOnlyEndToEnd(t *testing.T) {
	f := newFakeCluster()
	f.rates[ProcessTransactions] = 900
	o, rows := f.validate(t, "--only", "end-to-end")
	require.Equal(t, cli.StatusMiss, o.status, o.stdout)
	require.Len(t, rows, 6)
	require.Equal(t, verdict.Miss, rows["transactions-throughput"].Verdict)

	only := *f.plan
	f.validate(t)
	require.True(t, only.OnlySQL && only.HasSQLLoad() && !only.Includes(ProcessScaleOut))
	require.Equal(t, []any{f.plan.CaseName(ProcessQueries), f.plan.Samples, f.plan.Length}, []any{only.CaseName(ProcessQueries), only.Samples, only.Length}, "as in a whole run")
}

func TestRevisionLeavesTheWorkingTreeAlone(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	git := func(args ...string) string {
		out, err := gorunner.Git(t.Context(), dir, append([]string{"-c", "user.name=x", "-c", "user.email=x", "-c", "commit.gpgsign=false"}, args...)...)
		require.NoError(t, err)
		return out
	}
	refuses := func(want string, args ...string) {
		o := (&fakeMachine{processes: newFakeCluster().measure}).validate(t.Context(), t, args...)
		require.Equal(t, cli.StatusBadInput, o.status)
		require.Contains(t, o.stderr, want)
	}
	refuses("in no clone of PhantomDB", "--only", "end-to-end", "--revision", "HEAD")
	refuses("--revision is for this machine", "--hosts", "a,b,c", "--revision", "HEAD")

	git("init", "--quiet")
	benchtest.Write(t, "go.mod", "module "+module+"\n")
	benchtest.Write(t, "version", "committed")
	git("add", ".")
	git("commit", "--quiet", "-m", "one")
	benchtest.Write(t, "version", "edited")
	refuses(`--revision "HEAD~1": expected a commit`, "--only", "end-to-end", "--revision", "HEAD~1")

	v := &validation{console: &cli.Console{Out: t.Output(), Err: t.Output()}, options: &options{revision: "HEAD"}}
	source, err := v.checkOutRevision(t.Context())
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(source.Dir, "version"))
	require.NoError(t, err)
	require.Equal(t, "committed", string(text))
	require.NoError(t, v.workspace.Close())
	require.NoDirExists(t, source.Dir)
	require.Equal(t, "version", git("diff", "--name-only"))
}
