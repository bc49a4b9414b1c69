//go:build unix

package serve

import (
	"math"
	"syscall"
)

// openFileLimit returns how many files the process may have open. The Go runtime has raised the soft limit to the hard one.
func openFileLimit() uint64 {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return math.MaxUint64
	}
	return uint64(l.Cur) //nolint:unconvert // it is signed on some systems
}
