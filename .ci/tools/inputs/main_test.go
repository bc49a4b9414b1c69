package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var example = map[string]string{
	"go.mod":                   "module example.com/m\n",
	".gitignore":               "_artifacts\n",
	"README.md":                "",
	"root.go":                  `package m; import _ "example.com/m/low"`,
	"manual/page.md":           "",
	".github/action.sh":        "",
	"low/low.go":               "package low",
	"low/low.s":                "",
	"low/low_test.go":          "package low",
	"low/testdata/rows.txt":    "",
	"windows/windows.go":       "package windows",
	"high/high.go":             `package high; import _ "example.com/m/low"`,
	"high/high_windows.go":     `package high; import _ "example.com/m/windows"`,
	"high/high_test.go":        `package high; import _ "example.com/m/helper"`,
	"high/testdata/tool/t.go":  `package main; import _ "example.com/m/pages"`,
	"helper/helper.go":         `package helper; var separator = ".."`,
	"pages/pages.go":           "package pages\n//go:embed html\nvar html string",
	"pages/html/index.html":    "",
	"top/top.go":               `package top; import _ "example.com/m"; import _ "example.com/m/high"`,
	"reader/reader_test.go":    `package reader; var a, b = join("..", "low", "testdata"), []string{"../none", "../manual/*.md"}`,
	"runner/runner_test.go":    `package runner; var a = "../high"`,
	"action/action_test.go":    `package action; var a = "../.github/action.sh"`,
	"finder/finder.go":         `package finder; var _, file, _, _ = runtime.Caller(0); var root = join(dir(file), "..")`,
	"other/go.mod":             "module example.com/other\n",
	"other/other.go":           "package other",
	"_artifacts/left/stray.go": "package stray",
}

func newRepository(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range example {
		write(t, root, name, text)
	}
	for _, args := range [][]string{{"init", "-q"}, {"add", "--all"}} {
		require.NoError(t, exec.Command("git", append([]string{"-C", root}, args...)...).Run())
	}
	return root
}

func write(t *testing.T, root, name, text string) {
	t.Helper()
	file := filepath.Join(root, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o777))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o666))
}

func output(t *testing.T, root, command string, args ...string) string {
	t.Helper()
	var out strings.Builder
	require.NoError(t, run(&out, root, command, args))
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestAffectedPackages(t *testing.T) {
	root := newRepository(t)
	const always = ". ./action ./finder"
	for file, want := range map[string]string{
		"README.md":               "",
		"other/other.go":          "",
		"manual/page.md":          "./reader",
		"root.go":                 "./top",
		"low/low.go":              "./high ./low ./runner ./top",
		"low/low.s":               "./high ./low ./runner ./top",
		"low/deleted.go":          "./high ./low ./runner ./top",
		"low/low_test.go":         "./low",
		"low/testdata/rows.txt":   "./low ./reader",
		"windows/windows.go":      "./high ./runner ./top ./windows",
		"helper/helper.go":        "./helper ./high ./runner",
		"pages/html/index.html":   "./high ./pages ./runner",
		"high/testdata/tool/t.go": "./high ./runner",
		"go.sum":                  "./helper ./high ./low ./pages ./reader ./runner ./top ./windows",
	} {
		assert.ElementsMatch(t, strings.Fields(always+" "+want), strings.Fields(output(t, root, "affected", file)), file)
	}
}

func TestHashesFollowTheWorkingTree(t *testing.T) {
	for name, test := range map[string]struct {
		change                 func(t *testing.T, root string)
		files, programs, tests bool // which hashes change
	}{
		"edit":       {func(t *testing.T, root string) { write(t, root, "low/low.go", "package low\n") }, true, true, true},
		"untracked":  {func(t *testing.T, root string) { write(t, root, "low/new.go", "package low") }, true, true, true},
		"own test":   {func(t *testing.T, root string) { write(t, root, "high/new_test.go", "package high") }, false, false, true},
		"other test": {func(t *testing.T, root string) { write(t, root, "low/low_test.go", "") }, true, false, false},
		"ignored":    {func(t *testing.T, root string) { write(t, root, "low/_artifacts", "") }, false, false, false},
		"deleted":    {func(t *testing.T, root string) { require.NoError(t, os.Remove(root+"/low/low.s")) }, true, true, true},
		"renamed": {func(t *testing.T, root string) {
			require.NoError(t, os.Rename(root+"/low/low.s", root+"/low/low_arm64.s"))
		}, true, true, true},
		"executable": {func(t *testing.T, root string) { require.NoError(t, os.Chmod(root+"/low/low.s", 0o755)) }, true, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			// Another clone has the same hashes.
			before, after := newRepository(t), newRepository(t)
			test.change(t, after)
			differs := func(command, arg string) bool {
				return output(t, before, command, arg) != output(t, after, command, arg)
			}
			assert.Equal(t, test.files, differs("files", "low"), "files")
			assert.Equal(t, test.programs, differs("programs", "./high"), "programs")
			assert.Equal(t, test.tests, differs("tests", "./high"), "tests")
		})
	}
}

// A misspelled input would let its step be skipped forever.
func TestUnknownInputsAreRefused(t *testing.T) {
	root := newRepository(t)
	assert.ErrorContains(t, run(new(strings.Builder), root, "files", []string{"lw"}), "no file matches")
	assert.ErrorContains(t, run(new(strings.Builder), root, "tests", []string{"./lw"}), "there is no package ./lw")
}
