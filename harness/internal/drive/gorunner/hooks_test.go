package gorunner

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestHooksCompileForOtherSystems(t *testing.T) {
	slowtest.MarkLong(t)
	for _, system := range []string{"darwin", "windows"} {
		w := &Workspace{Console: &cli.Console{GoTest: cli.ExecGo}}
		s := &Side{Dir: t.TempDir(), BuildDir: t.TempDir(), Env: []string{"GOOS=" + system}}
		require.NoError(t, w.readSettings(t.Context(), s))
		require.NotEmpty(t, s.hooks.whyNoTurns)
		hooked, err := s.with(s.hooks)
		require.NoError(t, err)
		_, err = hooked.goCommand(t.Context(), w.Console, []string{"build"}, []string{"testing"})
		require.NoError(t, err)
	}
}

// The go command of this test is the same everywhere, as with GOTOOLCHAIN=local, unless the side asks for another.
func TestEachSideGetsTheGoThatItNames(t *testing.T) {
	for _, c := range []struct{ base, head, want string }{
		{"go 1.22\ntoolchain go1.22.5", "go 1.22\ntoolchain go1.26.1", "go1.22.5 go1.26.1"},
		{"go 1.25", "go 1.26", "go1.25.0 go1.26.1"},
		{"go 1.22", "go 1.22\ntoolchain go1.24.2", "go1.26.1 go1.24.2"},
		{"go 1.22", "go 1.23", "go1.26.1 go1.26.1"},
	} {
		console := &cli.Console{GoTest: fakeToolchains, Err: t.Output()}
		w := &Workspace{Console: console, Progress: cli.StartProgress(console, "")}
		var sides [2]*Side
		for k, lines := range []string{c.base, c.head} {
			sides[k] = &Side{Dir: t.TempDir(), GoVersion: "go1.26.1"}
			benchtest.Write(t, filepath.Join(sides[k].Dir, "go.mod"), "module m\n"+lines+"\n")
		}
		require.NoError(t, w.SeparateToolchains(t.Context(), sides))
		w.Progress.Close()
		require.Equal(t, c.want, sides[0].GoVersion+" "+sides[1].GoVersion)
	}
}

func fakeToolchains(_ context.Context, _, env []string, out io.Writer) (int, error) {
	_, err := fmt.Fprintf(out, `{"GOVERSION": %q}`, strings.TrimPrefix(env[0], "GOTOOLCHAIN="))
	return 0, err
}
