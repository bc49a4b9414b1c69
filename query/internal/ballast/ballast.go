package ballast

import (
	"os"
	"slices"
	"strings"
)

// ballast is never written or scanned, so it takes no physical memory itself.
var ballast []byte //nolint:unused // it only has to be live

// Hold allocates the ballast, unless the test binary runs benchmarks: they must pay for their garbage. TestMain calls it.
func Hold() {
	if !slices.ContainsFunc(os.Args, func(arg string) bool { return strings.Contains(arg, "-test.bench") }) {
		ballast = make([]byte, 128<<20)
	}
}
