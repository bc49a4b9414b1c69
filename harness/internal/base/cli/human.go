package cli

import "github.com/phantomdb/phantomdb/harness/measure"

// Human formats a benchmark value in its unit for a reader: see measure.Human.
func Human(v float64, unit string) string { return measure.Human(v, unit) }

// HumanTime formats nanoseconds.
func HumanTime(ns float64) string { return Human(ns, "-ns") }
