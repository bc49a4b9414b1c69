//go:build !linux

package dbcopy

import "math"

// addressSpaceBytes returns no limit on this system.
func addressSpaceBytes() uint64 { return math.MaxUint64 }
