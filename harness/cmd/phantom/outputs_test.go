package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// inNewDirectory makes the test run in a new directory with these files.
func inNewDirectory(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

const someResults = "goos: linux\npkg: example\nBenchmarkPut-2 100 5 ns/op\nPASS\n"

// A flag without its value takes the first input for its output.
func TestOutputKeepsFileOfAnotherKind(t *testing.T) {
	files := map[string]string{"old.txt": someResults, "new.txt": someResults, "a.sql": "select 1;", "b.sql": "select 2;", "load.csv": "time,load\n", "CHANGELOG.md": "## 1.0\n"}
	inNewDirectory(t, files)
	for _, line := range []string{
		"report --json=old.txt new.txt", "report --markdown=old.txt new.txt", "compare --json=a.sql old.txt new.txt", "report -o old.txt new.txt", "check --notes old.txt new.txt",
		"report --markdown=CHANGELOG.md old.txt new.txt", "check --notes CHANGELOG.md new.txt",
		"trend report -o old.txt", "trend report --markdown=a.sql", "plan --forecast load.csv --page old.txt",
		"load --json=a.sql b.sql --nodes=1", "load --out a.sql b.sql --nodes=1", "load --junit a.sql b.sql --nodes=1",
		"load --prometheus a.sql b.sql --nodes=1", "load --page a.sql b.sql --nodes=1", "versus --out a.sql b.sql phantomdb postgres",
	} {
		_, errs, status := phantom(t, clitest.NoGo, strings.Fields(line)...)
		require.Equal(t, cli.StatusBadInput, status, line)
		require.Contains(t, errs, "cannot be written: the file exists", line)
	}
	for line, begin := range map[string]string{"report --json old.txt new.txt": "{", "report --markdown old.txt new.txt": "## "} {
		out, errs, _ := phantom(t, clitest.NoGo, strings.Fields(line)...)
		require.True(t, strings.HasPrefix(out, begin), "%s: %s", line, errs)
	}
	for name, want := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, want, string(text))
	}
}

func TestOutputReplacesEarlierOne(t *testing.T) {
	at, _ := serving(t)
	inNewDirectory(t, map[string]string{"old.txt": someResults, "new.txt": someResults, "a.sql": "select 1;"})
	load := "load a.sql " + at["sql"] + " --for=1s --warmup=0s --out text --json json --junit junit --prometheus metrics --page run"
	for range 2 {
		for _, line := range append([]string{
			"report -o page --markdown summary --json report old.txt", "report -o page --markdown summary --json report old.txt new.txt",
			"compare --json=comparison --markdown=summary old.txt new.txt",
		}, []string{load + " --rate=50", load}[:slowtest.Rounds(1, 2)]...) { // without a rate it measures a whole curve
			_, errs, status := phantom(t, clitest.NoGo, strings.Fields(line)...)
			require.NotEqual(t, cli.StatusBadInput, status, "%s: %s", line, errs)
		}
	}
	for line, want := range map[string]string{
		"report -o run old.txt": "is no report page", "versus --page run a.sql phantomdb postgres": "is no report page",
		"load a.sql --nodes=1 --page page": "is no page of load", "report --markdown same --json ./same old.txt": "are both same",
	} {
		_, errs, status := phantom(t, clitest.NoGo, strings.Fields(line)...)
		require.Equal(t, cli.StatusBadInput, status, line)
		require.Contains(t, errs, want, line)
	}
}

func TestURLIsNoLocalPath(t *testing.T) {
	at, _ := serving(t)
	inNewDirectory(t, nil)
	for _, line := range []string{
		"backup " + at["sql"] + " s3://bucket/nightly", "backup --list gs://bucket", "restore file:/backups " + at["sql"],
		"serve --data s3://bucket --listen 127.0.0.1:0 --sql 127.0.0.1:0 --http 127.0.0.1:0", "repair --data s3://bucket",
		"trend add --store s3://bucket results.txt", "report -o s3://bucket/page results.txt", "validate --out s3://bucket",
	} {
		_, errs, status := phantom(t, clitest.NoGo, strings.Fields(line)...)
		require.NotZero(t, status, line)
		require.Contains(t, errs, "is a URL or a remote path: expected a local", line)
	}
	created, err := filepath.Glob("*")
	require.NoError(t, err)
	require.Empty(t, created)
}

// Backups and flags each have their own definition of a remote path.
func TestBackupsAndFlagsAgreeOnRemotePaths(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("names cannot have a colon")
	}
	inNewDirectory(t, map[string]string{"old:copy": "", "s3:": ""})
	for path, remote := range map[string]bool{
		"s3:b/x": true, "store:backups": true, "me@store:backups": true, "store:": true, "10.0.0.12:2026/x": true, "[::1]:x": true, "s3://b": true,
		"old:copy": false, "./store:backups": false, "dir/a:b": false, `C:\backups`: false, "run-2026-01-02T10:30:00": false, "10:30/x": false,
	} {
		for _, args := range [][]string{{"backup", "--list", path}, {"report", "--artifacts", path, "missing.txt"}} {
			_, errs, _ := phantom(t, clitest.NoGo, args...)
			require.Equal(t, remote, strings.Contains(errs, "a remote path"), "%v: %s", args, errs)
		}
	}
}
