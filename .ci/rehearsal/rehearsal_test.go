package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExpressions(t *testing.T) {
	s := scope{"needs.a.result": failure, "needs.a.outputs.x": "1", "vars.N": "7", "inputs.fail-on": "all", jobStatus: failure}
	for text, want := range map[string]string{
		"${{ vars.N || 20 }} ${{ vars.M || '2''0' }}":                     "7 2'0",
		"${{ needs.a.outputs.x && 'success' || needs.a.result }}":         success,
		"${{ needs.a.outputs.y && 'success' || needs.a.result }}":         failure,
		"${{ !cancelled() && (inputs.fail-on == 'ALL' || vars.N != 7) }}": "true",
		"${{ toJSON(needs) }}": `{"a":{"result":"failure"}}`,
	} {
		got, err := s.expand(text)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"${{ hashFiles('go.sum') }}", "${{ need.a.result }}", "${{ vars.N > 1 }}", "${{ (vars.N }}", "${{ }}"} {
		_, err := s.expand(text)
		require.ErrorContains(t, err, "does not know", text)
	}
	for condition, want := range map[string]bool{"": false, "vars.N == 7": false, "always()": true, "${{ failure() && vars.N }}": true} {
		got, err := s.holds(condition)
		require.NoError(t, err)
		require.Equal(t, want, got, "after a failure: %q", condition)
	}
}

// The gate rehearses only some workflows, but a key that the rehearsal does not know fails it in any of them.
func TestAllWorkflowsCanBeRead(t *testing.T) {
	workflows, err := readWorkflows("../..")
	require.NoError(t, err)
	for file := range scenarios {
		_, err := findTarget(workflows, file)
		require.NoError(t, err)
	}
}

func TestUnknownTriggerFilterIsRefused(t *testing.T) {
	for _, on := range []string{"push: {paths: [a]}", "pull_request: {branches: [main]}", "pull_request: {types: [labeled]}"} {
		file := filepath.Join(t.TempDir(), "w.yml")
		require.NoError(t, os.WriteFile(file, []byte("on: {"+on+"}"), 0o666))
		_, err := readYAML[workflow](file)
		require.ErrorContains(t, err, "does not know", on)
	}
}

func TestJobsRunAsOnARunner(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the jobs need Linux")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755)) // for another user
	require.NoError(t, os.MkdirAll(filepath.Join(dir, workflowDirectory), 0o777))
	require.NoError(t, os.WriteFile(filepath.Join(dir, workflowDirectory, "w.yml"), []byte(`
on: {schedule: [{cron: '1 2 3 4 5'}]}
jobs:
  first:
    runs-on: ubuntu-24.04
    outputs: {word: '${{ steps.say.outputs.word }}'}
    steps:
      - id: say
        run: test "$(id -u)" != 0 && echo word=hello >>"$GITHUB_OUTPUT" && echo KEPT=1 >>"$GITHUB_ENV" && touch file
      - run: test "$KEPT" = 1 && false | true
  fails:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/upload-artifact@1
        with: {name: a, path: file, if-no-files-found: error}
  after:
    needs: [first, fails]
    runs-on: ubuntu-24.04
    steps: [{run: 'true'}]
  always:
    needs: [first, fails]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    steps:
      - run: test "$SAID" = hello-failure
        env: {SAID: '${{ needs.first.outputs.word }}-${{ needs.fails.result }}'}
  windows:
    runs-on: windows-2025
    steps: [{run: 'false'}]
`), 0o666))
	workflows, err := readWorkflows(dir)
	require.NoError(t, err)
	r := &repository{dir: dir, logs: dir, workflows: workflows, target: target{workflow: workflows[0]}, env: os.Environ(), ran: map[string]bool{}}
	r.user, _ = newUser(dir)
	x, err := r.expect(t.Context(), event{name: "schedule", ref: mainBranch}, "fails")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"first": success, "fails": failure, "after": skipped, "always": success, "windows": skipped}, x.results)
	require.ErrorContains(t, x.expectFailures(), "w/fails: unexpected result failure")
	require.EqualError(t, r.expectAllRan(), "w/after was skipped in each run")
	_, err = r.trigger(t.Context(), event{name: "push", ref: mainBranch})
	require.ErrorContains(t, err, "does not start on push")
}

func TestStandInRefusesWhatGitHubWould(t *testing.T) {
	t.Setenv(directoryVariable, t.TempDir())
	t.Setenv("GH_REPO", repositoryName)
	t.Setenv("GH_TOKEN", tokenFor(map[string]string{"issues": "write", "contents": "read"}))
	require.NoError(t, gh([]string{"issue", "create", "--title", "t", "--body", "b"}))
	for want, args := range map[string][]string{
		"HTTP 403":                 {"release", "create", "v1"},
		"HTTP 404":                 {"issue", "close", "2"},
		"HTTP 422":                 {"issue", "edit", "1", "--body", string(make([]byte, maxBody+1))},
		"does not know --label":    {"issue", "create", "--label", "x"},
		"does not know gh pr list": {"pr", "list"},
	} {
		require.ErrorContains(t, gh(args), want)
	}
}
