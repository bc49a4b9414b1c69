package slowtest

import (
	"flag"
	"testing"
)

// Mark skips t unless -run was given. It must be the first statement of a top-level test: .ci/slow fails on any other
// use, because it could not name the test.
func Mark(t *testing.T) {
	t.Helper()
	if !isSelected() {
		t.Skip("a slow test: .ci/slow runs it, and so does go test -run " + t.Name())
	}
}

var keepsShort = flag.Bool("slowtest.short", false, "run the short form of the tests that -run selects, to repeat a failure of a plain go test")

// Rounds returns how many rounds a test runs: full if -run was given, and short otherwise or with -slowtest.short.
func Rounds(short, full int) int {
	if isSelected() && !*keepsShort {
		return full
	}
	return short
}

func isSelected() bool { return flag.Lookup("test.run").Value.String() != "" }
