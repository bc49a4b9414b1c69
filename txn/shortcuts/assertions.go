//go:build race || seeded || shortcuts

package shortcuts

import (
	"fmt"
	"os"
	"sync/atomic"
)

// Asserts says whether assertions run. PHANTOM_ASSERTIONS=off keeps their cost out of the measurement of a shortcut.
var Asserts = os.Getenv("PHANTOM_ASSERTIONS") != "off"

// Audits says whether those assertions run too that send messages, or repeat work that tests count.
var Audits atomic.Bool

// Always panics unless an invariant holds. The message says what is wrong.
func Always(holds bool, format string, args ...any) {
	if !holds {
		panic("invariant violated: " + fmt.Sprintf(format, args...))
	}
}
