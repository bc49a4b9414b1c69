package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

type expectation int

const (
	passes expectation = iota
	fails
	varies
)

// A list has the expected failures of one version of a suite.
type list struct {
	version  string
	minTests int
	tests    map[string]expectation
}

func parseList(text string) (_ *list, err error) {
	l := &list{tests: map[string]expectation{}}
	section := passes
	for i, line := range strings.Split(text, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); {
		case line == "", word == "#":
		case line[0] == '\t' && section != passes:
			l.tests[line[1:]] = section
		case word == "version":
			l.version = rest
		case word == "tests":
			l.minTests, err = strconv.Atoi(rest)
		case word == "fails:" && rest != "":
			section = fails
		case word == "varies:" && rest != "":
			section = varies
		default:
			err = errors.New("expected version, tests, a reason, or a tab and a test below a reason")
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if l.version == "" || l.minTests < 1 {
		return nil, errors.New("expected the version and the number of tests")
	}
	return l, nil
}

// growth returns what the list allows and an earlier revision of its file did not.
func (l *list) growth(file string) (problems []string, err error) {
	dir, name := filepath.Split(file)
	shallow, err := git(dir, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return nil, err
	}
	if shallow != "false\n" {
		return nil, errors.New("the history of the list is missing: run git fetch --unshallow")
	}
	commits, err := git(dir, "log", "--format=%h", "--diff-filter=AM", "--", name)
	if err != nil {
		return nil, err
	}
	for commit := range strings.FieldsSeq(commits) {
		text, err := git(dir, "show", commit+":./"+name)
		if err != nil {
			return nil, err
		}
		old, err := parseList(text)
		if err != nil || old.version != l.version { // a typing error in the history cannot be corrected
			continue
		}
		if l.minTests < old.minTests {
			problems = append(problems, fmt.Sprintf("the list asks for %d tests, and did for %d at %s", l.minTests, old.minTests, commit))
		}
		for _, test := range slices.Sorted(maps.Keys(l.tests)) {
			if old.tests[test] == passes {
				problems = append(problems, fmt.Sprintf("`%s` was not listed at %s: the list may only shrink", test, commit))
			}
		}
		if len(problems) > 0 {
			break
		}
	}
	return problems, nil
}

func git(dir string, args ...string) (string, error) {
	out, err := exec.CommandContext(context.Background(), "git", append([]string{"-C", dir}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, out)
	}
	return string(out), nil
}
