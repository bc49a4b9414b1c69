//go:build !unix

package main

import "math"

// openFileLimit returns the highest number: this platform has no such limit to ask for.
func openFileLimit() uint64 { return math.MaxUint64 }
