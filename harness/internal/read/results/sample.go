package results

import (
	"fmt"
	"strings"
)

// A Sample is one benchmark line.
type Sample struct {
	// Package is the import path from the text above the line.
	Package string
	// Name is the benchmark's name without "Benchmark" and without the number
	// of processors: Propose/disk=sync/clients=64.
	Name string
	// Base is the part before the first slash. Keys are the other parts of the form key=value, in their
	// order.
	Base string
	Keys []Key
	// Procs is GOMAXPROCS. A name ends in -N unless it is 1.
	Procs int
	// Iterations is the number of measured operations.
	Iterations int
	// Values are the measurements in the order of the line.
	Values []Value
	// Invalid says that the harness found the sample invalid: it has not measured what was asked for.
	// The sample counts as missing, and its other values must not be used.
	Invalid bool
	// Machine is the machine of the measurement, as far as the text says.
	Machine Machine
	// Mode is the harness's mode; "" if it is unknown.
	Mode string
	// Given are the parameters that were set for the run, without defaults, in the order of the
	// harness's comment line.
	Given []Key
	// File and Line are the position of the sample.
	File string
	Line int
}

// A Key is a part key=value of a name.
type Key struct{ Name, Value string }

// A Value is one measurement.
type Value struct {
	Unit  string // as printed
	Value float64
}

// A Machine has the properties that must be equal for results to be comparable.
type Machine struct {
	OS, Arch, CPU string // as package testing prints them
	FileSystem    string // of the data directory, as the harness prints it
}

// String describes the machine in a message.
func (m Machine) String() string {
	var known []string
	if m.OS+m.Arch != "" {
		known = append(known, strings.Trim(m.OS+"/"+m.Arch, "/"))
	}
	if cpu := strings.TrimSpace(m.CPU); cpu != "" {
		known = append(known, cpu)
	}
	if m.FileSystem != "" {
		known = append(known, "data on "+m.FileSystem)
	}
	if len(known) == 0 {
		return "an unknown machine"
	}
	return strings.Join(known, ", ")
}

// Get returns the measurement with a unit.
func (s *Sample) Get(unit string) (float64, bool) {
	for _, v := range s.Values {
		if v.Unit == unit {
			return v.Value, true
		}
	}
	return 0, false
}

// Key returns the value of a key in the name.
func (s *Sample) Key(name string) (string, bool) {
	for _, k := range s.Keys {
		if k.Name == name {
			return k.Value, true
		}
	}
	return "", false
}

// Printed returns the name as package testing prints it: with the number of processors unless it is 1.
func (s *Sample) Printed() string {
	if s.Procs == 1 {
		return s.Name
	}
	return fmt.Sprintf("%s-%d", s.Name, s.Procs)
}

// A Row has the samples of one benchmark with the same number of processors and mode.
type Row struct {
	Package, Name, Mode string
	Procs               int
	Samples             []*Sample
}

// Values returns the row's measurements with a unit, without invalid samples.
//
//go:noinline // a copy for each of its many calls slows the build
func (r *Row) Values(unit string) []float64 {
	var list []float64
	for _, s := range r.Samples {
		if v, ok := s.Get(unit); ok && !s.Invalid {
			list = append(list, v)
		}
	}
	return list
}

// Median returns the median of Values, 0 if there are none.
func (r *Row) Median(unit string) float64 {
	values := r.Values(unit)
	if len(values) == 0 {
		return 0
	}
	return Summarize(values).Median
}

// Invalid returns the number of invalid samples.
func (r *Row) Invalid() (n int) {
	for _, s := range r.Samples {
		if s.Invalid {
			n++
		}
	}
	return n
}

// Rows groups the samples by benchmark, in the order in which the benchmarks first occur.
//
//go:noinline // a copy for each of its many calls slows the build
func (s *Set) Rows() []*Row {
	type id struct {
		pkg, name, mode string
		procs           int
	}
	var rows []*Row
	index := map[id]*Row{}
	for _, sample := range s.Samples {
		i := id{sample.Package, sample.Name, sample.Mode, sample.Procs}
		row := index[i]
		if row == nil {
			row = &Row{Package: i.pkg, Name: i.name, Mode: i.mode, Procs: i.procs}
			index[i] = row
			rows = append(rows, row)
		}
		row.Samples = append(row.Samples, sample)
	}
	return rows
}
