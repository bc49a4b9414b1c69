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

// Rounds returns how many rounds a test runs: full if -run was given, and short otherwise. The short rounds must be among
// the full ones, so that -run repeats a failure.
func Rounds(short, full int) int {
	if isSelected() {
		return full
	}
	return short
}

func isSelected() bool { return flag.Lookup("test.run").Value.String() != "" }
