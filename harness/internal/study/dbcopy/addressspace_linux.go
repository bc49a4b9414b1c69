package dbcopy

import (
	"math"

	"golang.org/x/sys/unix"
)

// addressSpaceBytes returns the limit of ulimit -v, which each process of a scratch server inherits.
func addressSpaceBytes() uint64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_AS, &limit) != nil {
		return math.MaxUint64
	}
	return limit.Cur
}
