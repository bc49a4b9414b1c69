package benchtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Git runs git as a user who has a name.
func Git(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.Command("git", append([]string{"-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// tiny is a benchmark whose figures come from the seed of the run, so that no
// machine is too busy for it: both sides of a pair are equally disturbed.
const tiny = `package tiny

import (
	"os"
	"strconv"
	"testing"
)

func report(b *testing.B, cost float64) {
	seed, _ := strconv.Atoi(os.Getenv("PHANTOM_SEED"))
	for b.Loop() {
	}
	b.ReportMetric(1000*cost*(1+float64(seed%100)/100), "ns/op")
	b.ReportMetric(0, "allocs/op") // or a short run counts a new thread of the runtime
	b.ReportMetric(0, "B/op")
}

func BenchmarkWork(b *testing.B) { b.Run("k=1", func(b *testing.B) { report(b, work) }) }
`

// TinyModule makes a repository with that benchmark, and moves there.
func TinyModule(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("this test compares revisions of git")
	}
	t.Chdir(t.TempDir())
	Write(t, "go.mod", "module example.com/tiny\n\ngo 1.26\n")
	Write(t, "tiny_test.go", tiny)
	Write(t, "work.go", "package tiny\n\nconst work = 1\n")
	Write(t, "testdata/gate", "# All of it.\nPHANTOM_NODES=3\n. Work/k=1\n")
	Write(t, ".gitignore", "_artifacts/\n")
	Git(t, "init", "-q")
	Git(t, "add", ".")
	Git(t, "commit", "-q", "-m", "a")
}

// Write writes a file, and creates its directory.
func Write(t *testing.T, name, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
}

// NoTrees requires that nothing is left of revisions that were checked out.
func NoTrees(t *testing.T) {
	t.Helper()
	trees, err := exec.Command("git", "worktree", "list").Output()
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(trees), "\n"), "%s", trees)
}

// Commit writes a file, and commits all changes.
func Commit(t *testing.T, name, text string) {
	t.Helper()
	Write(t, name, text)
	Git(t, "add", ".")
	Git(t, "commit", "-q", "-m", "a")
}
