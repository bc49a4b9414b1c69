//go:build unix

package faults

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func TestHookWords(t *testing.T) {
	for text, want := range map[string][]string{
		`./stop.sh {node}`:            {"./stop.sh", "{node}"},
		` a  "b c" d'"e'f ''`:         {"a", "b c", `d"ef`, ""},
		`echo $HOME; rm * | \n > out`: {"echo", "$HOME;", "rm", "*", "|", `\n`, ">", "out"}, // no shell
	} {
		words, err := textfmt.SplitWords(text)
		require.NoError(t, err)
		require.Equal(t, want, words)
	}
	for _, text := range []string{"", " ", `a "b`, "a 'b"} {
		_, err := textfmt.SplitWords(text)
		require.Error(t, err, text)
	}
}

// A hook gets the node of the fault. Its output is reported if it fails.
func TestHooks(t *testing.T) {
	dir := t.TempDir()
	program, told := filepath.Join(dir, "a program"), filepath.Join(dir, "told")
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\necho \"$#:$*\" >> '"+told+"'\n[ \"$1\" != 2 ] || { echo no such node; exit 3; }\n"), 0o700)) //nolint:gosec // it is run
	target := &target{hooks: Hooks{}, nodes: []*pgconn.Config{{Host: "db1", Port: 5432}, {Host: "db2", Port: 5433}}}
	require.NoError(t, target.hooks.Add("crash='"+program+"' {node} {host} '{address} $HOME'", false))
	require.ErrorContains(t, target.hooks.Add("crash=x", false), "already")
	require.ErrorContains(t, target.hooks.Add("Crash it=x", false), "expected a lowercase name")
	require.NoError(t, target.hooks.Add("pause=x", true))
	require.ErrorContains(t, target.hooks.validate(), "there is no --fault-hook of that name")
	delete(target.hooks, "pause")
	require.NoError(t, target.hooks.validate())

	e := fault.Event{Kind: fault.Crash, Nodes: []uint64{1}}
	require.NoError(t, target.Begin(t.Context(), e))
	require.NoError(t, target.End(e), "it heals by itself")
	require.Equal(t, 1, target.Affected())
	e.Nodes[0] = 2
	require.ErrorContains(t, target.Begin(t.Context(), e), "exit status 3\nno such node")
	text, err := os.ReadFile(told)
	require.NoError(t, err)
	require.Equal(t, "3:1 db1 db1:5432 $HOME\n3:2 db2 db2:5433 $HOME\n", string(text))
}

func TestFailedHookRepeatsNoArgument(t *testing.T) {
	err := commandLine{"sh", "-c", "echo denied: $1; exit 3", "--key", "sw0rdfish"}.run(t.Context(), []*pgconn.Config{{Host: "db1"}}, 1)
	require.ErrorContains(t, err, "sh: exit status 3\n")
	require.NotContains(t, err.Error(), "sw0rdfish")
}
