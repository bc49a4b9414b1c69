//go:build !linux || !cgo

package main

// tuneMalloc does nothing: only glibc needs it.
func tuneMalloc() {}
