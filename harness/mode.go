package harness

import (
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
)

// A Mode names a set of defaults for parameters. If the user gave no -benchtime, it also determines how long a
// case lasts. It has no other effect: all modes run the same code.
type Mode = benchmode.Mode

const (
	// ModeQuick validates everything in minutes: 250 ms a case. The default.
	ModeQuick Mode = benchmode.Quick
	// ModeStandard is for results that are stored and compared with service levels. A case takes 2 s; those of
	// transactions and queries have 5,000 operations, and those with a time series take a minute.
	ModeStandard Mode = benchmode.Standard
	// ModeStress has many clients and much data. A case takes 10 s.
	ModeStress Mode = benchmode.Stress
	// ModeLongRunning detects drift and leaks. A case takes an hour; select cases with -bench.
	ModeLongRunning Mode = benchmode.LongRunning
)

// A preset has the parameters that a mode sets.
type preset struct {
	name                             Mode
	nodes, clients                   int
	transactions, queries, dataBytes int
	duration                         time.Duration        // of a case that draws a series
	lengths                          [classes]benchLength // of the cases of a class
}

// A benchLength is how long the cases of a class last: a fixed duration, or the value of a parameter.
type benchLength struct {
	fixed time.Duration
	by    string // a parameter: transactions, queries or duration
}

// modes has the preset of each mode. Nodes, clients and data
// are the same in all but stress, so that a case has the same name in them.
var modes = []preset{
	{
		name: ModeQuick, nodes: 20, clients: 20, transactions: 5000, queries: 5000, dataBytes: 1e6,
		duration: 250 * time.Millisecond,
		lengths:  [classes]benchLength{{fixed: 250 * time.Millisecond}, {fixed: 250 * time.Millisecond}, {fixed: 250 * time.Millisecond}, {by: "duration"}},
	},
	{
		name: ModeStandard, nodes: 20, clients: 20, transactions: 5000, queries: 5000, dataBytes: 1e6,
		duration: time.Minute,
		lengths:  [classes]benchLength{{fixed: 2 * time.Second}, {by: "transactions"}, {by: "queries"}, {by: "duration"}},
	},
	{
		name: ModeStress, nodes: 20, clients: 256, transactions: 50_000, queries: 50_000, dataBytes: 64e6,
		duration: time.Minute,
		lengths:  [classes]benchLength{{fixed: 10 * time.Second}, {by: "transactions"}, {by: "queries"}, {by: "duration"}},
	},
	{
		name: ModeLongRunning, nodes: 20, clients: 20, transactions: 5000, queries: 5000, dataBytes: 1e6,
		duration: time.Hour,
		lengths:  [classes]benchLength{{by: "duration"}, {by: "duration"}, {by: "duration"}, {by: "duration"}},
	},
}

// Modes returns the modes, from the shortest to the longest.
func Modes() []Mode { return benchmode.All() }

func findMode(name Mode) (preset, bool) {
	for _, m := range modes {
		if m.name == name {
			return m, true
		}
	}
	return preset{}, false
}

// modeList returns the names of the modes for an error or a usage text.
func modeList() string {
	var names []string
	for _, m := range Modes() {
		names = append(names, string(m))
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}

// A class is a set of benchmarks to which a mode gives the same length.
type class int

const (
	classOther class = iota
	classTransactions
	classQueries
	classSeries
	classes // their number
)

// classOf returns the class of a top-level benchmark, which follows from its name.
func classOf(benchmark string) class {
	switch {
	case strings.HasPrefix(benchmark, "BenchmarkTransactions"):
		return classTransactions
	case strings.HasPrefix(benchmark, "BenchmarkQueries"):
		return classQueries
	case strings.HasSuffix(benchmark, "OverTime"):
		return classSeries
	}
	return classOther
}

// benchtimeOf returns the -benchtime of a class where the user gave none. A count or
// duration that the user set overrides the mode's fixed time for its class.
func (p *params) benchtimeOf(c class) string {
	by := p.preset().lengths[c].by
	switch {
	case c == classTransactions && p.given["transactions"]:
		by = "transactions"
	case c == classQueries && p.given["queries"]:
		by = "queries"
	case by == "" && p.given["duration"]:
		by = "duration"
	}
	switch by {
	case "transactions":
		return fmt.Sprintf("%dx", p.transactions())
	case "queries":
		return fmt.Sprintf("%dx", p.queries())
	case "duration":
		return p.duration().String()
	}
	return p.preset().lengths[c].fixed.String()
}

// preset returns the parameters of the current mode.
func (p *params) preset() preset {
	m, ok := findMode(p.mode)
	if !ok {
		panic(fmt.Sprintf("harness: mode %q: want %s", p.mode, modeList()))
	}
	return m
}
