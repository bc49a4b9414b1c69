package repocheck_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fakeReleaseTool is a gh that keeps one release in the working directory.
const fakeReleaseTool = `#!/bin/sh
case "$1 $2" in
"run download") exit 1 ;;
"release view") cat body ;;
"release create") echo "generated notes" >body ;;
"release edit") cp "$5" body ;;
"release upload") shift 4; cp "$@" . ;;
esac
`

// A known miss blocks nothing, so the release notes must have it: once, and as the latest run measured it.
func TestAttachPutsMissesIntoTheReleaseNotes(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o750))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
	read := func(path ...string) string {
		text, err := os.ReadFile(filepath.Join(path...))
		require.NoError(t, err)
		return string(text)
	}
	attach := func(names ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), bash, append([]string{filepath.Join(dir, ".ci", "publish", "attach"), "v9"}, names...)...)
		cmd.Env = append(os.Environ(), "PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"), "GITHUB_RUN_ID=1")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	write("gh", fakeReleaseTool)
	write(".ci/publish/attach", read(".ci", "publish", "attach"))
	write(".ci/lib.sh", read(".ci", "lib.sh"))
	write("_artifacts/release/results.txt", "results")
	for _, miss := range []string{"miss of 0.80\n", "miss of 0.81\n"} {
		write("_artifacts/release/notes.md", miss)
		out, err := attach("release")
		require.NoError(t, err, out)
		body := read(dir, "body")
		require.Contains(t, body, miss)
		require.Equal(t, 1, strings.Count(body, "miss of"), body)
		require.Equal(t, 1, strings.Count(body, "generated notes"), body)
	}
	require.Equal(t, "results", read(dir, "release.txt"))

	out, err := attach("release", "soak")
	require.Error(t, err, "a release whose results could not be downloaded would be published")
	require.Contains(t, out, "soak has no results")
}
