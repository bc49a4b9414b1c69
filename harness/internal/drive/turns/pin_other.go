//go:build !linux

package turns

// pinChildren leaves the choice of cores to the system.
func pinChildren(int) {}
