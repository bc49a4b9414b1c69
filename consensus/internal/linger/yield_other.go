//go:build !linux

package linger

// yieldThread does nothing: its effect is only measured on Linux.
func yieldThread() {}
