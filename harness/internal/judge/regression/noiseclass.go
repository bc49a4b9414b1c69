package regression

import (
	"maps"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Class is a set of units with a similar noise.
type Class string

// The classes, the least noisy first.
const (
	// Exact are counters that did not vary in a hundred repetitions. One pair is enough.
	Exact   Class = "exact"
	Counter Class = "counter"
	// CPU is the CPU time of two binaries that take turns.
	CPU  Class = "cpu"
	Time Class = "time"
	Rate Class = "rate"
	Tail Class = "tail"
)

// floors are the smallest effects that matter, as fractions.
var floors = map[Class]float64{Exact: 0, Counter: results.CounterFloor, Time: results.SpeedFloor, Rate: results.SpeedFloor, Tail: results.TailFloor}

// A unit is a unit of benchmark lines that the gate judges.
type unit struct {
	name  string
	class Class
	// resolution is the smallest distinct value. Smaller ones count as this one, so that a ratio exists if one side
	// is zero, and tiny values do not produce large ratios.
	resolution float64
}

// judged are the units that the gate judges. They are few, because each adds a chance of a false
// alarm, and many units of a line are correlated. The recorded texts of both sides have all units.
var judged = []unit{
	{"cpu-ns/op", Time, 0.1},
	{"p99-ns", Tail, 1},
	{"errors/op", Counter, 0.01},
	{"fsyncs/op", Counter, 0.001},
	{"msgs/op", Counter, 0.001},
	{"frames/op", Counter, 0.001},
	{"wire-B/op", Counter, 0.1},
	{"disk-B/op", Counter, 0.1},
	// A runtime timer allocates now and then during any benchmark.
	{"mallocs/op", Counter, 0.05},
	{"exact-msgs/op", Exact, 1e-9},
	{"exact-wire-B/op", Exact, 1e-9},
	{"exact-fsyncs/op", Exact, 1e-9},
	{"exact-disk-B/op", Exact, 1e-9},
}

// memory are the units of package testing. They are judged if the harness has no finer ones.
var memory = []unit{{"allocs/op", Counter, 0.5}, {"B/op", Counter, 1}}

// processCPU is the CPU time that the gate itself adds to the results of a benchmark without the harness.
var processCPU = unit{"process-cpu-ns/op", Time, 0.1}

// speeds are the units of speed. A line can have several; the first one is judged.
var speeds = []unit{{"ops/s", Rate, 1e-9}, {"MB/s", Rate, 1e-9}, {"entries/s", Rate, 1e-9}, {"ns/op", Time, 0.01}}

// builtIn are the units that have their own rules.
var builtIn = slices.Concat(judged, memory, speeds, []unit{processCPU})

// isTooCoarse reports whether u is MB/s and below 1. Package testing prints two decimals, which then hide a change.
func (s *Series) isTooCoarse(u unit) bool { return u.name == "MB/s" && u.median(s.Screen, base) < 1 }

// units returns the units to judge for a benchmark. If it has Exact counters, only those are judged. Otherwise its first
// unit of speed is judged, with its units of the lists judged and memory and its custom units.
func (s *Series) units() []unit {
	if s.IsTwin() {
		return s.twinUnits()
	}
	var list []unit
	has := func(name string) bool { return s.hasUnit(name, base) || s.hasUnit(name, head) }
	// A unit replaces others only if both sides have it. Otherwise nothing would be compared.
	both := func(name string) bool { return s.hasUnit(name, base) && s.hasUnit(name, head) }
	exact := slices.ContainsFunc(judged, func(u unit) bool { return u.class == Exact && both(u.name) })
	// A benchmark that counts exact steps does not measure speed.
	if !exact {
		i := slices.IndexFunc(speeds, func(u unit) bool { return both(u.name) && !s.isTooCoarse(u) })
		if i < 0 {
			i = slices.IndexFunc(speeds, func(u unit) bool { return has(u.name) })
		}
		if i >= 0 {
			list = append(list, speeds[i])
		}
		if both(processCPU.name) {
			list = append(list, processCPU)
		}
	}
	for _, u := range judged {
		if has(u.name) && (!exact || u.class == Exact) {
			list = append(list, u)
		}
	}
	if exact {
		return list
	}
	if !both("mallocs/op") {
		for _, u := range memory {
			if has(u.name) {
				list = append(list, u)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Better)) {
		if has(name) && !slices.ContainsFunc(builtIn, func(u unit) bool { return u.name == name }) {
			list = append(list, s.customUnit(name))
		}
	}
	return list
}

// customUnit returns a unit that only this benchmark has: of class Rate if higher values are better, otherwise of class Time.
func (s *Series) customUnit(name string) unit {
	if s.Better[name] > 0 {
		return unit{name, Rate, 1e-9}
	}
	return unit{name, Time, 1e-9}
}

// unit returns the class and resolution of a unit. isJudged is false if it is not in the lists judged and memory; it
// then counts as a time.
func (s *Series) unit(name string) (u unit, isJudged bool) {
	for _, list := range [][]unit{judged, memory} {
		if i := slices.IndexFunc(list, func(u unit) bool { return u.name == name }); i >= 0 {
			return list[i], true
		}
	}
	return unit{name, Time, 0.001}, false
}

// logRatio returns the logarithm of head/base: 0.05 is about 5 % more. A value below the unit's resolution counts as the
// resolution.
func (u unit) logRatio(base, head float64) float64 {
	return math.Log(max(head, u.resolution) / max(base, u.resolution))
}

// worseSign returns 1 if more of the unit is worse, and -1 if less is.
func (u unit) worseSign() float64 {
	if u.class == Rate {
		return -1
	}
	return 1
}
