//go:build !linux && !darwin

package harness

import "os"

// fileSystem returns "unknown": only Linux and macOS report the file system.
func fileSystem(string) string { return "unknown" }

// flush makes the data of f durable.
func flush(f *os.File) error { return f.Sync() }
