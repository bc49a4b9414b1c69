package validate

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
)

// commit commits a module whose file "version" has a text, and returns the commit.
func commit(t *testing.T, dir, text string) string {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module "+module+"\r\n"), 0o666))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "version"), []byte(text), 0o666))
	var out string
	for _, args := range [][]string{{"init", "-q"}, {"add", "."}, {"-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qm", text}, {"rev-parse", "HEAD"}} {
		var err error
		out, err = gorunner.Git(t.Context(), dir, args...)
		require.NoError(t, err)
	}
	return out
}

func TestSourceIsThatOfTheBinary(t *testing.T) {
	checkout, cached := t.TempDir(), t.TempDir()
	first, second := commit(t, checkout, "first"), commit(t, checkout, "second")
	commit(t, cached, "cached")
	c := &cli.Console{GoTest: func(_ context.Context, args, _ []string, out io.Writer) (int, error) {
		if args[len(args)-1] != module+"@v1.2.3" {
			fmt.Fprint(out, `{"Error": "unknown revision"}`)
			return 1, nil
		}
		fmt.Fprintf(out, "go: downloading\n{\"Dir\": %s}\n", strconv.Quote(cached))
		return 0, nil
	}}
	find := func(own stamp) string {
		s, isOwn, err := findSource(t.Context(), c, own, t.TempDir())
		if err != nil {
			return err.Error()
		}
		text, err := os.ReadFile(filepath.Join(s.Dir, "version"))
		require.NoError(t, err)
		if !isOwn {
			return string(text) + ", perhaps edited"
		}
		return string(text)
	}
	t.Chdir(t.TempDir())
	gone := filepath.Join(checkout, "gone")
	require.Equal(t, "cached", find(stamp{version: "v1.2.3", dir: checkout}), "installed by its version")
	require.Equal(t, "second", find(stamp{version: "v1.2.3", revision: second, dir: checkout}), "built in a checkout")
	require.Equal(t, "first", find(stamp{version: "v1.2.3", revision: first, dir: checkout}), "which has moved on")
	require.Equal(t, "cached", find(stamp{version: "v1.2.3", revision: first, dir: gone}), "or is gone")
	require.Equal(t, "second, perhaps edited", find(stamp{dir: checkout}), "built with uncommitted changes")
	require.Contains(t, find(stamp{version: "v9.9.9"}), "unknown revision")
	require.Contains(t, find(stamp{dir: gone}), "run it in a clone of PhantomDB")

	t.Chdir(filepath.Join(checkout, ".git"))
	require.Equal(t, "second, perhaps edited", find(stamp{version: "v1.2.3"}), "in a clone")

	t.Setenv("PATH", "")
	require.Contains(t, find(stamp{}), "there is no go command")
}
