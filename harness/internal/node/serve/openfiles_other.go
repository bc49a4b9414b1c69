//go:build !unix

package serve

import "math"

// openFileLimit returns math.MaxUint64, because this platform has no RLIMIT_NOFILE.
func openFileLimit() uint64 { return math.MaxUint64 }
