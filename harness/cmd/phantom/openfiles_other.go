//go:build !unix

package main

import "math"

// openFiles returns the limit of open files, as far as it is known.
func openFiles() uint64 { return math.MaxUint64 }
