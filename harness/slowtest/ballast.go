package slowtest

import (
	"os"
	"slices"
	"strings"
)

// ballast is never written or scanned, so it takes no physical memory itself.
var ballast []byte //nolint:unused // it only has to be live

// HoldBallast makes the garbage collector run less often, unless the test binary runs benchmarks: they must pay for their garbage.
// TestMain calls it if the tests make much garbage beside a small live heap. A ballast raises the heap goal by a fixed amount;
// a higher GOGC would multiply the heaps of large tests.
func HoldBallast() {
	if !slices.ContainsFunc(os.Args, func(arg string) bool { return strings.Contains(arg, "-test.bench") }) {
		ballast = make([]byte, 128<<20)
	}
}
