package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVerdicts(t *testing.T) {
	const (
		listed = "version 1\ntests 4\nfails: no such type\n\tb\nvaries: row order\n\tc\n"
		run    = "pass\ta\t\nfail\tb\t\npass\tc\t\npass\td\t\n"
	)
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		return file
	}
	// The history has d, drops it, and has it again.
	for _, revision := range []string{listed + "\td\n", listed, listed + "\td\n"} {
		write("x.txt", revision)
		for _, command := range []string{"init", "add x.txt", "-c user.name=x -c user.email=x commit -m x"} {
			if _, err := git(dir, strings.Fields(command)...); err != nil {
				t.Fatal(err)
			}
		}
	}
	replace := strings.ReplaceAll
	for _, c := range []struct {
		list, run string
		partial   bool
		want      string
	}{
		{listed, run, false, ""},
		{listed, replace(run, "pass\tc", "fail\tc"), false, ""},
		{listed, run + "fail\ta\tin the teardown\n", false, "`a` fails: in the teardown"},
		{listed, replace(run, "fail", "pass"), true, "`b` passes"},
		{listed, replace(run, "fail\tb", "pass\te"), false, "`b` is listed, but did not run"},
		{listed, replace(run, "\td", "\ta"), false, "3 tests ran"},
		{listed, "pass\ta\t\n", true, ""},
		{listed, "", true, "0 tests ran"},
		{listed, run + "crash\tpart\tstatus 2\n", false, "`part` crashed"},
		{listed, run + "pa", false, "expected pass, fail or crash"},
		{listed + "\td\n", run, false, "`d` was not listed"},
		{replace(listed, "\tc", "\ta"), run, false, "`a` was not listed"},
		{replace(listed, "tests 4", "tests 3"), run, false, "asks for 3 tests"},
		{replace(listed, "version 1", "version 2") + "\td\n", run, false, ""},
		{replace(listed, " no such type", ""), run, false, "line 3"},
		{replace(listed, "tests 4", ""), run, false, "the number of tests"},
	} {
		_, problems, err := judge(write("x.txt", c.list), write("x.tsv", c.run), c.partial)
		got := strings.Join(problems, "\n")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("list %q, results %q: got %q, expected %q", c.list, c.run, got, c.want)
		}
	}
}

// A list that grows fails the gate, a week before the suites run.
func TestListsOnlyShrink(t *testing.T) {
	for _, suite := range []string{"django", "pgx", "sqlalchemy"} {
		file := filepath.Join("..", "..", "..", "testdata", "suites", suite+".txt")
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		l, err := parseList(string(text))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if problems, err := l.growth(file); err != nil || len(problems) > 0 {
			t.Errorf("%s: %q, %v", file, problems, err)
		}
	}
}
