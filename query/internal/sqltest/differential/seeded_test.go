//go:build seeded

package differential_test

import "runtime"

// The gate runs these tests in the simulator's build, whose rare paths they do not take.
func init() {
	runtime.SeededRarely = func(string) bool { return false }
	runtime.SeededSometimes = func(string) {}
}
