package harness

import (
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Counters are the running totals of a system since it started. Run reads them before and after the measured
// part, and prints the difference per operation. A total that is still zero at the end counts as absent: the
// system does not measure it, and its unit is not printed. A total that did not change during the measured part
// is printed as zero.
type Counters struct {
	// Fsyncs is the number of calls that synced files or directories, and DiskBytes the number of bytes written to
	// files, including preallocation, headers, padding, checkpoints and received snapshots. Neither includes the
	// metadata of the file system.
	Fsyncs, DiskBytes int64
	WireBytes         int64 // bytes sent between nodes
	Messages          int64 // messages sent between nodes
	Proposals         int64 // commands applied, counted once per group and not per replica
	// Elections is the number of leader elections. The measured part should have none, so it is printed as a total
	// and not per operation: any other value than 0 means that elections have distorted the result.
	Elections int64
	// CPU is the processor time of the system's processes, if it has others than this one,
	// whose own is added.
	CPU time.Duration
	// Classes has WireBytes and Messages by message class, if the system counts them. The names and their order must not
	// change during a run. Artifacts and live metrics include them, the benchmark line does not.
	Classes []ClassCounters
	_       struct{}
}

// ClassCounters are the totals of one class of messages.
type ClassCounters struct {
	Class     string // a word, such as "control"
	WireBytes int64
	Messages  int64
}

// A counter is one total of a system, with its name, its unit and its value.
type counter struct {
	name, unit string
	of         func(c *Counters) int64
}

// allCounters returns the totals of a system, including those of the message classes in c.
func allCounters(c *Counters) []counter {
	list := []counter{
		{"fsyncs", "1", func(c *Counters) int64 { return c.Fsyncs }},
		{"disk-bytes", "B", func(c *Counters) int64 { return c.DiskBytes }},
		{"wire-bytes", "B", func(c *Counters) int64 { return c.WireBytes }},
		{"messages", "1", func(c *Counters) int64 { return c.Messages }},
		{"proposals", "1", func(c *Counters) int64 { return c.Proposals }},
		{"elections", "1", func(c *Counters) int64 { return c.Elections }},
	}
	for i, class := range c.Classes {
		// A reading before the class was known counts as zero.
		at := func(c *Counters) ClassCounters {
			if i >= len(c.Classes) {
				return ClassCounters{}
			}
			return c.Classes[i]
		}
		list = append(list,
			counter{"wire-bytes-" + class.Class, "B", func(c *Counters) int64 { return at(c).WireBytes }},
			counter{"messages-" + class.Class, "1", func(c *Counters) int64 { return at(c).Messages }})
	}
	return list
}

// A reading has the values of all meters at one moment.
type reading struct {
	counters Counters
	loads    []int64
	cpu      time.Duration
	hasCPU   bool
}

// readCounters reads the system's counters.
func (r *reading) readCounters(s *Spec) {
	if s.Counters != nil {
		r.counters = s.Counters()
	}
	if s.Loads != nil {
		r.loads = s.Loads()
	}
}

// readCPU reads the processor time of the process.
func (r *reading) readCPU() {
	user, system, ok := measure.CPU()
	r.cpu, r.hasCPU = user+system, ok
}

// reportCosts prints the costs per operation of n operations between two readings. It also prints the number of elections
// and the balance of the nodes' loads. It omits a counter whose total is 0.
func reportCosts(b *testing.B, n int, from, to reading) {
	per := func(unit string, before, after int64) {
		if after != 0 {
			b.ReportMetric(float64(after-before)/float64(n), unit)
		}
	}
	per("fsyncs/op", from.counters.Fsyncs, to.counters.Fsyncs)
	per("disk-B/op", from.counters.DiskBytes, to.counters.DiskBytes)
	per("wire-B/op", from.counters.WireBytes, to.counters.WireBytes)
	per("msgs/op", from.counters.Messages, to.counters.Messages)
	per("proposals/op", from.counters.Proposals, to.counters.Proposals)
	if to.counters.Elections != 0 {
		b.ReportMetric(float64(to.counters.Elections-from.counters.Elections), "elections")
	}
	if from.hasCPU && to.hasCPU {
		b.ReportMetric(float64(to.cpu-from.cpu+to.counters.CPU-from.counters.CPU)/float64(n), "cpu-ns/op")
	}
	if cv, most, ok := measure.Variation(from.loads, to.loads); ok {
		b.ReportMetric(cv, "load-cv")
		b.ReportMetric(most, "load-max")
	}
}
