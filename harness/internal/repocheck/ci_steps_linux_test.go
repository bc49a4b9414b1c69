package repocheck_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// smallGate has a step of each kind. $IN_STEP runs in the step files.
const smallGate = `
	set -euo pipefail
	shopt -s inherit_errexit
	ci_cache=$PWD/_artifacts/cache artifacts=$PWD/_artifacts/ci
	mkdir -p _artifacts/go/00
	go() { if [ "$*" = 'env GOCACHE' ]; then echo "$PWD/_artifacts/go"; else command go "$@"; fi; }
	nproc() { echo 2; }
	. "$STEPS"
	describe_libraries() { cat go.mod; }
	describe_machine() { echo "$MACHINE"; }
	common_inputs() { inputs files script; }
	step_always() { echo ran always; }
	inputs_files() { inputs files data; inputs files go.mod; }
	step_files() { echo ran files; echo "flags: ${uncached[*]}"; eval "$IN_STEP"; true; }
	packages_tests() { printf './%s\n' a b; }
	step_tests() { echo ran "$@"; }
	prepare_steps "$1"
	step always
	start lane 0 files
	await lane
	step tests`

func TestGateSkipsOnlyWhatHasPassed(t *testing.T) {
	slowtest.Mark(t)
	ci, err := filepath.Abs(".ci")
	require.NoError(t, err)
	dir := t.TempDir()
	shell := func(script string, env ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", script)
		cmd.Dir = dir
		cmd.Env = append(append(os.Environ(), "CI_DIR="+ci, "STEPS="+ci+"/steps.sh", "MACHINE=", "IN_STEP="), env...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := shell(`git init -q && mkdir .ci a b && ln -s "$CI_DIR/tools" .ci/ && echo _artifacts >.gitignore && echo 'module m' >go.mod &&
		touch data script && echo 'package a' >a/a.go && echo 'package b' >b/b.go && printf '%s 60 60\n' always files tests >.ci/budgets.txt`)
	require.NoError(t, err, out)

	const everything = "always files ./a ./b"
	const busyLoop = `for ((i = 0; i < 20000; i++)); do :; done`
	for _, run := range []struct {
		why, before, scope, env, ran, prints string
		fails                                bool
	}{
		{why: "single steps record nothing", scope: "some", ran: everything},
		{why: "a fresh machine", ran: everything, prints: `60 s cold +files`},
		{why: "no change", ran: "always", prints: `== files: skipped, having passed with the same inputs: files-\w+\n`},
		{why: "the night", scope: "all", ran: everything, prints: `60 s warm +files`},
		{why: "an input", before: "echo 1 >data", ran: "always files"},
		{why: "one package", before: "echo >>b/b.go", ran: "always ./b", prints: `== tests: skipped.*: ./a\n`},
		{why: "a script", before: "echo 1 >script", ran: everything},
		{why: "a tool", env: "MACHINE=other", ran: everything},
		{why: "a failure in the middle of a step", scope: "all", env: "IN_STEP=false", ran: "always files", fails: true},
		{why: "that failure outweighs the pass", ran: "always files"},
		{why: "an edit during the step", before: "echo 2 >data", env: "IN_STEP=echo 3 >data", ran: "always files"},
		{why: "neither version has passed", before: "echo 2 >data", ran: "always files"},
		{why: "a missing input", before: "mv data _artifacts", ran: "always", fails: true},
		{why: "over budget", before: "echo 4 >data; sed -i 's/files 60/files 0/' .ci/budgets.txt", env: "IN_STEP=" + busyLoop, ran: "always files", fails: true, prints: "files is over its budget"},
		{why: "still over budget", env: "IN_STEP=" + busyLoop, ran: "always files", fails: true, prints: "flags: -count=1"},
		{why: "an empty build cache", before: "rm -r _artifacts/go", env: "IN_STEP=" + busyLoop, ran: "always files", prints: `60 s cold +files`},
		{why: "an edit of a script that is running", before: "echo 5 >data", env: "IN_STEP=echo 2 >script", ran: "always files", prints: "flags: \n"},
		{why: "the new script has not run", ran: everything},
	} {
		if run.scope == "" {
			run.scope = "due"
		}
		out, err := shell(run.before+"\nset -- "+run.scope+smallGate, run.env)
		require.Equal(t, run.fails, err != nil, "%s\n%s", run.why, out)
		var ran []string
		for _, match := range regexp.MustCompile(`(?m)^ran (.*)`).FindAllStringSubmatch(out, -1) {
			ran = append(ran, match[1])
		}
		require.Equal(t, run.ran, strings.Join(ran, " "), "%s\n%s", run.why, out)
		require.Regexp(t, run.prints, out, run.why)
	}
}
