package benchmode

// A Mode names a set of defaults for the parameters of benchmarks.
type Mode string

// The constants of package harness describe the modes.
const (
	Quick       Mode = "quick"
	Standard    Mode = "standard"
	Stress      Mode = "stress"
	LongRunning Mode = "long-running"
)

// All returns the modes, from the shortest to the longest.
func All() []Mode { return []Mode{Quick, Standard, Stress, LongRunning} }
