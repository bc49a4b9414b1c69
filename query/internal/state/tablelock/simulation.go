//go:build !seeded

package tablelock

// sometimes names a rare state that a long search of the simulator must reach.
func sometimes(string) {}
