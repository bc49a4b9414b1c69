package accounting

import (
	"cmp"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// module begins the names of the project's functions.
const module = "github.com/phantomdb/phantomdb"

// A Profile has the functions that took most of the time in a profile.
type Profile struct {
	Total     float64 // in nanoseconds
	Samples   int64
	Top       []Function // at most MaxFunctions
	Collector float64    // the garbage collector's share
}

// A Function has the share of a profile's time that was spent in it, and in functions of other modules that it called.
type Function struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"`
}

// MaxFunctions is the number of functions that a Profile names.
const MaxFunctions = 8

// Summarize charges the samples of a profile to functions. It returns nil if there are none. In
// all profiles of the runtime except the heap profile, the first value of a sample is its count
// and the last one its time. It ignores the harness's own waiting for the end of the run.
func Summarize(raw *profile.Profile) *Profile {
	p, by := &Profile{}, map[string]float64{}
	waits := len(raw.SampleType) > 0 && raw.SampleType[len(raw.SampleType)-1].Type == "delay"
	for _, s := range raw.Sample {
		v := float64(s.Value[len(s.Value)-1])
		stack := stackFunctions(s)
		if isIdleCollector(stack) || waits && strings.HasPrefix(chargedFunction(stack), "harness.") {
			continue
		}
		p.Samples += s.Value[0]
		p.Total += v
		by[chargedFunction(stack)] += v
		if collectsGarbage(stack) {
			p.Collector += v
		}
	}
	if p.Total <= 0 {
		return nil
	}
	p.Collector /= p.Total
	for name, v := range by {
		p.Top = append(p.Top, Function{name, v / p.Total})
	}
	slices.SortFunc(p.Top, func(a, b Function) int { return cmp.Or(-cmp.Compare(a.Share, b.Share), cmp.Compare(a.Name, b.Name)) })
	p.Top = p.Top[:min(len(p.Top), MaxFunctions)]
	return p
}

// stackFunctions returns the function names of a stack, innermost first.
func stackFunctions(s *profile.Sample) (names []string) {
	for _, l := range s.Location {
		for _, line := range l.Line {
			if line.Function != nil {
				names = append(names, line.Function.Name)
			}
		}
	}
	return names
}

// chargedFunction returns the innermost function of this project, because that is the one to change. If there
// is none it returns the outermost function, which identifies the goroutine.
func chargedFunction(stack []string) string {
	for _, name := range stack {
		if rest, ok := strings.CutPrefix(name, module); ok {
			if before, _, isGeneric := strings.Cut(rest, "["); isGeneric { // its type arguments can fill lines
				rest = before + rest[strings.LastIndex(rest, "]")+1:]
			}
			return strings.TrimPrefix(rest, "/")
		}
	}
	if len(stack) == 0 {
		return "?"
	}
	return stack[len(stack)-1]
}

// collectsGarbage reports whether a stack is garbage collection that takes time from the program.
func collectsGarbage(stack []string) bool {
	return slices.ContainsFunc(stack, func(f string) bool {
		return f == "runtime.gcBgMarkWorker" || f == "runtime.gcAssistAlloc" || f == "runtime.bgsweep"
	})
}

// isIdleCollector reports whether a stack is a garbage collection worker that only uses idle processors.
func isIdleCollector(stack []string) bool {
	return slices.Contains(stack, "runtime.gcDrainMarkWorkerIdle")
}
