// Command suites compares the results of a test suite with its list of expected failures, and prints the verdict as Markdown.
//
//	suites [-partial] LIST RESULTS
//
// Each line of RESULTS has pass, fail or crash, a test's name and a message, separated by tabs. LIST must be in a git repository:
//
//	version 1.2.3      of the suite
//	tests 500          the least number of tests that a whole run passes or fails
//	fails: REASON      the tests below it must fail
//		NAME
//	varies: REASON     the tests below it may fail
//		NAME
//
// The list may only shrink: each earlier revision for the same version must have all its tests, and ask for no more tests to run.
// The exit status is 1 if it has grown, or if the results differ from it.
package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	partial := flag.Bool("partial", false, "the results are those of a part of the suite")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: suites [-partial] LIST RESULTS")
		os.Exit(2)
	}
	headline, problems, err := judge(flag.Arg(0), flag.Arg(1), *partial)
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(2)
	}
	fmt.Printf("\n%s\n", headline)
	for _, problem := range problems {
		fmt.Println("-", problem)
	}
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// judge returns a line with the counts of a run, and its problems.
func judge(listFile, resultsFile string, partial bool) (headline string, problems []string, err error) {
	text, err := os.ReadFile(listFile)
	if err != nil {
		return "", nil, err
	}
	expected, err := parseList(string(text))
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", listFile, err)
	}
	r, err := readResults(resultsFile)
	if err != nil {
		return "", nil, err
	}
	growth, err := expected.growth(listFile)
	suite := strings.TrimSuffix(filepath.Base(listFile), ".txt")
	headline = fmt.Sprintf("**%s %s**: %d of %d tests pass", suite, expected.version, len(r.ran)-len(r.failures), len(r.ran))
	return headline, slices.Concat(r.crashes, growth, r.differences(expected, partial)), err
}

// results are those of one run. A test can pass and then fail in its teardown, which counts as a failure.
type results struct {
	ran      map[string]bool
	failures map[string]string // with their messages
	crashes  []string
}

func readResults(file string) (*results, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r := &results{ran: map[string]bool{}, failures: map[string]string{}}
	for line := range strings.Lines(string(text)) {
		outcome, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		test, message, _ := strings.Cut(rest, "\t")
		switch outcome {
		case "pass":
			r.ran[test] = true
		case "fail":
			r.ran[test] = true
			r.failures[test] = message
		case "crash":
			r.crashes = append(r.crashes, fmt.Sprintf("`%s` crashed: %s", test, message))
		default:
			return nil, fmt.Errorf("%s: line %q: expected pass, fail or crash", file, line)
		}
	}
	return r, nil
}

func (r *results) differences(expected *list, partial bool) (problems []string) {
	least := expected.minTests
	if partial {
		least = 1
	}
	if len(r.ran) < least {
		problems = append(problems, fmt.Sprintf("%d tests ran: expected at least %d", len(r.ran), least))
	}
	for _, test := range slices.Sorted(maps.Keys(r.failures)) {
		if expected.tests[test] == passes {
			problems = append(problems, fmt.Sprintf("`%s` fails: %s", test, r.failures[test]))
		}
	}
	for _, test := range slices.Sorted(maps.Keys(expected.tests)) {
		_, failed := r.failures[test]
		switch {
		case !r.ran[test] && !partial:
			problems = append(problems, fmt.Sprintf("`%s` is listed, but did not run", test))
		case r.ran[test] && !failed && expected.tests[test] == fails:
			problems = append(problems, fmt.Sprintf("`%s` passes: remove it from the list", test))
		}
	}
	return problems
}
