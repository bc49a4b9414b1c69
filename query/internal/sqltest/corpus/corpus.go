package corpus

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A File has statements with their expected results.
type File struct {
	Name       string
	Statements []string
	Want       []Answer
}

// An Answer has the rows of a statement as COPY writes them, or the code of its error. It is an alias
// of an unnamed type, so that functions that query a server need not import this package.
type Answer = struct {
	Rows  []string
	Error string
}

// Read reads the statements of the .sql files in a folder, and runs them on a reference server to get the expected results.
// Before each file it drops the server's schema public with all its tables, and creates it again.
func Read(t testing.TB, dir string, run func(statements []string) []Answer) (files []File) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.sql"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no statements in %s: %v", dir, err)
	}
	for _, path := range paths {
		f := File{Name: strings.TrimSuffix(filepath.Base(path), ".sql")}
		for text := range strings.SplitSeq(readText(t, path), ";\n") {
			var lines []string
			for line := range strings.Lines(text) {
				if !strings.HasPrefix(line, "--") {
					lines = append(lines, line)
				}
			}
			if sql := strings.TrimSpace(strings.Join(lines, "")); sql != "" {
				f.Statements = append(f.Statements, sql)
			}
		}
		f.Want = run(append([]string{"drop schema public cascade", "create schema public"}, f.Statements...))[2:]
		files = append(files, f)
	}
	return files
}

// readText returns the text of a file with Unix line ends, which a checkout on Windows may have changed.
func readText(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}

// Queries returns the numbered statements of a file. Each follows a comment with only its number, from 1.
func Queries(t testing.TB, path string) (list []string) {
	t.Helper()
	for rest := readText(t, path); ; {
		_, after, found := strings.Cut(rest, fmt.Sprintf("\n-- %d\n", len(list)+1))
		if !found {
			return list
		}
		sql, _, _ := strings.Cut(after, ";\n")
		list, rest = append(list, sql), after
	}
}

// Compare runs the statements and reports results that differ. Without ORDER BY the order of rows is ignored.
func (f *File) Compare(t testing.TB, run func(sql string) ([][]value.Value, error)) {
	t.Helper()
	for i, sql := range f.Statements {
		want := f.Want[i]
		values, err := run(sql)
		if err != nil || want.Error != "" {
			if code := string(sqlstate.Of(err)); code != want.Error {
				t.Errorf("%s\nis %v, expected %q %q", sql, err, want.Error, want.Rows)
			}
			continue
		}
		rows, expected := FormatCopy(values), want.Rows
		if !strings.Contains(strings.ToLower(sql), "order by") {
			expected = slices.Sorted(slices.Values(expected))
			slices.Sort(rows)
		}
		if !slices.Equal(rows, expected) {
			t.Errorf("%s\nis       %q\nexpected %q", sql, rows, expected)
		}
	}
}

var escapes = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)

// FormatCopy formats rows in COPY's text format.
func FormatCopy(values [][]value.Value) []string {
	rows := make([]string, len(values))
	for i, r := range values {
		fields := make([]string, len(r))
		for j, v := range r {
			if fields[j] = `\N`; !v.IsNull() {
				fields[j] = escapes.Replace(v.String())
			}
		}
		rows[i] = strings.Join(fields, "\t")
	}
	return rows
}
