package flamegraph

import (
	"slices"

	"github.com/google/pprof/profile"
)

// A Profile combines the profiles of some runs of one side. Operations is their number of
// operations. A run with negative values is subtracted.
type Profile struct {
	Runs       []*profile.Profile
	Operations int64
}

// IsProfiler reports whether a sample is the work of the CPU profiler. Its buffers take megabytes, which would outweigh
// the allocations of a short run.
func IsProfiler(s *profile.Sample) bool {
	return slices.ContainsFunc(s.Location, func(l *profile.Location) bool {
		return slices.ContainsFunc(l.Line, func(line profile.Line) bool {
			return line.Function != nil && (line.Function.Name == "runtime/pprof.StartCPUProfile" || line.Function.Name == "runtime/pprof.profileWriter")
		})
	})
}
