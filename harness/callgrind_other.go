//go:build !amd64

package harness

// startCallgrind does nothing here, so callgrind must count from the start of the process.
func startCallgrind() {}
