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

// MarkLong is Mark for a test that takes too long for the gate, and has no short form. -slowtest.short skips it.
func MarkLong(t *testing.T) {
	t.Helper()
	Mark(t)
	if *keepsShort {
		t.Skip("a long test: it runs without -slowtest.short, as in the nightly job")
	}
}

var keepsShort = flag.Bool("slowtest.short", false, "run the short form of the tests that -run selects, as a plain go test and the gate do")

// Rounds returns how many rounds a test runs: full if -run was given, and short otherwise or with -slowtest.short.
func Rounds(short, full int) int {
	if isSelected() && !*keepsShort {
		return full
	}
	return short
}

// IsSampled reports whether a combination of cases runs, given their indexes in their lists. In the full form all do. In the short one
// the seed chooses one in n, so that each case of one list still runs if another list has at least n cases.
func IsSampled(seed uint64, n int, indexes ...int) bool {
	sum := int(seed % uint64(n))
	for _, i := range indexes {
		sum += i
	}
	return sum%n < Rounds(1, n)
}

func isSelected() bool { return flag.Lookup("test.run").Value.String() != "" }
