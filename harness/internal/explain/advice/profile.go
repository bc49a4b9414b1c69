package advice

import (
	"fmt"
	"io"
	"math"
	"os"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
)

// A Profile has the functions that took most of a run's time.
type Profile struct {
	// Total is the profile's CPU time or wait time, in nanoseconds.
	Total float64 `json:"total_ns"`
	// Samples is the number of sampled stacks. With few samples the shares are imprecise.
	Samples int64 `json:"samples"`
	// Top are the functions with the largest shares, at most MaxFunctions.
	Top []Function `json:"top"`
	// Collector is the garbage collector's share of a CPU profile.
	Collector float64 `json:"collector,omitempty"`
}

// A Function has the share of a profile's time that was spent in it and in functions of other modules that it
// called.
type Function struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"`
}

// MaxFunctions is the number of functions that a Profile names.
const MaxFunctions = 8

// maxProfile bounds the size of a profile in bytes. The harness writes a few hundred KB at most.
const maxProfile = 64 << 20

// ReadProfile reads a profile that the harness has written, such as cpu.pprof. ok is false if it has no
// samples.
func ReadProfile(path string) (p *Profile, ok bool, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, false, err // names the path
	}
	defer f.Close()
	// A truncated profile results in a parse error.
	raw, err := profile.Parse(io.LimitReader(f, maxProfile))
	if err != nil {
		return nil, false, fmt.Errorf("%s: %w", path, err)
	}
	p = summarize(raw)
	return p, p != nil, nil
}

// summarize returns nil if a profile has no samples.
func summarize(raw *profile.Profile) *Profile {
	sum := accounting.Summarize(raw)
	if sum == nil {
		return nil
	}
	p := &Profile{Total: sum.Total, Samples: sum.Samples, Collector: sum.Collector}
	for _, f := range sum.Top {
		p.Top = append(p.Top, Function(f))
	}
	return p
}

// collectorShare returns a lower bound of the garbage collector's share: two standard deviations of a binomial
// distribution below the sampled one.
func (p *Profile) collectorShare() float64 {
	return p.Collector - 2*math.Sqrt(p.Collector*(1-p.Collector)/float64(max(p.Samples, 1)))
}
