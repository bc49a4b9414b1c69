//go:build unix

package account

import (
	"syscall"
	"time"
)

// ProcessCPU returns the CPU time of the process. ok is false if the system does not tell it.
func ProcessCPU() (cpu time.Duration, ok bool) {
	var usage syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), err == nil
}
