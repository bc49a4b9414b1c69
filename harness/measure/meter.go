package measure

import (
	"errors"
	"math"
	"slices"
	"time"
)

// A Kind says whether a meter is a counter or a gauge.
type Kind string

const (
	// Gauge is a level: two readings have a mean and a maximum.
	Gauge Kind = "gauge"
	// Counter is a total that only grows: two readings have a difference.
	Counter Kind = "counter"
)

// A Meter is one quantity that the platform provides.
type Meter struct {
	Name string // as in meters.json: lower-case words joined by dashes
	// Unit is ns, B or Hz, or 1 for counts.
	Unit   string
	Kind   Kind
	Source string // where the reading comes from, so that it can be checked
}

// A Meters reads the operating system's and the Go runtime's metrics of this process and its machine. Metrics
// that the platform lacks are not listed. Reading takes about 15 us on Linux, mostly in the kernel, and does
// not allocate. That is suitable for a few readings per second, not for one per operation. It is for one
// goroutine, and must be closed.
type Meters struct {
	sources    []source
	list       []Meter
	present    []int              // indexes of the meters in list among those of all sources
	all        []float64          // scratch for one reading of them
	histograms []RuntimeHistogram // the runtime's histograms, without counts
	runtime    *runtimeSource
}

// A source provides several meters with one read: a file, or a system call.
type source interface {
	// meters lists the meters that the source may provide.
	meters() []Meter
	// read sets one value for each meter, NaN where there is none.
	read(into []float64)
	close() error
}

// OpenMeters opens the meters of this platform. It reads each source once, and omits meters without a value, so
// that no column starts in the middle of a run.
func OpenMeters() *Meters {
	rt := newRuntimeSource()
	return openMeters(rt, append([]source{rt, cpuSource{}}, platformSources()...))
}

// openMeters reads sources once, and lists the meters that have a value. rt provides the runtime's histograms.
func openMeters(rt *runtimeSource, sources []source) *Meters {
	m := &Meters{sources: sources, runtime: rt, histograms: rt.emptyHistograms()}
	var every []Meter
	for _, s := range sources {
		every = append(every, s.meters()...)
	}
	m.all = make([]float64, len(every))
	m.readAll()
	for i, v := range m.all {
		if !math.IsNaN(v) {
			m.present = append(m.present, i)
			m.list = append(m.list, every[i])
		}
	}
	return m
}

// Close closes the open files. It may be called twice.
func (m *Meters) Close() error {
	var errs []error
	for _, s := range m.sources {
		errs = append(errs, s.close())
	}
	return errors.Join(errs...)
}

// List returns the meters in the order of Snapshot.Values.
func (m *Meters) List() []Meter { return slices.Clone(m.list) }

// A Snapshot has the values of all meters at one time.
type Snapshot struct {
	At time.Time
	// Values belong to the meters of List. NaN is a reading that failed.
	Values []float64
	// Spreads are the runtime's histograms, as totals since the process began.
	Spreads []RuntimeHistogram
}

// NewSnapshot returns a snapshot for Read.
func (m *Meters) NewSnapshot() *Snapshot {
	s := &Snapshot{Values: make([]float64, len(m.list)), Spreads: slices.Clone(m.histograms)}
	for i := range s.Spreads {
		s.Spreads[i].counts = make([]uint64, len(s.Spreads[i].counts))
	}
	return s
}

// Read reads all meters into s, which must be from NewSnapshot of m.
func (m *Meters) Read(s *Snapshot) {
	s.At = time.Now()
	m.readAll()
	for i, at := range m.present {
		s.Values[i] = m.all[at]
	}
	m.runtime.copyHistograms(s.Spreads)
}

// readAll reads every source into m.all.
func (m *Meters) readAll() {
	rest := m.all
	for _, s := range m.sources {
		n := len(s.meters())
		s.read(rest[:n:n])
		rest = rest[n:]
	}
}

// Value returns the value of a meter in s. ok is false if the meter does not exist or could not be read.
func (m *Meters) Value(s *Snapshot, name string) (v float64, ok bool) {
	i := slices.IndexFunc(m.list, func(one Meter) bool { return one.Name == name })
	if i < 0 || math.IsNaN(s.Values[i]) {
		return 0, false
	}
	return s.Values[i], true
}

// cpuSource reads the processor time of the process.
type cpuSource struct{}

var cpuMeters = []Meter{
	{"cpu-user", "ns", Counter, "times of the process"},
	{"cpu-system", "ns", Counter, "times of the process"},
}

func (cpuSource) meters() []Meter { return cpuMeters }
func (cpuSource) close() error    { return nil }

// read stores the user and the system time of the process in into, in nanoseconds, or NaN if they are unknown.
func (cpuSource) read(into []float64) {
	user, system, ok := CPU()
	if !ok {
		into[0], into[1] = math.NaN(), math.NaN()
		return
	}
	into[0], into[1] = float64(user), float64(system)
}
