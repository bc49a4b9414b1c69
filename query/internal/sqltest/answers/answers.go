package answers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
)

const recordCommand = "go test ./query/internal/sqltest/answers -update"

// Scripts returns the scripts of a directory with their recorded answers. The test fails if a script has changed since.
func Scripts(t testing.TB, dir string) []corpus.File {
	t.Helper()
	files := corpus.Read(t, dir, func(statements []string) []corpus.Answer { return make([]corpus.Answer, len(statements)) })
	for i := range files {
		if err := load(dir, &files[i]); err != nil {
			t.Fatalf("%v\nRecord the answers of PostgreSQL 15 with: %s", err, recordCommand)
		}
	}
	return files
}

// pathOf returns the file with the answers to a script.
func pathOf(dir string, script *corpus.File) string {
	return filepath.Join(dir, script.Name+".answers")
}

// load sets the expected results of a script to the recorded ones.
func load(dir string, script *corpus.File) error {
	path := pathOf(dir, script)
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("%s.sql has no answers: %w", script.Name, err)
	}
	recorded, err := parse(string(text))
	if err != nil {
		return fmt.Errorf("%s:%w", path, err)
	}
	for i, sql := range script.Statements {
		if i == len(recorded.Statements) || recorded.Statements[i] != sql {
			return fmt.Errorf("%s is out of date: it has no answer to statement %d of the script: %s", path, i+1, sql)
		}
	}
	if n := len(script.Statements); len(recorded.Statements) > n {
		return fmt.Errorf("%s is out of date: the script no longer has the statement: %s", path, recorded.Statements[n])
	}
	script.Want = recorded.Want
	return nil
}

// parse reads a file of answers. An error begins with its line number.
func parse(text string) (f corpus.File, err error) {
	inStatement := false
	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		mark, rest, _ := strings.Cut(line, " ")
		switch last := len(f.Statements) - 1; {
		case line == "" || mark == "#":
		case mark == ">" && inStatement:
			f.Statements[last] += "\n" + rest
		case mark == ">":
			f.Statements, f.Want = append(f.Statements, rest), append(f.Want, corpus.Answer{})
		case mark == "|" && last >= 0:
			f.Want[last].Rows = append(f.Want[last].Rows, rest)
		case mark == "!" && last >= 0:
			f.Want[last].Error = rest
		default:
			return f, fmt.Errorf("%d: expected a statement, or its row or SQLSTATE: %q", i+1, line)
		}
		inStatement = mark == ">"
	}
	return f, nil
}

// format returns the file of answers for a script and its results.
func format(script *corpus.File) string {
	var b strings.Builder
	write := func(mark, text string) {
		if text != "" {
			mark += " "
		}
		b.WriteString(mark + text + "\n")
	}
	write("#", fmt.Sprintf("PostgreSQL 15's answers to %s.sql, written by: %s", script.Name, recordCommand))
	for i, sql := range script.Statements {
		b.WriteString("\n")
		for line := range strings.SplitSeq(sql, "\n") {
			write(">", line)
		}
		answer := script.Want[i]
		if answer.Error != "" {
			write("!", answer.Error) // the rows before an error depend on the plan
			continue
		}
		if !strings.Contains(strings.ToLower(sql), "order by") {
			answer.Rows = slices.Sorted(slices.Values(answer.Rows))
		}
		for _, row := range answer.Rows {
			write("|", row)
		}
	}
	return b.String()
}
