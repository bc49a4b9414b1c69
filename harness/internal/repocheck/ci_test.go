package repocheck_test

import (
	"bytes"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// ciScripts returns the text of each shell script in .ci by its path.
func ciScripts(t *testing.T) map[string]string {
	shell := regexp.MustCompile(`(?m)\A#!|^# shellcheck shell=`)
	found := map[string]string{}
	for _, name := range repositoryFiles(t, ".ci") {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		if shell.Match(text) {
			found[name] = string(text)
		}
	}
	require.Contains(t, found, ".ci/run")
	return found
}

func TestCIDirectoryIsIndexed(t *testing.T) {
	index, err := os.ReadFile(".ci/README.md")
	require.NoError(t, err)
	indexed, dir := map[string]bool{}, ""
	for _, match := range regexp.MustCompile("`(\\w[\\w.-]*/?)`").FindAllStringSubmatch(string(index), -1) {
		name := match[1]
		if strings.HasSuffix(name, "/") {
			dir = name
			continue
		}
		name = path.Join(".ci", dir, name)
		assert.FileExists(t, name, ".ci/README.md names it")
		indexed[name] = true
	}
	for name := range ciScripts(t) {
		assert.True(t, indexed[name], ".ci/README.md lacks %s", name)
	}
}

// Some scripts run only for a release, where a stale path would show too late.
func TestNamedCIPathsExist(t *testing.T) {
	// The workflows that users call or copy from a release name these.
	assert.FileExists(t, ".ci/probe")
	assert.FileExists(t, ".ci/export")

	reference := regexp.MustCompile(`\.ci/[\w./-]*\w`)
	for _, name := range repositoryFiles(t, ".") {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		if bytes.IndexByte(text, 0) >= 0 {
			continue // binary
		}
		for _, named := range reference.FindAll(text, -1) {
			if _, err := os.Stat(string(named)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// A script can only print its help if it has found the root of the repository.
func TestCIScriptsPrintTheirHelp(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs scripts")
	}
	for name, text := range ciScripts(t) {
		if !strings.Contains(text, "\n. .ci/lib.sh\n") {
			continue
		}
		cmd := exec.CommandContext(t.Context(), bash, filepath.Base(name), "--help")
		cmd.Dir = filepath.Dir(name)
		out, err := cmd.CombinedOutput()
		assert.NoError(t, err, name)
		assert.Contains(t, string(out), strings.TrimPrefix(strings.Split(text, "\n")[1], "# "), name)
	}
}
