package advice

import (
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Case is one benchmark with all that was measured of it. Fields that were not measured are nil.
type Case struct {
	Row  *results.Row
	Seed string         // "" if it is unknown
	Rows []*results.Row // all rows of the same benchmark and machine, including this one
	// The following fields describe one sample, whose measured part lasted Seconds.
	Seconds  float64
	Meters   *artifact.Meters
	Machine  *artifact.Environment
	Profiles map[string]*Profile // by the names of the files: cpu.pprof
	// Missed are the units in which the row misses an expectation.
	Missed []string

	account *accounting.Account // see ReadAccount
}

// median returns the median of the row in a unit, 0 if it was not measured.
func (c *Case) median(unit string) float64 { return c.Row.Median(unit) }

// key returns the value of a key in the benchmark's name, "" if there is none.
func (c *Case) key(name string) string { return keyOf(c.Row, name) }

// keyOf returns the value of a key in the name of a row's benchmark, "" if there is none.
func keyOf(row *results.Row, name string) string {
	v, _ := row.Samples[0].Key(name)
	return v
}

// number returns the value of a key as a number, 0 if it is not one. The key "cpu" is the number of processors.
func (c *Case) number(name string) int { return sizeOf(c.Row, name) }

// sizeOf returns the number of processors for "cpu", otherwise the value of a key as a number, 0 if it is not
// one.
func sizeOf(row *results.Row, name string) int {
	if name == "cpu" {
		return row.Procs
	}
	n, err := strconv.Atoi(keyOf(row, name))
	if err != nil || n < 0 {
		return 0
	}
	return n
}

// counterRate returns the increase of a counter per second of the measured part. ok is false if it was not measured.
func (c *Case) counterRate(name string) (perSecond float64, ok bool) {
	if c.Meters == nil || c.Seconds <= 0 {
		return 0, false
	}
	m, ok := c.Meters.Meter(name)
	if !ok || m.Delta == nil {
		return 0, false
	}
	return *m.Delta / c.Seconds, true
}

// usedProcessors returns how many processors the process used on average.
func (c *Case) usedProcessors() float64 { return c.median("ops/s") * c.median("cpu-ns/op") / 1e9 }

// otherProcessors returns how many processors other processes used on average during the run.
func (c *Case) otherProcessors() (n float64, ok bool) {
	all, ok := c.counterRate("machine-cpu")
	if !ok || c.Machine == nil || c.Machine.Cores == 0 {
		return 0, false
	}
	user, _ := c.counterRate("cpu-user")
	system, _ := c.counterRate("cpu-system")
	return min(max(0, (all-user-system)/1e9), float64(c.Machine.Cores)), true
}

// variants returns the rows that differ from this one only in a key, or in the number of processors for "cpu".
func (c *Case) variants(key string) (list []*results.Row) {
	for _, r := range c.Rows {
		same := r.Package == c.Row.Package && r.Mode == c.Row.Mode && wildcard(r.Name, key) == wildcard(c.Row.Name, key)
		if same && r != c.Row && (r.Procs == c.Row.Procs || key == "cpu") {
			list = append(list, r)
		}
	}
	return list
}

// wildcard returns a name with a star for the value of a key.
func wildcard(name, key string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		if strings.HasPrefix(part, key+"=") {
			parts[i] = key + "=*"
		}
	}
	return strings.Join(parts, "/")
}
