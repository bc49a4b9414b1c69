// Command style reports two constructs on the changed lines of a repository's Go files: an effect in the header of an if or a
// switch, and && within || without parentheses. .ci/check/style runs it:
//
//	style DIRECTORY [BASE]
//
// It compares the findings in the working tree with the findings in the base, and not the lines of a diff. So a line may move, and
// its identifiers may be renamed. The exit status is 1 for a finding, and 2 if it could not check.
package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout)) }

func run(args []string, out io.Writer) (status int) {
	if len(args) < 1 || len(args) > 2 {
		fmt.Fprintln(out, "usage: style DIRECTORY [BASE]")
		return 2
	}
	var revision string
	if len(args) == 2 {
		revision = args[1]
	}
	findings, err := check(repository(args[0]), revision, out)
	if err != nil {
		fmt.Fprintln(out, "style:", err)
		return 2
	}
	for _, f := range findings {
		fmt.Fprintf(out, "%s:%d: %s\n", f.file, f.line, f.advice)
		status = 1
	}
	return status
}

// check returns the findings on changed lines.
func check(repo repository, revision string, log io.Writer) ([]finding, error) {
	base, err := repo.base(revision, log)
	if err != nil {
		return nil, err
	}
	files, err := repo.changedFiles(base)
	if err != nil {
		return nil, err
	}
	oldSources, err := repo.sources(base, files)
	if err != nil {
		return nil, err
	}
	var before, after []finding
	for _, file := range files {
		old, _ := inspect(file, oldSources[file]) // a file that was missing or broken has no old lines
		before = append(before, old...)

		source, err := os.ReadFile(filepath.Join(string(repo), file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found, err := inspect(file, source)
		if err != nil {
			return nil, err
		}
		after = append(after, found...)
	}
	fmt.Fprintf(log, "style: %d Go files have changed since %.8s\n", len(files), base)
	return withoutOld(after, before), nil
}
