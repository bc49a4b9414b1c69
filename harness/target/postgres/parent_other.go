//go:build !linux

package postgres

import "os/exec"

// endWithThread does nothing on this system. A server shuts down within a minute after its data is removed.
func endWithThread(*exec.Cmd) {}
