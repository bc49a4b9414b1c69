//go:build !(race || seeded || shortcuts)

package invariant

// Enabled says whether assertions run.
const Enabled = false

// Audits reports whether those assertions run too that send messages, or repeat work that tests count.
func Audits() bool { return false }

// Always ends the process unless an invariant holds. The formatted message says what is wrong.
func Always(holds bool, format string, args ...any) {}
