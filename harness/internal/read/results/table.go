package results

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
)

// A Table has the results of one file by benchmark, in little more memory than their values take. A Set needs about
// ten times as much.
type Table struct {
	File string
	// Rows are in the order in which the benchmarks first occur.
	Rows []*TableRow
	// Machine is that of the first sample.
	Machine Machine
	// Problems are those that Read reports, except for Foreign and UnknownUnit.
	Problems []Problem

	set     Set // the skips and the declarations of units
	shapes  []*shape
	samples int // their number
}

// A shape has the properties that many samples of a table share.
type shape struct {
	units   []string
	invalid bool
	machine Machine
	given   []Key
}

// A TableRow has the samples of one benchmark with the same number of processors and mode.
type TableRow struct {
	Package, Name, Mode string
	Procs               int

	table   *Table
	records []byte
}

// A record is a sample in a table. It is stored as four varints and the bits of its values.
type record struct {
	index      int // among the samples of the table
	line       int
	iterations int
	shape      int
	values     []float64
}

func (r *record) appendTo(b []byte) []byte {
	for _, n := range [...]int{r.index, r.line, r.iterations, r.shape} {
		b = binary.AppendVarint(b, int64(n))
	}
	for _, v := range r.values {
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(v))
	}
	return b
}

// all yields the samples of the row. The record is only valid until the next one.
func (r *TableRow) all() iter.Seq2[*record, *shape] {
	return func(yield func(*record, *shape) bool) {
		var rec record
		for b := r.records; len(b) > 0; {
			for _, field := range [...]*int{&rec.index, &rec.line, &rec.iterations, &rec.shape} {
				n, size := binary.Varint(b)
				*field, b = int(n), b[size:]
			}
			s := r.table.shapes[rec.shape]
			rec.values = rec.values[:0]
			for range s.units {
				rec.values, b = append(rec.values, math.Float64frombits(binary.LittleEndian.Uint64(b))), b[8:]
			}
			if !yield(&rec, s) {
				return
			}
		}
	}
}

// Values returns the row's measurements with a unit, without invalid samples.
func (r *TableRow) Values(unit string) []float64 {
	var list []float64
	for rec, s := range r.all() {
		if i := slices.Index(s.units, unit); i >= 0 && !s.invalid {
			list = append(list, rec.values[i])
		}
	}
	return list
}

// Units returns all units of the row, in the order of its lines.
func (r *TableRow) Units() []string {
	var units []string
	for _, s := range r.all() {
		for _, u := range s.units {
			if !slices.Contains(units, u) {
				units = append(units, u)
			}
		}
	}
	return units
}

// ComparableUnits returns the units of the row that are worth comparing, in the order of its lines.
func (r *TableRow) ComparableUnits() []string { return comparableUnits(r.Units(), r.Mode) }

// MinIterations returns the number of operations of the shortest sample.
func (r *TableRow) MinIterations() int {
	least := math.MaxInt
	for rec := range r.all() {
		least = min(least, rec.iterations)
	}
	return least
}

// Better is Set.Better for the table's file.
func (t *Table) Better(unit string) int { return t.set.Better(unit) }

// Declares is Set.Declares for the table's file.
func (t *Table) Declares(unit string) bool { return t.set.Declares(unit) }

// Exact is Set.Exact for the table's file.
func (t *Table) Exact(unit string) bool { return t.set.Exact(unit) }

// shapeOf returns the index of a shape, which it adds unless it is among the last ones. A file rarely alternates
// between more, and a duplicate only takes memory.
func (t *Table) shapeOf(s *shape) int {
	const searched = 256
	for i := len(t.shapes) - 1; i >= max(0, len(t.shapes)-searched); i-- {
		if o := t.shapes[i]; o.invalid == s.invalid && slices.Equal(o.units, s.units) && o.machine == s.machine && slices.Equal(o.given, s.given) {
			return i
		}
	}
	t.shapes = append(t.shapes, &shape{slices.Clone(s.units), s.invalid, s.machine, s.given})
	return len(t.shapes) - 1
}

// Table returns the samples of the set as one table without a file name.
func (s *Set) Table() *Table {
	t := &Table{Problems: s.Problems, set: Set{Skips: s.Skips, units: s.units}}
	for _, from := range s.Rows() {
		row := &TableRow{Package: from.Package, Name: from.Name, Mode: from.Mode, Procs: from.Procs, table: t}
		for _, x := range from.Samples {
			rec, form := record{index: t.samples, line: x.Line, iterations: x.Iterations}, shape{invalid: x.Invalid, machine: x.Machine, given: x.Given}
			for _, v := range x.Values {
				form.units, rec.values = append(form.units, v.Unit), append(rec.values, v.Value)
			}
			rec.shape = t.shapeOf(&form)
			row.records = rec.appendTo(row.records)
			t.samples++
		}
		t.Rows, t.Machine = append(t.Rows, row), s.Samples[0].Machine
	}
	return t
}

// unpack returns the samples in the order of the text.
func (t *Table) unpack() []*Sample {
	list := make([]*Sample, t.samples)
	for _, row := range t.Rows {
		base, keys := keysOf(row.Name)
		for rec, s := range row.all() {
			values := make([]Value, len(s.units))
			for i, unit := range s.units {
				values[i] = Value{unit, rec.values[i]}
			}
			list[rec.index] = &Sample{
				Package: row.Package, Name: row.Name, Base: base, Keys: slices.Clone(keys), Procs: row.Procs, Iterations: rec.iterations, Values: values,
				Invalid: s.invalid, Machine: s.machine, Mode: row.Mode, Given: s.given, File: t.File, Line: rec.line,
			}
		}
	}
	return list
}
