//go:build !unix

package main

import "math"

// openFileLimit returns the limit of open files, as far as it is known.
func openFileLimit() uint64 { return math.MaxUint64 }
