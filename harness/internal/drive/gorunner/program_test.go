package gorunner

import (
	"crypto/rand"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestProgramIsBuiltOnlyIfNoneIsUpToDate(t *testing.T) {
	slowtest.Mark(t)
	if runtime.GOOS == "windows" {
		t.Skip("only the nodes of validate need Program, and it starts none on Windows")
	}
	const pkg = "example.com/say/cmd/say"
	t.Setenv("GOFLAGS", "") // go tool ignores them
	dir := writeModule(t, map[string]string{
		"go.mod":          "module example.com/say\n\ngo 1.26\n\ntool " + pkg + "\n",
		"cmd/say/main.go": "package main\n\nimport \"example.com/say\"\n\nfunc main() { print(say.Word) }\n",
	})
	run := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	var word string
	edit := func() {
		word = rand.Text() // the cache outlives the test
		benchtest.Write(t, "say.go", "package say\n\nvar Word = \""+word+"\"\n")
	}
	own, scratch := filepath.Join(t.TempDir(), "own"), t.TempDir()
	isBuilt := func() bool {
		file, err := (&Side{Dir: dir}).Program(t.Context(), &cli.Console{GoTest: cli.ExecGo}, pkg, own, scratch)
		require.NoError(t, err)
		require.Equal(t, word, run(file))
		return strings.HasPrefix(file, scratch)
	}
	edit()
	run("go", "build", "-o", own, pkg)
	require.False(t, isBuilt(), "after go build")
	run("git", "init", "-q")
	run("go", "build", "-o", own, pkg)
	require.False(t, isBuilt(), "with the stamp of a repository")
	edit()
	require.True(t, isBuilt(), "the binary is stale")
	edit()
	run("go", "tool", "say")
	require.False(t, isBuilt(), "after go tool")
}
