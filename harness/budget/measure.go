package budget

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
)

// Counts is the cost of one run of an operation, by the name of the counter.
type Counts map[string]int64

// The counters that Measure provides.
const (
	Allocs = "allocs" // objects allocated on the heap
	Bytes  = "bytes"  // their size
)

// An Operation is what Measure runs.
type Operation struct {
	// Run does the operation once. It must not return before the goroutines that work for it are done. Required.
	Run func()
	// Before and After are called around each run, and are not counted. They can prepare its input and check its result.
	Before, After func()
	// Counters return running totals, such as the queries or system calls so far. Their names have no spaces.
	Counters map[string]func() int64
	// Runs is the number of counted runs. More of them tolerate more frequent noise. Default: 10.
	Runs int
	_    struct{}
}

// warmUpRuns fill caches and pools. They do not count, because a first run can also be cheaper than all later ones.
const warmUpRuns = 2

// Measure runs an operation several times, and returns the cost of one run. Allocations and bytes are the minimum of the
// runs, which omits what only some of them do, such as growing a slice or a map. The other counts are the lower quartile:
// a run can also count less by chance, for example if a preempted goroutine writes two messages at once.
//
// The allocations are those of the whole process, so no other test may run in parallel. Measure sets GOMAXPROCS to 1 and
// pauses garbage collection, so that each sync.Pool keeps its contents. It panics if the operation is invalid.
func Measure(op Operation) Counts {
	if err := op.validate(); err != nil {
		panic(err)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for range warmUpRuns {
		op.runOnce()
	}
	samples := map[string][]int64{}
	for range cmp.Or(op.Runs, 10) {
		for name, n := range op.runOnce() {
			samples[name] = append(samples[name], n)
		}
	}
	counts := Counts{}
	for name, list := range samples {
		slices.Sort(list)
		if counts[name] = list[len(list)/4]; isMemory(name) {
			counts[name] = list[0]
		}
	}
	return counts
}

func isMemory(counter string) bool { return counter == Allocs || counter == Bytes }

func (op *Operation) validate() error {
	switch {
	case op.Run == nil:
		return errors.New("budget: Operation.Run is nil")
	case op.Runs < 0:
		return fmt.Errorf("budget: Operation.Runs is %d, expected 0 or more", op.Runs)
	case op.Counters[Allocs] != nil || op.Counters[Bytes] != nil:
		return fmt.Errorf("budget: Operation.Counters has %s or %s, which Measure counts itself", Allocs, Bytes)
	}
	return nil
}

// runOnce returns the cost of one run. The caller's counters may allocate: it reads them outside of the memory statistics.
func (op *Operation) runOnce() Counts {
	if op.Before != nil {
		op.Before()
	}
	counts, names := Counts{}, slices.Sorted(maps.Keys(op.Counters))
	for _, name := range names {
		counts[name] = -op.Counters[name]()
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	op.Run()
	runtime.ReadMemStats(&after)
	for _, name := range names {
		counts[name] += op.Counters[name]()
	}
	counts[Allocs], counts[Bytes] = int64(after.Mallocs-before.Mallocs), int64(after.TotalAlloc-before.TotalAlloc)
	if op.After != nil {
		op.After()
	}
	return counts
}
