package history

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Key identifies a quantity, independent of the machine.
type Key struct {
	Package    string `json:"package"`
	Benchmark  string `json:"benchmark"` // without "Benchmark" and processors
	Processors int    `json:"processors"`
	Mode       string `json:"mode,omitempty"`
	Unit       string `json:"unit"`
}

func (k Key) compare(o Key) int {
	return cmp.Or(strings.Compare(k.Package, o.Package), strings.Compare(k.Benchmark, o.Benchmark), cmp.Compare(k.Processors, o.Processors),
		strings.Compare(k.Mode, o.Mode), strings.Compare(k.Unit, o.Unit))
}

// A Series has one quantity of all runs on a machine. For counters and ratios, machines that differ only in their CPU model are one.
type Series struct {
	Key
	// Label is the benchmark's name for a reader. If other series have the same name, it says what differs:
	// "Put (4 processors)".
	Label   string `json:"label,omitempty"`
	Machine string `json:"machine"`
	// By names what normalizes the values to the machine's median speed: a part of the reference, or the other benchmarks of each
	// run. It is empty for raw values.
	By     string  `json:"by,omitempty"`
	Points []Point `json:"points"`
	// Noise is the standard deviation between neighbours, relative to the median.
	Noise float64 `json:"noise"`

	diskBound     bool // the operations of the benchmark wait for the disk
	better        int  // 1 if a higher value is better, -1 if a lower one is, 0 if that is unknown
	otherLanguage bool // the benchmark is not one of go test
}

// A Point summarizes the samples of a run.
type Point struct {
	Run      string    `json:"run"`
	Commit   string    `json:"commit"`
	Time     time.Time `json:"time"` // of the run
	Value    float64   `json:"value"`
	Measured float64   `json:"measured"` // Value before it was divided by the reference
	Samples  int       `json:"samples"`

	run    *Run
	cpu    string // the model
	steady bool   // the samples agree within the floor of counters
}

// The parts of the reference: the times of fixed calibration work on the machine during the run.
const (
	byCompute = "computing" // a fixed computation
	bySync    = "syncing"   // an fsync of one block
)

// referenceOf returns the part of a run's reference in nanoseconds, 0 if it was not measured.
func referenceOf(r *Run, part string) float64 {
	p := r.Environment.Compute
	if part == bySync {
		disk := diskOf(&r.Environment)
		if p = disk.Fdatasync; p == nil {
			p = disk.Fsync
		}
	}
	if p == nil {
		return 0
	}
	return float64(p.P50)
}

// A Choice selects series.
type Choice struct {
	// Cases is matched against package and benchmark, with a space between them, and Units against
	// the unit. If Units is nil, the most important units are selected.
	Cases, Units *regexp.Regexp
}

// gatherSeries returns the series of all runs, sorted by key. Their values are as measured: see
// scaleByReference.
func gatherSeries(runs []Stored, choice Choice) []*Series {
	type id struct {
		Key
		machine results.Machine
	}
	index := map[id]*Series{}
	var list []*Series
	for i := range runs {
		for _, row := range runs[i].Results.Rows() {
			if strings.HasSuffix(row.Name, benchtext.BatchSuffix) { // parts of a load, whose own row is its point
				continue
			}
			if choice.Cases != nil && !choice.Cases.MatchString(row.Package+" "+row.Name) {
				continue
			}
			machine := row.Samples[0].Machine
			syncs := row.Values("fsyncs/op")
			for _, unit := range unitsOf(row, choice.Units) {
				values := row.Values(unit)
				if len(values) == 0 {
					continue
				}
				k := id{Key{row.Package, row.Name, row.Procs, row.Mode, unit}, machine}
				if spansCPUModels(unit) {
					k.machine.CPU = "several CPU models"
				}
				s := index[k]
				if s == nil {
					s = &Series{Key: k.Key, Machine: machine.String(), otherLanguage: true}
					index[k] = s
					list = append(list, s)
				}
				if len(s.Points) > 0 && s.Points[0].cpu != machine.CPU {
					s.Machine = k.machine.String()
				}
				if b := runs[i].Results.Better(unit); b != 0 {
					s.better = b // the latest run with a declaration decides
				}
				s.otherLanguage = s.otherLanguage && !isGoBenchmark(row, runs[i].Results)
				s.diskBound = s.diskBound || statistics.Median(syncs) > 0
				v := statistics.Median(values)
				s.Points = append(s.Points, Point{
					Run: runs[i].ID, Commit: runs[i].Commit(), Time: runs[i].Environment.Start, Value: v, Measured: v, Samples: len(values),
					run: &runs[i].Run, cpu: machine.CPU, steady: slices.Max(values)-slices.Min(values) <= results.CounterFloor*math.Abs(v),
				})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b *Series) int { return cmp.Or(a.compare(b.Key), strings.Compare(a.Machine, b.Machine)) })
	return list
}

// unitsOf returns the selected units of a row.
func unitsOf(row *results.Row, match *regexp.Regexp) []string {
	switch {
	case match == nil && benchtext.IsOfValidate(row.Package, row.Samples[0].Base):
		return validateUnits(row)
	case match == nil:
		return row.ComparableUnits()
	}
	var units []string
	for _, s := range row.Samples {
		for _, v := range s.Values {
			if !slices.Contains(units, v.Unit) && match.MatchString(v.Unit) {
				units = append(units, v.Unit)
			}
		}
	}
	return units
}

// references returns the parts of the reference that can affect the series and that every run has.
func (s *Series) references() (parts []string) {
	if !measure.Timed(s.Unit) || unitname.IsRelative(s.Unit) {
		return nil
	}
	for _, part := range []string{byCompute, bySync} {
		if part == bySync && (!s.diskBound || strings.HasPrefix(s.Unit, "cpu-")) {
			continue
		}
		if !slices.ContainsFunc(s.Points, func(p Point) bool { return referenceOf(p.run, part) <= 0 }) {
			parts = append(parts, part)
		}
	}
	return parts
}

// maxNoiseRatio is the largest fraction of the noise that may remain for the values to be scaled.
const maxNoiseRatio = 0.9

// scaleByReference scales the values by the part of the reference that reduces the noise most, if one reduces
// it enough. It also sets Noise.
func (s *Series) scaleByReference() {
	s.Noise = relativeNoise(s.values())
	raw := s.Noise
	for _, part := range s.references() {
		scaled := s.scaledBy(part)
		if n := relativeNoise(scaled); n < maxNoiseRatio*raw && n < s.Noise {
			s.Noise, s.By = n, part
			for i := range scaled {
				s.Points[i].Value = scaled[i]
			}
		}
	}
}

// referenceTimes returns a part of the reference for each point, in nanoseconds.
func (s *Series) referenceTimes(part string) []float64 {
	times := make([]float64, len(s.Points))
	for i := range s.Points {
		times[i] = referenceOf(s.Points[i].run, part)
	}
	return times
}

// scaledBy returns the measured values scaled to the median of a part of the reference.
func (s *Series) scaledBy(part string) []float64 {
	times := s.referenceTimes(part)
	usual, rate := statistics.Median(times), isRate(s.Unit)
	for i, p := range s.Points {
		if slow := times[i] / usual; rate {
			times[i] = p.Measured * slow
		} else {
			times[i] = p.Measured / slow
		}
	}
	return times
}

// values returns the value of each point, scaled if By is set.
func (s *Series) values() []float64 {
	list := make([]float64, 0, len(s.Points))
	for _, p := range s.Points {
		list = append(list, p.Value)
	}
	return list
}

// measuredValues returns the unscaled value of each point.
func (s *Series) measuredValues() []float64 {
	list := make([]float64, 0, len(s.Points))
	for _, p := range s.Points {
		list = append(list, p.Measured)
	}
	return list
}

// relativeNoise estimates the standard deviation relative to the median. It uses the distances of neighbours, which a
// change of the level hardly affects.
func relativeNoise(xs []float64) float64 {
	middle := math.Abs(statistics.Median(xs))
	if middle == 0 {
		return 0
	}
	return robustStdDev(xs) / middle
}

// environmentDifferences lists the differences of two runs in Go version, CPU model, kernel, virtualization and number of
// processors.
func environmentDifferences(a, b *artifact.Environment) (list []string) {
	for _, one := range []struct{ name, before, after string }{
		{"Go", a.Go, b.Go}, {"CPU", a.CPU, b.CPU}, {"kernel", a.Kernel, b.Kernel}, {"virtual machine", a.Virtualization, b.Virtualization},
		{"processors", strconv.Itoa(a.Cores), strconv.Itoa(b.Cores)},
	} {
		if one.before != one.after && one.before != "" && one.after != "" && one.before != "0" {
			list = append(list, one.name+" "+one.before+" to "+one.after)
		}
	}
	return list
}
