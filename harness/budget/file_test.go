package budget

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A recorder is a test that collects its failures.
type recorder struct {
	testing.TB
	errors, logs []string
	cleanup      func()
}

func (r *recorder) Error(args ...any)         { r.errors = append(r.errors, fmt.Sprint(args...)) }
func (r *recorder) Errorf(f string, a ...any) { r.Error(fmt.Sprintf(f, a...)) }
func (r *recorder) Fatal(args ...any)         { r.Error(args...); runtime.Goexit() }
func (r *recorder) Fatalf(f string, a ...any) { r.Fatal(fmt.Sprintf(f, a...)) }
func (r *recorder) Logf(f string, a ...any)   { r.logs = append(r.logs, fmt.Sprintf(f, a...)) }
func (r *recorder) Failed() bool              { return len(r.errors) > 0 }
func (r *recorder) Cleanup(f func())          { r.cleanup = f }

// runTest runs a test that opens a budget file and calls check.
func runTest(t *testing.T, path string, s session, check func(testing.TB, *File)) *recorder {
	r, done := &recorder{TB: t, cleanup: func() {}}, make(chan struct{})
	go func() {
		defer close(done)
		defer func() { r.cleanup() }()
		check(r, open(r, path, s))
	}()
	<-done
	return r
}

const testBuild, testHeader = "go1 os/arch", "# build: go1 os/arch\n"

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "budgets.txt")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func readFile(t *testing.T, path string) string {
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(b)
}

// compact returns the budgets of a file without their alignment, separated by "; ".
func compact(text string) string {
	var list []string
	for l := range strings.Lines(text) {
		if fields := strings.Fields(l); len(fields) > 0 && fields[0] != "#" {
			list = append(list, strings.Join(fields, " "))
		}
	}
	return strings.Join(list, "; ")
}

func requireFailure(t *testing.T, r *recorder, want string) {
	t.Helper()
	if want == "" {
		require.Empty(t, r.errors)
		return
	}
	require.Len(t, r.errors, 1)
	require.Contains(t, r.errors[0], want)
}

// A ruleCase is a budget file and the counts of the operation "op".
type ruleCase struct {
	name, file   string // lines are separated by "; "
	small, large Counts
	fails        string // without the flag
	updated      string // the file after the flag; "": the flag changes nothing, and fails alike
}

func (c ruleCase) run(t *testing.T) {
	text := testHeader + strings.ReplaceAll(c.file, "; ", "\n")
	path := writeFile(t, text)
	check := func(t testing.TB, f *File) {
		if c.large == nil {
			f.Check(t, "op", c.small)
		} else {
			f.CheckSizes(t, "op", c.small, c.large)
		}
	}
	requireFailure(t, runTest(t, path, session{build: testBuild}, check), c.fails)
	require.Equal(t, text, readFile(t, path))
	r := runTest(t, path, session{build: testBuild, update: true}, check)
	if c.updated == "" {
		requireFailure(t, r, c.fails)
		require.Equal(t, c.file, compact(readFile(t, path)))
		return
	}
	requireFailure(t, r, "")
	require.Equal(t, c.updated, compact(readFile(t, path)))
	requireFailure(t, runTest(t, path, session{build: testBuild}, check), "")
}

func n(count int64) Counts { return Counts{"n": count} }

func TestBudgetRules(t *testing.T) {
	for _, c := range []ruleCase{
		{name: "equal", file: "op n 5 5", small: n(5)},
		{name: "rise", file: "op n 5 5", small: n(6), fails: "budgets.txt:2: op n: rose from 5 to 6: remove"},
		{name: "one allocation of many", file: "op allocs 30000 30000", small: Counts{Allocs: 30001}, fails: "rose from 30000 to 30001"},
		{name: "fall", file: "op n 5 5", small: n(4), fails: "fell from 5 to 4: lower the budget with -budget.update", updated: "op n 4 5"},
		{name: "back up to the release", file: "op n 4 5", small: n(5), fails: "rose from 4 to 5: remove"},
		{name: "back up with a reason", file: "op n 4 5 was unsafe", small: n(5), fails: "record that", updated: "op n 5 5 was unsafe [5]"},
		{name: "rise with a reason", file: "op n 5 5 checks more", small: n(7), fails: "record that", updated: "op n 7 5 checks more [7]"},
		{name: "rise with a used reason", file: "op n 7 5 checks more [7]", small: n(8), fails: "rose from 7 to 8: remove"},
		{name: "back up with a used reason", file: "op n 6 5 checks more [7]", small: n(7), fails: "rose from 6 to 7: remove"},
		{name: "second reason", file: "op n 7 5 checks [7] logs", small: n(8), fails: "record that", updated: "op n 8 5 checks [7] logs [8]"},
		{name: "reason in advance", file: "op n 5 5 later", small: n(5), updated: "op n 5 5 later [5]"},
		{name: "fall keeps a needed reason", file: "op n 7 5 checks [7]", small: n(6), fails: "fell", updated: "op n 6 5 checks [7]"},
		{name: "fall drops a reason", file: "op n 7 5 checks [7]", small: n(5), fails: "fell", updated: "op n 5 5"},
		{name: "raised by hand", file: "op n 6 5", small: n(6), fails: "the budget of 6 is above the release's 5"},
		{name: "raised by hand beyond its reason", file: "op n 8 5 checks [7]", small: n(8), fails: "above the release's 5"},
		{name: "brackets are no reason", file: "op n 8 5 [8]", small: n(8), fails: "above the release's 5"},
		{name: "rise without a release", file: "op n 5 -", small: n(6), fails: "rose from 5 to 6"},
		{name: "bytes within 1%", file: "op bytes 5000 5000", small: Counts{Bytes: 5050}},
		{name: "bytes within a tiny block", file: "op bytes 32 32", small: Counts{Bytes: 48}},
		{name: "bytes rise", file: "op bytes 5000 5000", small: Counts{Bytes: 5051}, fails: "rose from 5000 to 5051"},
		{name: "bytes fall", file: "op bytes 5000 5000", small: Counts{Bytes: 4949}, fails: "fell", updated: "op bytes 4949 5000"},
		{name: "new counter", file: "op n 5 5", small: Counts{"n": 5, "m": 1}, fails: "op m: 1 has no budget", updated: "op n 5 5; op m 1 -"},
		{name: "unchecked line", file: "gone n 1 1; op n 5 5", small: n(5), fails: "gone n: no test measures it", updated: "op n 5 5"},
		{name: "no counts", file: "op n 5 5", fails: "no counts"},
		{name: "negative count", file: "op n 5 5", small: n(-1), fails: "negative"},
		{name: "name with a space", file: "op n 5 5", small: Counts{"n m": 1}, fails: "without spaces"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestSizeRules(t *testing.T) {
	const known = "op n@large 50 50; op n 5 5"
	for _, c := range []ruleCase{
		{name: "equal", file: "op n 5 5", small: n(5), large: n(5)},
		{name: "new violation", file: "op n 5 5", small: n(5), large: n(6), fails: "5 at the smaller size and 6 at the larger one"},
		{name: "cheaper at the larger size", file: "op n 5 5", small: n(5), large: n(4), fails: "must not depend on the size"},
		{name: "known", file: known, small: n(5), large: n(50)},
		{name: "known and worse", file: known, small: n(5), large: n(51), fails: "op n@large: rose from 50 to 51"},
		{name: "known and better", file: known, small: n(5), large: n(9), fails: "fell", updated: "op n@large 9 50; op n 5 5"},
		{name: "fixed", file: known, small: n(5), large: n(5), fails: "remove the known violation", updated: "op n 5 5"},
		{name: "added by hand", file: "op n@large 50 - why; op n 5 5", small: n(5), large: n(50), fails: "may only shrink"},
		{name: "added with the release's count", file: "op n@large 50 5 why; op n 5 5", small: n(5), large: n(50), fails: "may only shrink"},
		{name: "of a new operation", file: "op n@large 50 -; op n 5 -", small: n(5), large: n(50)},
		{name: "bytes within 1%", file: "op bytes 5000 5000", small: Counts{Bytes: 5000}, large: Counts{Bytes: 5050}},
		{name: "other counters", file: "op n 5 5", small: n(5), large: Counts{"m": 5}, fails: "different counters"},
	} {
		t.Run(c.name, c.run)
	}
}

func checkOne(t testing.TB, f *File) { f.Check(t, "op", n(5)) }

func TestOtherBuildChecksAllButMemory(t *testing.T) {
	const lines = "op allocs@large 9 9; op allocs 1 1; op bytes 8 8; op n 5 5"
	path := writeFile(t, testHeader+strings.ReplaceAll(lines, "; ", "\n"))
	for count, want := range map[int64]string{5: "", 6: "op n: rose"} {
		for _, update := range []bool{false, true} {
			r := runTest(t, path, session{build: testBuild + " -race", update: update}, func(t testing.TB, f *File) {
				f.CheckSizes(t, "op", Counts{Allocs: 0, Bytes: 800, "n": count}, Counts{Allocs: 0, Bytes: 8000, "n": count})
			})
			requireFailure(t, r, want)
			require.Contains(t, r.logs[0], "allocs and bytes are not checked")
			require.Equal(t, lines, compact(readFile(t, path)))
		}
	}
}

func TestPartialRunKeepsOtherLines(t *testing.T) {
	path := writeFile(t, testHeader+"other n 1 1\nop n 6 6\n")
	requireFailure(t, runTest(t, path, session{build: testBuild, update: true, partial: true}, checkOne), "")
	require.Equal(t, "other n 1 1; op n 5 6", compact(readFile(t, path)))
}

func TestOperationIsCheckedOnce(t *testing.T) {
	r := runTest(t, writeFile(t, "op n 5 5"), session{build: testBuild}, func(t testing.TB, f *File) { checkOne(t, f); checkOne(t, f) })
	requireFailure(t, r, "checked twice")
}

func TestUpdateCreatesFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "testdata", "budgets.txt")
	requireFailure(t, runTest(t, path, session{build: testBuild}, checkOne), "create it with -budget.update")
	requireFailure(t, runTest(t, path, session{build: testBuild, update: true}, checkOne), "")
	require.Equal(t, newFileHeader+testHeader+"\nop  n        5        -\n", readFile(t, path))
}

func TestUpdateKeepsCommentsOfFileFromWindows(t *testing.T) {
	path := writeFile(t, "\ufeff# Title\r\n# build: go1 os/arch\r\n\r\ngone n 1 1\r\n\r\n# About op\r\nop\tn\t6\t6\r\n")
	requireFailure(t, runTest(t, path, session{build: testBuild, update: true}, checkOne), "")
	require.Equal(t, "# Title\n"+testHeader+"\n# About op\nop  n        5        6\n", readFile(t, path))
}

func TestInvalidFiles(t *testing.T) {
	for text, want := range map[string]string{
		"op n 5":                 "budgets.txt:1: expected an operation",
		"\nop n five 5":          `budgets.txt:2: the budget is "five"`,
		"op n 5 a reason":        `the release's count is "a"`,
		"op n 5 5\n\nop n 6 6":   "budgets.txt:3: op n already has a budget in line 1",
		"o\x00p\x00":             "save the file as UTF-8",
		"\xff\xfeo\x00p\x00":     "budgets.txt:1: expected an operation",
		"<<<<<<< HEAD\nop n 5 5": "budgets.txt:1: expected",
	} {
		path := writeFile(t, text)
		requireFailure(t, runTest(t, path, session{build: testBuild, update: true}, checkOne), want)
		require.Equal(t, text, readFile(t, path))
	}
}
