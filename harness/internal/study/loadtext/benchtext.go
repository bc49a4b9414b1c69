package loadtext

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// WriteHeader writes the first lines of benchmark text.
func WriteHeader(w io.Writer) {
	fmt.Fprintf(w, "goos: %s\ngoarch: %s\npkg: %s\n", runtime.GOOS, runtime.GOARCH, benchtext.LoadPackage)
}

// WriteTrailer writes the last line of go test, so that tools know that the results are complete. If the database
// has lost data, it is FAIL.
func WriteTrailer(w io.Writer, passed bool) {
	if passed {
		fmt.Fprintln(w, "PASS")
	} else {
		fmt.Fprintf(w, "FAIL\nFAIL\t%s\t0s\n", benchtext.LoadPackage)
	}
}

// Write writes the summary in Go's benchmark format: the server's settings, the lines of each run with its
// faults and spike, and the results of the checks. A run that stopped early or has no results is marked as incomplete, and gets no PASS.
func Write(r *loadresult.Result, w io.Writer) error {
	WriteHeader(w)
	// As comments: benchstat compares no results whose configuration lines differ, and two versions of a server are what users compare.
	fmt.Fprintf(w, "# server: %s\n", r.Server.Version)
	for _, name := range slices.Sorted(maps.Keys(r.Server.Settings)) {
		fmt.Fprintf(w, "# server-%s: %s\n", strings.ReplaceAll(name, "_", "-"), r.Server.Settings[name])
	}
	if r.Load.Setup != "" {
		fmt.Fprintf(w, "# setup: %s\n", r.Load.Setup)
	}
	_ = measure.WriteUnits(w)
	for _, run := range r.Measurements {
		name, x := MeasurementName(r, run), run.Result
		WriteResultLines(w, name, x)
		if x.Invalid != "" {
			continue
		}
		writeBatches(w, name, run)
		if all, busiest, ok := run.CPU.PerTransaction(x); ok {
			fmt.Fprintf(w, "%s/nodes=%d\t%d\t%.5g cpu-ns/op\t%.5g busiest-cpu-ns/op\n", name, run.CPU.Nodes, x.Done(), all, busiest)
		}
		r.Faults.Effects.Of(run.Phase).WriteLines(w, name)
		writeSpikeLine(w, name, run.Spike())
	}
	if len(r.Measurements) > 0 {
		writeLinesOfWholeRun(r, w, MeasurementName(r, r.Measurements[len(r.Measurements)-1]))
	}
	WriteComments(w, append(r.Checks.Unevaluated(), r.CheckLoadNote(), r.SkippedFaultsText(), r.TerminalRate().String()))
	incomplete := ""
	if r.Stopped != nil {
		incomplete = r.Stopped.Text
	} else if !r.HasFigures() {
		incomplete = "no measurement has results"
	}
	if incomplete != "" {
		fmt.Fprintf(w, "%s%v\n", results.IncompleteMark, incomplete)
	}
	if passed := len(r.CorrectnessErrors()) == 0; !passed || incomplete == "" {
		WriteTrailer(w, passed)
	}
	return nil
}

// writeLinesOfWholeRun writes a benchmark line with the number of transactions that passed the isolation check, if any, and a
// comment for each leak. name is the benchmark name of a measurement.
func writeLinesOfWholeRun(r *loadresult.Result, w io.Writer, name string) {
	if h := r.Faults.History; h.Transactions > 0 {
		fmt.Fprintf(w, "%s/check=history\t1\t%d verified-ops\n", name, h.Transactions)
	}
	for _, f := range r.Leaks() {
		fmt.Fprintf(w, "# %s %s: %s\n", f.Reason, name, f.Text)
	}
}

// MeasurementName returns the name of a measurement in benchmark text.
func MeasurementName(r *loadresult.Result, run loadresult.Measurement) string {
	load := "load=" + cmp.Or(run.Load, "max")
	switch r.Load.Shape {
	case loadresult.ReplayedLog:
		load = "speed=" + run.Load
	case loadresult.Terminals:
		load = fmt.Sprint("terminals=", r.Load.Terminals)
	case loadresult.GivenRates:
		load = "rate=" + schedule.RateParameter(run.Load)
	}
	if run.Phase != "" {
		load = "phase=" + run.Phase + "/" + load
	}
	return CaseName(&r.Load, load)
}

// CaseName returns the name of a load's benchmark, followed by more parameters.
func CaseName(l *loadresult.Load, parameters string) string {
	return fmt.Sprintf("BenchmarkLoad/script=%s/clients=%d/%s", l.BenchmarkName, l.Clients, parameters)
}

// WriteComments writes each text that is not empty as one comment line.
func WriteComments(w io.Writer, texts []string) {
	for _, text := range texts {
		if text != "" {
			fmt.Fprintf(w, "# %s\n", strings.ReplaceAll(text, "\n", " "))
		}
	}
}

// WriteResultLines writes a line for all transactions of a result, and one for each kind if there are several. For an invalid,
// overloaded or interrupted result it adds a comment with the reason.
func WriteResultLines(w io.Writer, name string, x *loadtest.Result) {
	for _, k := range x.Parts {
		writeValues(w, PartName(name, k), k.Latency.Count()+k.Failed, PartFigures(x, k.Latency, k.Failed))
	}
	if why := x.InvalidReason(); why != "" {
		WriteSkipComment(w, name, why)
	}
}

// WriteSkipComment writes why a sample does not count, in the form that phantom check quotes.
func WriteSkipComment(w io.Writer, name, why string) { fmt.Fprintf(w, "# skipped %s: %s\n", name, why) }

// PartName returns the name of a kind's benchmark, and name itself for the sum of all kinds.
func PartName(name string, k loadtest.KindResult) string {
	return strings.TrimSuffix(name+"/kind="+k.Name, "/kind=")
}

func writeValues(w io.Writer, name string, transactions int64, values map[string]float64) {
	fmt.Fprintf(w, "%s\t%d", name, transactions)
	for _, u := range measure.Units() {
		if v, ok := values[u.Name]; ok {
			fmt.Fprintf(w, "\t%.5g %s", v, u.Name)
		}
	}
	fmt.Fprintln(w)
}

// Figures returns the figures of all transactions of a measurement, by their units.
func Figures(x *loadtest.Result) map[string]float64 {
	return PartFigures(x, x.Latency, x.Unsuccessful())
}

// PartFigures returns the figures of a line, by their units. An overloaded or interrupted result is invalid and has no latencies, because they
// depend on how long the run lasted.
func PartFigures(x *loadtest.Result, h *measure.Histogram, failed int64) map[string]float64 {
	if x.Invalid != "" {
		return map[string]float64{"invalid": 1}
	}
	values := map[string]float64{
		"ops/s":     float64(h.Count()) / max(x.Elapsed.Seconds(), 1e-9),
		"errors/op": slo.FailedShare(h.Count(), failed),
	}
	switch {
	case x.InvalidReason() != "":
		values["invalid"] = 1
	case h.Count() > 0:
		values["avg-ns"], values["max-ns"] = h.Mean(), float64(h.Max())
		for _, p := range measure.Percentiles(h.Count()) {
			values[p.Unit] = float64(h.Quantile(p.Q))
		}
		if p99, ok := slo.Quantile(h, failed, 0.99); ok && h.Count() >= measure.MinCount(0.99) {
			values[slo.P99Unit] = float64(p99)
		}
	}
	return values
}

// writeSpikeLine writes the effect of a spike as benchmark text, and nothing if e is nil. It omits the recovery time if the run
// was too short to measure it.
func writeSpikeLine(w io.Writer, name string, e *loadresult.SpikeEffect) {
	if e == nil {
		return
	}
	if e.TooShort {
		fmt.Fprintf(w, "%s/effect=spike\t1\t%d waiting-ops\n# %[1]s: %[3]s\n", name, e.MaxQueued, e.Diagnosis)
		return
	}
	fmt.Fprintf(w, "%s/effect=spike\t1\t%.5g recover-ns\t%d waiting-ops\n", name, float64(e.Recovery), e.MaxQueued)
	if e.Diagnosis != "" {
		fmt.Fprintf(w, "# %s: it did not recover: %s\n", name, e.Diagnosis)
	}
}
