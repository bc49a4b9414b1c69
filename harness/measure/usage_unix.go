//go:build linux || darwin || freebsd || netbsd || openbsd || dragonfly

package measure

import (
	"math"
	"syscall"
)

// A usageSource reads context switches and page faults from getrusage. It ignores the maximum resident size,
// which on Linux can be that of the parent process before the exec, and which has other units on other systems.
type usageSource struct{}

var usageMeters = []Meter{
	{"context-switches-voluntary", "1", Counter, "getrusage"},
	{"context-switches-forced", "1", Counter, "getrusage"},
	{"page-faults-major", "1", Counter, "getrusage"},
}

func (usageSource) meters() []Meter { return usageMeters }
func (usageSource) close() error    { return nil }

// read stores the counters in the order of usageMeters, or NaN if getrusage fails.
func (usageSource) read(into []float64) {
	var ru syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &ru); err != nil {
		into[0], into[1], into[2] = math.NaN(), math.NaN(), math.NaN()
		return
	}
	into[0], into[1], into[2] = float64(ru.Nvcsw), float64(ru.Nivcsw), float64(ru.Majflt)
}
