//go:build unix

package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// sample is a module whose test covers one of two guards.
var sample = map[string]string{
	"go.mod": "module sample\n\ngo 1.26\n",
	"a.go": `package sample

func held(n int) int {
	if n > 9 {
		return 9
	}
	return n
}

func loose(a, b bool) int {
	if !a || b {
		return 1
	}
	return 0
}
`,
	"a_test.go": `package sample

import "testing"

func Test(t *testing.T) {
	loose(true, true)
	if held(8) != 8 || held(9) != 9 || held(10) != 9 || held(11) != 9 {
		t.Fatal("held")
	}
}
`,
}

// chdir makes a module of files the current folder.
func chdir(t *testing.T, files map[string]string) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
}

func TestMutants(t *testing.T) {
	chdir(t, sample)
	all, err := find([]string{"."})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range all {
		got = append(got, m.String())
	}
	want := []string{
		"a.go:4: the guard was removed", "a.go:4: > became <=", "a.go:4: > became >=",
		"a.go:11: the guard was removed", "a.go:11: || became &&", "a.go:11: ! was removed",
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	source := all[5].apply([]byte(sample["a.go"]))
	if want := strings.Replace(sample["a.go"], "!a", "a", 1); string(source) != want {
		t.Fatalf("got %s", source)
	}
}

func TestSurvivors(t *testing.T) {
	chdir(t, sample)
	later := time.Now().Add(time.Hour)
	var out strings.Builder
	if err := run(&out, []string{"./..."}, 1, 100, later); err != nil {
		t.Fatal(err)
	}
	// The mutant with >= is equivalent: both return 9 for 9.
	for _, want := range []string{
		"Seed 1 selected 6 of 6 mutants. The tests of their packages killed 2, and 4 survived.",
		"| a.go:4 | > became >= | ``if n > 9 {`` |",
		`| a.go:11 | \|\| became && | ` + "``if !a \\|\\| b {`` |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	out.Reset()
	if err := run(&out, []string{"a.go:4"}, 1, 100, later); err != nil || !strings.Contains(out.String(), "killed 2, and 1 survived") {
		t.Errorf("one line: %v\n%s", err, out.String())
	}
}

func TestFailsWithoutAResult(t *testing.T) {
	broken := map[string]string{"go.mod": sample["go.mod"], "a.go": sample["a.go"], "a_test.go": strings.Replace(sample["a_test.go"], "!= 8", "== 8", 1)}
	untested := map[string]string{"go.mod": sample["go.mod"], "a.go": sample["a.go"]}
	for want, files := range map[string]map[string]string{"fail without a mutation": broken, "found nothing to change": untested} {
		chdir(t, files)
		if err := run(os.Stdout, []string{"."}, 1, 1, time.Now().Add(time.Hour)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
