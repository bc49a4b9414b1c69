//go:build race || seeded || shortcuts

package shortcuts

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync/atomic"
)

// Asserts says whether assertions run. PHANTOM_ASSERTIONS=off keeps their cost out of the measurement of a shortcut.
var Asserts = os.Getenv("PHANTOM_ASSERTIONS") != "off"

// Audits says whether those assertions run too that send messages, or repeat work that tests count.
var Audits atomic.Bool

// Always ends the process unless an invariant holds. The message says what is wrong.
func Always(holds bool, format string, args ...any) {
	if !holds {
		// A real panic could be recovered, or leave a reader open for which a test's cleanup waits before the message is printed.
		fmt.Fprintf(os.Stderr, "panic: invariant violated: %s\n\n%s", fmt.Sprintf(format, args...), debug.Stack())
		os.Exit(2)
	}
}
