//go:build !seeded

package server

// rarely names a point at which the simulator may take a rare but legal path. See docs/internals/simulation.md.
func rarely(string) bool { return false }

// sometimes names a rare state that a long search of the simulator must reach.
func sometimes(string) {}
