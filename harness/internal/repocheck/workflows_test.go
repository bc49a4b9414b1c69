package repocheck_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/phantomdb/phantomdb/query"
)

// A workflow has the fields of a GitHub Actions workflow that checkWorkflow reads.
type workflow struct {
	Permissions map[string]string `yaml:"permissions"`
	Concurrency map[string]any    `yaml:"concurrency"`
	Jobs        map[string]struct {
		Timeout     int               `yaml:"timeout-minutes"`
		Permissions map[string]string `yaml:"permissions"`
		Steps       []struct {
			Uses string         `yaml:"uses"`
			Run  string         `yaml:"run"`
			With map[string]any `yaml:"with"`
		} `yaml:"steps"`
	} `yaml:"jobs"`
}

var (
	// usesLine is a line that names an action, and pinned one that says which commit of it: a tag
	// can be moved to another.
	usesLine = regexp.MustCompile(`(?m)^[ -]*uses:.*$`)
	pinned   = regexp.MustCompile(`uses: [\w-]+/[\w./-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+$|uses: \./\.github/actions/\w+$`)
)

// goVersion is the newest release of the version in go.mod. It is read only where it is needed: TestModesKeepTheirBudgets runs this
// program in folders without one.
func goVersion() string {
	text, err := os.ReadFile("go.mod")
	if err != nil {
		return err.Error()
	}
	return strings.TrimPrefix(string(regexp.MustCompile(`(?m)^go \d+\.\d+`).Find(text)), "go ") + ".x"
}

// checkWorkflow returns the problems of a workflow that actionlint does not find.
func checkWorkflow(text string) (problems []string) {
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	var w workflow
	if err := yaml.Unmarshal([]byte(text), &w); err != nil {
		return []string{err.Error()}
	}
	for _, line := range usesLine.FindAllString(text, -1) {
		if !pinned.MatchString(line) {
			add("%s: expected a full commit and its version as a comment", strings.TrimSpace(line))
		}
	}
	if !maps.Equal(w.Permissions, map[string]string{"contents": "read"}) {
		add("permissions %v: expected contents: read, and more in the jobs that need it", w.Permissions)
	}
	if w.Concurrency["group"] == nil {
		add("no concurrency group")
	}
	for _, name := range slices.Sorted(maps.Keys(w.Jobs)) {
		job := w.Jobs[name]
		if job.Timeout == 0 {
			add("%s: no timeout-minutes", name)
		}
		for _, s := range job.Steps {
			if strings.Contains(s.Run, "${{") {
				add("%s: an expression in a script: expected it in env, where it is not run", name)
			}
			if strings.HasPrefix(s.Uses, "actions/checkout@") && job.Permissions["contents"] != "write" && s.With["persist-credentials"] != false {
				add("%s: expected persist-credentials: false where nothing is pushed", name)
			}
			if strings.HasPrefix(s.Uses, "actions/setup-go@") && (s.With["go-version"] != goVersion() || s.With["check-latest"] != true) {
				add("%s: expected go-version: '%s' and check-latest: true, for go.mod names the first release of a version", name, goVersion())
			}
		}
	}
	return problems
}

// TestWorkflows keeps the jobs from doing more than they must.
func TestWorkflows(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(".github", "workflows", "*.yml"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Empty(t, checkWorkflow(string(text)), file)
	}
	setup := read(t, ".github/actions/setup/action.yml")
	require.Contains(t, setup, "default: '"+goVersion()+"'")
	for _, line := range usesLine.FindAllString(setup, -1) {
		require.Regexp(t, pinned, line)
	}
	require.Contains(t, read(t, ".ci/lib.sh"), "go_version=go"+strings.TrimSuffix(goVersion(), "x"))
}

// TestWorkflowsReject shows that every rule can fail.
func TestWorkflowsReject(t *testing.T) {
	const good = `
permissions:
  contents: read
concurrency:
  group: x
jobs:
  x:
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@0123456789012345678901234567890123456789 # v6.0.3
        with:
          persist-credentials: false
      - uses: actions/setup-go@0123456789012345678901234567890123456789 # v6.5.0
        with:
          go-version: '1.27.x'
          check-latest: true
      - run: .ci/run
`
	require.Empty(t, checkWorkflow(good))
	for _, c := range []struct{ old, new, want string }{
		{"checkout@0123456789012345678901234567890123456789", "checkout@v6", "expected a full commit"},
		{" # v6.0.3", "", "expected a full commit"},
		{"contents: read", "contents: write", "permissions map[contents:write]"},
		{"  group: x", "  cancel-in-progress: true", "no concurrency group"},
		{"timeout-minutes: 10", "runs-on: x", "x: no timeout-minutes"},
		{"'1.27.x'", "'1.26.x'", "expected go-version"},
		{"check-latest: true", "cache: true", "expected go-version"},
		{"persist-credentials: false", "fetch-depth: 0", "expected persist-credentials: false"},
		{".ci/run", "echo ${{ github.head_ref }}", "an expression in a script"},
	} {
		require.Contains(t, good, c.old)
		problems := checkWorkflow(strings.Replace(good, c.old, c.new, 1))
		require.Len(t, problems, 1, "%s: %q", c.new, problems)
		require.Contains(t, problems[0], c.want)
	}
}

// A run fails, fails again and recovers. A fake gh prints its arguments.
func TestFailedRunIsReportedInAnIssue(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	dir := t.TempDir()
	const gh = `#!/bin/sh
case "$1 $2" in
"run download") exit 1 ;;
"issue list") echo "$OPEN" ;;
"issue view") echo "Failed jobs: $BEFORE." ;;
*) echo "$1 $2 $3" ;;
esac
`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "gh"), []byte(gh), 0o755))
	for _, c := range []struct{ open, before, result, want string }{
		{"", "", "failure", "issue create --title"},
		{"7", "no-such-job", "cancelled", "issue edit 7"},
		{"7", "another-job", "failure", "issue comment 7"},
		{"7", "no-such-job", "success", "issue close 7"},
		{"", "", "success", ""},
		{"7", "no-such-job", "undecided", ""},
	} {
		cmd := exec.CommandContext(t.Context(), bash, filepath.Join(".ci", "tell"), "It has failed", "no-such-job="+c.result)
		cmd.Env = append(os.Environ(), "PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"), "OPEN="+c.open, "BEFORE="+c.before, "GITHUB_RUN_ID=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		require.Equal(t, c.want, lines[len(lines)-1], "%s", out)
	}
}

// The weekly run fails when IANA has released later time zone rules, or if it cannot tell. A file stands for IANA.
func TestOldTimeZoneRulesAreNoticed(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if _, noCurl := exec.LookPath("curl"); err != nil || noCurl != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	dir := t.TempDir()
	for latest, want := range map[string]string{query.TimeZoneVersion(): "are current", "2099a": "IANA has released 2099a", "<html>": "Expected releases"} {
		file := filepath.Join(dir, "version")
		require.NoError(t, os.WriteFile(file, []byte(latest+"\n"), 0o666))
		cmd := exec.CommandContext(t.Context(), bash, filepath.Join(".ci", "sql", "timezones"))
		cmd.Env = append(os.Environ(), "PHANTOM_TZ_VERSION_URL=file://"+file, "PHANTOM_ARTIFACTS="+dir, "GITHUB_STEP_SUMMARY=")
		out, err := cmd.CombinedOutput()
		require.Contains(t, string(out), want)
		require.Equal(t, want == "are current", err == nil, latest)
	}
}

// A history that cannot be fetched must not be treated as empty.
func TestTrendIsFetchedOrTheRunFails(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	lib, err := filepath.Abs(filepath.Join(".ci", "lib.sh"))
	require.NoError(t, err)
	here, remote := t.TempDir(), t.TempDir()
	run := func(dir, script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), bash, "-euo", "pipefail", "-c", script)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "LIB="+lib, "REMOTE="+remote,
			"GIT_AUTHOR_NAME=x", "GIT_AUTHOR_EMAIL=x", "GIT_COMMITTER_NAME=x", "GIT_COMMITTER_EMAIL=x")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run(here, "git init -q && git -C \"$REMOTE\" init -q -b main && git -C \"$REMOTE\" commit -q --allow-empty -m one")
	require.NoError(t, err, out)
	const fetch = `. "$LIB"; fetch_trend "$REMOTE"`
	out, err = run(here, fetch)
	require.NoError(t, err, out)
	require.Contains(t, out, "there is no branch trend yet")

	out, err = run(here, "git -C \"$REMOTE\" branch trend; "+fetch+"; git rev-parse --verify trend")
	require.NoError(t, err, out)

	require.NoError(t, os.Rename(filepath.Join(remote, ".git"), filepath.Join(remote, "gone")))
	out, err = run(here, fetch)
	require.Error(t, err, out)
}

// The paired gate accepts the rise of a counter only for the mix, the nodes and the unit whose budget has a reason.
func TestBudgetReasonsReachTheGate(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	file := filepath.Join(t.TempDir(), "budgets.txt")
	require.NoError(t, os.WriteFile(file, []byte(`# tpcb-like/nodes=1/serializable allocs 9 8 a comment
tpcb-like/nodes=1/serializable               allocs    100  99  a checksum   is worth it
tpcb-like/nodes=1/serializable               bytes     100  99
tpcb-like/nodes=1/serializable               syncs       1   2  an old reason
select-by-key/simple/nodes=3/read-committed  messages    3   2  a lease check
insert/nodes=1/serializable                  allocs      9   8  no mix has it
`), 0o666))
	out, err := exec.CommandContext(t.Context(), bash, "-euc", `. .ci/lib.sh; budget_reasons "$0"`, file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, `--accept=Wire/mix=tpcb-like/* mallocs/op a checksum is worth it
--accept=Twin/of=select-only/* msgs/op a lease check
--accept=Twin/of=select-only/* virtual-ns/op a lease check
`, string(out))
}

// go test passes if -run or -bench matches nothing, so a renamed test would silently drop out of a script.
func TestScriptsNameExistingTests(t *testing.T) {
	declared := map[string]bool{"TestGoFiles": true} // a field of go list
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Benchmark|Fuzz)\w*)\(`)
	require.NoError(t, filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), "_")):
			return filepath.SkipDir
		case !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			declared[string(match[1])] = true
		}
		return err
	}))
	printed := regexp.MustCompile(`(echo |-v row=)"Benchmark`) // a result that the script has measured itself
	reference := regexp.MustCompile(`\b(Test|Benchmark|Fuzz)[A-Z]\w*`)
	for file, script := range ciScripts(t) {
		for _, name := range reference.FindAllString(printed.ReplaceAllString(script, ""), -1) {
			require.True(t, declared[name], "%s names %s, which does not exist", file, name)
		}
	}
}

// Each twin is compared with the releases, and in pull requests.
func TestEachTwinIsPaired(t *testing.T) {
	for _, file := range []string{".ci/bench/paired.txt", "testdata/gate"} {
		for _, of := range []string{"ClusterOps", "Propose", "Transactions", "Queries", "select-only", "tpcb-like"} {
			require.Regexp(t, `(?m)^[a-z/]+ +Twin/of=`+of+`/clock=virtual\b`, read(t, file), file)
		}
	}
}
