package harness

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/drift"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// unknown is a missing measurement.
var unknown = math.NaN()

// writeArtifacts writes the artifacts of the sample, reports drift in the long-running mode, and closes the meters. It runs
// when the benchmark has ended, so that values which the benchmark reports after its run are included. For a failed
// benchmark it only records the case as missing, and for a skipped one it writes nothing. An invalid sample is written, and
// also recorded as missing.
func (w *watcher) writeArtifacts() {
	defer func() {
		if err := w.meters.Close(); err != nil {
			w.artifacts.reportWriteError(w.b, err)
		}
	}()
	switch {
	case w.b.Failed():
		writeMissing(w.b, "the benchmark failed")
		return
	case w.b.Skipped():
		return // the call that skipped it has left a record
	case w.invalid != "":
		// The measurements are kept, to find the reason.
		writeMissing(w.b, w.invalid)
	}
	series := w.series()
	if w.artifacts.drift {
		w.findings = append(append(w.findings, drift.Find(&series)...), w.unknownSizeFinding()...)
		for _, f := range w.findings {
			remark(w.b, f)
		}
	}
	if !w.artifacts.artifacts {
		return
	}
	dir := w.b.ArtifactDir()
	err := firstError(
		artifact.WriteSeries(dir, series),
		artifact.WriteMeters(dir, w.totals()),
		w.writeLatency(dir),
		w.writeAccount(dir),
		artifact.WriteSample(dir, w.sample()),
	)
	if err != nil {
		w.artifacts.reportWriteError(w.b, err)
	}
}

// sample gives the sample its number in this process, and returns the record of its benchmark line.
func (w *watcher) sample() artifact.Sample {
	p := settings()
	order, index := w.artifacts.sampleNumber(w.b.Name())
	s := artifact.Sample{
		Package: w.artifacts.pkg, Name: w.b.Name(), Procs: runtime.GOMAXPROCS(0),
		Process: w.artifacts.environment.ID, Order: order, Index: index,
		Iterations: int64(w.b.N), Values: benchmarkLineValues(w.b), Kinds: w.kinds,
		Mode: string(p.mode), Parameters: map[string]string{}, Seed: cmp.Or(w.spec.Seed, p.seed),
		Commit: w.artifacts.environment.Commit, Modified: w.artifacts.environment.Modified,
		Start: w.began, Elapsed: int64(w.elapsed), Invalid: w.invalid, Findings: w.findings,
	}
	for _, t := range p.settingList() {
		if t.Name != "dir" { // a path of one machine
			s.Parameters[t.Name] = t.Value
		}
	}
	if len(w.artifacts.profiles) > 0 {
		s.Findings = append(s.Findings, artifact.Observation{Reason: "profile",
			Text: "measured under profiles (" + strings.Join(w.artifacts.profiles, ", ") + "), which cost time"})
	}
	return s
}

// benchmarkLineValues returns the values of b's benchmark line. It reads unexported fields of package testing, and omits
// values that it cannot find.
func benchmarkLineValues(b *testing.B) map[string]float64 {
	values := map[string]float64{}
	v := reflect.ValueOf(b).Elem()
	n := float64(max(b.N, 1))
	values["ns/op"] = float64(b.Elapsed()) / n
	for unit, name := range map[string]string{"B/op": "netBytes", "allocs/op": "netAllocs"} {
		if f := v.FieldByName(name); f.IsValid() && f.Kind() == reflect.Uint64 {
			values[unit] = math.Floor(float64(f.Uint()) / n)
		}
	}
	if f := v.FieldByName("extra"); f.IsValid() && f.Kind() == reflect.Map {
		for it := f.MapRange(); it.Next(); {
			if it.Key().Kind() == reflect.String && it.Value().Kind() == reflect.Float64 {
				values[it.Key().String()] = it.Value().Float()
			}
		}
	}
	for unit, x := range values {
		if math.IsNaN(x) || math.IsInf(x, 0) {
			delete(values, unit)
		}
	}
	return values
}

// writeLatency writes the latencies of each interval, if there were any.
func (w *watcher) writeLatency(dir string) error {
	if len(w.tracks) == 0 {
		return nil
	}
	log := measure.Log{Start: w.began}
	for i := 1; i < len(w.rows); i++ {
		for t, one := range w.tracks {
			log.Intervals = append(log.Intervals, measure.Interval{
				Tag: one.tag, From: w.rows[i-1].at, To: w.rows[i].at, Latency: w.rows[i].captures[t].Histogram(),
			})
		}
	}
	return artifact.WriteLatency(dir, log)
}

// remark queues a finding for the end of the output on standard error.
func remark(b *testing.B, f artifact.Observation) {
	pendingOutput.remark("# " + f.Reason + " " + b.Name() + ": " + f.Text)
}

// reportErrorKinds queues a remark with the number of b's failed operations by kind of error, if any failed.
func reportErrorKinds(b *testing.B, failed errorkinds.Counts, operations int) {
	if n := failed.Total(); n > 0 {
		remark(b, artifact.Observation{Reason: "errors", Text: fmt.Sprintf("%d of %d operations failed: %v", n, operations, failed)})
	}
}
