package serverusage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/drift"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

const (
	// profileSamples is the number of profiles of a node in a run, at least minProfileInterval apart.
	profileSamples     = 20
	minProfileInterval = 3 * time.Second
	// module has the functions that a leak is charged to.
	module = "github.com/phantomdb/phantomdb"
)

// leakProfiles has the pprof profile, and its sample type, that explains the growth of a column.
var leakProfiles = map[string]struct{ name, value string }{
	memoryColumn: {"heap", "inuse_space"}, heapColumn: {"heap", "inuse_space"}, goroutinesColumn: {"goroutine", "goroutine"},
}

// A profileSample is a profile of a node.
type profileSample struct {
	at       float64 // in seconds
	profiles map[string]*profile.Profile
}

// sampleProfiles fetches the heap and goroutine profiles of a server, at most once in an interval.
func (s *serverSeries) sampleProfiles(ctx context.Context, at, interval time.Duration) {
	if n := len(s.samples); s.profile == nil || n > 0 && at.Seconds() < s.samples[n-1].at+max(interval, minProfileInterval).Seconds() {
		return
	}
	t := profileSample{at.Seconds(), map[string]*profile.Profile{}}
	for _, x := range leakProfiles {
		if t.profiles[x.name] != nil {
			continue
		}
		p, err := s.profile(ctx, x.name)
		if err != nil { // the node is down, or serves profiles only to its own machine
			return
		}
		t.profiles[x.name] = p.Compact()
	}
	s.samples = append(s.samples, t)
}

// longestUptime returns the measurements of the process that ran longest, because a restart hides leaks.
func (s *serverSeries) longestUptime() *artifact.Series {
	from, to := 0, 0
	for i, begin := range s.starts {
		end := len(s.Ends)
		if i+1 < len(s.starts) {
			end = s.starts[i+1]
		}
		if end-begin > to-from {
			from, to = begin, end
		}
	}
	uptime := &artifact.Series{Interval: s.Interval, Ends: s.Ends[from:to]}
	for _, c := range s.Columns {
		c.Values = c.Values[from:to]
		uptime.Columns = append(uptime.Columns, c)
	}
	return uptime
}

// findings returns the leaks in the server's longest uptime, each with the functions whose memory or goroutines have grown.
// Growth of memory that caches can explain has the reason CacheReason instead.
func (s *serverSeries) findings() []artifact.Observation {
	uptime := s.longestUptime()
	found := drift.Find(uptime)
	for i := range found {
		column, _, _ := strings.Cut(found[i].Text, " ")
		if column == memoryColumn && fitsIntoCaches(uptime) && !slices.ContainsFunc(found, isHeapLeak) {
			found[i].Reason = CacheReason
			found[i].Text += "; it has grown by less than the data and garbage can explain, and the Go heap does not leak"
		} else if grown := s.leakSources(uptime, column); len(grown) > 0 {
			found[i].Text += "; mostly in " + strings.Join(grown, ", ")
		}
	}
	return found
}

// CacheReason replaces "leak" for memory that the block cache and the memtables can explain. They are outside the Go heap, and take
// hours to fill under a light load.
const CacheReason = "caches"

func isHeapLeak(f artifact.Observation) bool { return strings.HasPrefix(f.Text, heapColumn+" ") }

// A node permits up to maxGarbageBytes between two collections. With little to do, as in a large cluster, it grows by them until the
// runtime forces one after forcedCollectionSeconds.
const maxGarbageBytes, forcedCollectionSeconds = 128 << 20, 120

// fitsIntoCaches reports whether the memory of a process has grown by less than the size of its data and its first garbage, after the
// first third of its uptime.
func fitsIntoCaches(uptime *artifact.Series) bool {
	memory, _ := uptime.Column(memoryColumn)
	data, _ := uptime.Column(dataColumn)
	last := len(uptime.Ends) - 1
	explained := data.Values[last]
	if uptime.Ends[last/3]-uptime.Ends[0] < forcedCollectionSeconds {
		explained += maxGarbageBytes
	}
	return memory.Values[last]-memory.Values[last/3] < explained
}

// maxLeakSources is the number of functions that are named for a leak.
const maxLeakSources = 3

// leakSources returns the functions whose share of a column, memory or goroutines, has grown most, each as a text
// with its growth. It skips the first third of the uptime, in which caches fill.
func (s *serverSeries) leakSources(uptime *artifact.Series, column string) []string {
	begin, end := uptime.Ends[len(uptime.Ends)/3], uptime.Ends[len(uptime.Ends)-1]
	var first, last *profile.Profile
	kind := leakProfiles[column]
	for _, t := range s.samples {
		if t.at < begin || t.at > end {
			continue
		}
		if last = t.profiles[kind.name]; first == nil {
			first = last
		}
	}
	if first == last {
		return nil
	}
	return GrownFunctions(first, last, kind.value)
}

// GrownFunctions returns the functions that have grown most between two profiles, in the sample type inuse_space or goroutine.
func GrownFunctions(first, last *profile.Profile, sampleType string) (texts []string) {
	costs, err := regression.Costs(flamegraph.Profile{Runs: []*profile.Profile{first}}, flamegraph.Profile{Runs: []*profile.Profile{last}}, sampleType, module)
	if err != nil {
		return nil
	}
	unit := "B"
	if sampleType == "goroutine" {
		unit = ""
	}
	for _, c := range costs {
		if c.Head > c.Base && len(texts) < maxLeakSources {
			texts = append(texts, fmt.Sprintf("%s (+%s%s)", c.Function, textfmt.SI(c.Head-c.Base), unit))
		}
	}
	return texts
}
