package loadoutput

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// writeArtifacts writes the environment to folder, and the sample and the latencies by second of each measurement to a folder
// below it, in the form that phantom report reads.
func writeArtifacts(r *loadresult.Result, folder string) error {
	if len(r.Measurements) == 0 {
		return nil
	}
	process := rand.Text()
	if err := os.MkdirAll(folder, 0o750); err != nil {
		return err
	}
	err := artifact.WriteEnvironment(folder, artifact.Environment{
		ID: process, Start: r.Measurements[0].Begin, Cores: runtime.NumCPU(), Procs: runtime.GOMAXPROCS(0), OS: runtime.GOOS, Arch: runtime.GOARCH, Go: runtime.Version(),
	})
	for i, run := range r.Measurements {
		dir := filepath.Join(folder, fmt.Sprintf("load-%d", i+1))
		err = errors.Join(err, os.MkdirAll(dir, 0o750), writeRunArtifacts(r, dir, process, i, run))
	}
	return err
}

// writeRunArtifacts writes the sample, the series and the latency log of one measurement to dir. process is the ID of the
// environment, and order the measurement's index. The last measurement also gets the findings on growth.
func writeRunArtifacts(r *loadresult.Result, dir, process string, order int, run loadresult.Measurement) error {
	x := run.Result
	s := artifact.Sample{
		Package: benchtext.LoadPackage, Name: loadtext.MeasurementName(r, run), Procs: 1, Process: process, Order: order, Iterations: x.Done() + x.Unsuccessful(), Values: loadtext.PartFigures(x, x.Latency, x.Unsuccessful()),
		Seed: r.Load.Seed, Start: run.Begin, Elapsed: int64(x.Elapsed), Invalid: x.InvalidReason(),
	}
	if order == len(r.Measurements)-1 { // growth is measured over the entire run
		s.Findings = r.Leaks()
	}
	series := artifact.Series{Interval: int64(time.Second)}
	log := measure.Log{Start: run.Begin}
	for _, slice := range x.Slices {
		series.Ends = append(series.Ends, slice.End.Seconds())
	}
	for i, part := range x.Parts {
		var latencies []measure.Capture
		var failed []int64
		for _, slice := range x.Slices {
			k := slice.Part(i)
			latencies, failed = append(latencies, k.Capture), append(failed, k.Failed)
			log.Intervals = append(log.Intervals, measure.Interval{Tag: part.Name, From: slice.Begin, To: slice.End, Latency: k.Histogram()})
		}
		series.Columns = append(series.Columns, latencyseries.Columns(part.Name, latencies, failed)...)
		if i >= 0 {
			s.Kinds = append(s.Kinds, artifact.Kind{Tag: part.Name, Name: loadtext.PartName(s.Name, part), Iterations: part.Latency.Count() + part.Failed, Values: loadtext.PartFigures(x, part.Latency, part.Failed)})
		}
	}
	return errors.Join(artifact.WriteSeries(dir, series), artifact.WriteLatency(dir, log), artifact.WriteSample(dir, s))
}
