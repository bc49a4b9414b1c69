package main

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A program or a script that follows the manual of the latest release keeps working. These tests read that manual from the git history.

const (
	repositoryRoot = "../../.."
	ownModule      = "github.com/phantomdb/phantomdb"
)

// releasedFile returns a file as the latest release had it.
func releasedFile(t *testing.T, name string) string {
	t.Helper()
	releases := strings.Fields(currentFile(t, ".ci/compat/releases.txt"))
	commit := releases[len(releases)-2] // a line has the version, the commit and the format
	text, err := exec.CommandContext(t.Context(), "git", "show", commit+":"+name).Output()
	require.NoError(t, err, "%s of %s needs the git history", name, commit)
	return string(text)
}

func currentFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, name))
	require.NoError(t, err)
	return string(text)
}

// The Go examples compile in a module of their own, which cannot import internal packages, and print what they did.
func TestReleasedExamplesRun(t *testing.T) {
	slowtest.Mark(t)
	root, err := filepath.Abs(repositoryRoot)
	require.NoError(t, err)
	files := map[string]string{
		"go.mod": strings.Replace(currentFile(t, "go.mod"), "module "+ownModule, "module example.com/user", 1) +
			"\nrequire " + ownModule + " v0.0.0\n\nreplace " + ownModule + " => " + filepath.ToSlash(root) + "\n",
		"go.sum": currentFile(t, "go.sum"),
	}
	// docs/applications/go.md shows the first of these files, and links to those of txn.
	for _, dir := range []string{".", "txn", "txn/saga", "harness", "harness/budget"} {
		name := path.Join(dir, "example_test.go")
		files[name] = releasedFile(t, name)
	}
	_, benchmark, _ := strings.Cut(releasedFile(t, "docs/reference/tools/benchmarks.md"), "```go\n")
	files["shop/shop_test.go"], _, _ = strings.Cut(benchmark, "```")
	files["shop/shop.go"] = "package shop\n\nimport \"net/http\"\n\nfunc Handler() http.Handler { return http.NotFoundHandler() }\n"

	dir := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-v", "-bench=.", "-benchtime=1x", "./...")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: ExampleStart_cluster")
	require.Regexp(t, `BenchmarkServer\S*\s.* ops/s`, string(out))
}

// Each command still has its flags, and the manual still has each environment variable.
func TestReleasedFlagsExist(t *testing.T) {
	slowtest.Mark(t)
	const page = "docs/reference/flags.md"
	commands, variables, _ := strings.Cut(releasedFile(t, page), "\n## Environment variables\n")
	flagName := regexp.MustCompile(`--?\w[\w-]*`)
	checked := 0
	for _, section := range strings.Split(commands, "\n### ")[1:] {
		command, _, _ := strings.Cut(section, "\n")
		help, errs, status := phantom(t, clitest.NoGo, append(strings.Fields(command), "-h")...)
		require.Zero(t, status, "phantom %s: %s", command, errs)
		var current []string
		for _, row := range helpFlag.FindAllStringSubmatch(help, -1) {
			current = append(current, flagName.FindAllString(row[1], -1)...)
		}
		for _, row := range regexp.MustCompile("(?m)^\\| `(-[^`]*)`").FindAllStringSubmatch(section, -1) {
			assert.Subset(t, current, flagName.FindAllString(row[1], -1), "phantom %s", command)
			checked++
		}
	}
	require.Greater(t, checked, 100, "the page has another form")

	names := regexp.MustCompile("`[A-Z][A-Z_]+`")
	assert.Subset(t, names.FindAllString(currentFile(t, page), -1), names.FindAllString(variables, -1))
}
