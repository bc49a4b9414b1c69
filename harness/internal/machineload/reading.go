package machineload

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// Unit is the unit of a benchmark line that has the share of other programs.
	Unit = "other-cpu"
	// Busy is the share from which other programs distort times. The kernel's own work for a benchmark, such as that of
	// a journal, stays below it.
	Busy = 0.15
	// minCPUTime is the least CPU time of all processors for a share: the kernel counts in ticks of 10 ms.
	minCPUTime = 300 * time.Millisecond
)

// A Reading has CPU times since an arbitrary start, in nanoseconds. The zero value means that they are unknown.
type Reading struct {
	total  float64 // of all processors, idle or not
	others float64 // of other processes, and of other guests of the hypervisor
}

// Read reads the CPU times of the machine and of this process.
func Read() Reading {
	meters := measure.OpenMeters()
	defer func() { _ = meters.Close() }() // its files were only read
	s := meters.NewSnapshot()
	meters.Read(s)
	known := true
	get := func(name string) float64 {
		v, ok := meters.Value(s, name)
		known = known && ok
		return v
	}
	used := get("machine-cpu") + get("machine-steal")
	r := Reading{total: used + get("machine-idle"), others: used - get("cpu-user") - get("cpu-system")}
	if !known {
		return Reading{}
	}
	return r
}

// OthersSince returns the share of the machine's CPU time that other programs took since an earlier reading. It is 0
// if a reading is unknown, or if the time between them is too short to tell.
func (r Reading) OthersSince(earlier Reading) float64 {
	total := r.total - earlier.total
	if earlier.total == 0 || total < float64(minCPUTime) {
		return 0
	}
	return min(max((r.others-earlier.others)/total, 0), 1)
}
