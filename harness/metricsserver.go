package harness

import (
	"fmt"
	"io"
	"net/http"
	"net/http/pprof"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// serveMetrics starts a server for /metrics and /debug/pprof. It listens at once, so that an invalid or used address is an error
// before the first measurement.
func serveMetrics(address string, l *artifactWriter) (*localhttp.Server, error) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", exposition.ContentType)
		l.writeMetrics(w)
	})
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	s, err := localhttp.Start(address, mux)
	if err != nil {
		return nil, fmt.Errorf("harness: PHANTOM_METRICS=%s: want a free address of this machine: %w", address, err)
	}
	return s, nil
}

// writeMetrics writes the metrics of the running benchmark, or that there is none.
func (l *artifactWriter) writeMetrics(out io.Writer) {
	l.mu.Lock()
	var w *watcher
	for _, one := range l.open { // at most one, for benchmarks run one by one
		w = one
	}
	finished := l.order
	l.mu.Unlock()

	e := exposition.NewWriter(out)
	defer func() { _ = e.Flush() }() // an error means that the scraper has gone
	e.Metric("phantom_build_info", exposition.Gauge, "Version of PhantomDB and of Go; always 1.",
		exposition.Of(1, "package", l.pkg, "go", runtime.Version(), "mode", string(settings().mode)))
	e.Metric("phantom_samples_total", exposition.Counter, "Benchmark lines this process has finished and kept.", exposition.Of(float64(finished)))
	if w == nil {
		e.Metric("phantom_running", exposition.Gauge, "Whether a benchmark is in its measured part.", exposition.Of(0))
		return
	}
	w.writeBenchmarkMetrics(e)
}

// liveQuantiles are those of the latency summary.
var liveQuantiles = []float64{0.5, 0.9, 0.99, 0.999, 1}

// writeBenchmarkMetrics writes the metrics of one benchmark. They are labelled with its name, so that a chart does not join
// those of several benchmarks.
func (w *watcher) writeBenchmarkMetrics(e exposition.Writer) {
	name := []string{"benchmark", w.b.Name()}
	w.mu.Lock()
	began, running := w.began, 1.0
	if w.stopped || began.IsZero() {
		running = 0
	}
	w.mu.Unlock()
	e.Metric("phantom_running", exposition.Gauge, "Whether a benchmark is in its measured part.", exposition.Of(running, name...))
	if began.IsZero() {
		return
	}
	e.Metric("phantom_elapsed_seconds", exposition.Gauge, "Time since the measured part began.", exposition.Of(time.Since(began).Seconds(), name...))

	var summary, failed []exposition.Sample
	for _, t := range w.tracks {
		with := append(slices.Clone(name), "kind", t.tag)
		count, sum, values := t.pool.Quantiles(liveQuantiles)
		for i, q := range liveQuantiles {
			if count > 0 {
				quantile := append(slices.Clone(with), "quantile", strconv.FormatFloat(q, 'g', -1, 64))
				summary = append(summary, exposition.Of(values[i].Seconds(), quantile...))
			}
		}
		summary = append(summary, exposition.Sum(sum/1e9, with...), exposition.Count(float64(count), with...))
		failed = append(failed, exposition.Of(float64(t.pool.Failed()), with...))
	}
	if len(w.tracks) > 0 {
		e.Metric("phantom_operation_latency_seconds", exposition.Summary, "Latency of operations that succeeded, since the measured part began.", summary...)
		e.Metric("phantom_operation_errors_total", exposition.Counter, "Operations that failed.", failed...)
	}
	w.writeMeterMetrics(e, name)
}

// readCounters returns the counters of the system. During a run they are current. Afterwards, when the system may be
// closed, and if only the benchmark's goroutine may read them, they are those of the last interval. It calls Counters
// without the lock, because Counters may block; stop waits for that call.
func (w *watcher) readCounters() (c Counters) {
	w.mu.Lock()
	now := w.spec.Counters != nil && !w.perLoop && !w.stopped
	if now {
		w.activeScrapes.Add(1)
	} else if len(w.rows) > 0 {
		c = w.rows[len(w.rows)-1].counters
	}
	w.mu.Unlock()
	if now {
		defer w.activeScrapes.Done()
		c = w.spec.Counters()
	}
	return c
}

// writeMeterMetrics writes the system's counters and the current values of the meters. After the run it only writes the
// counters.
func (w *watcher) writeMeterMetrics(e exposition.Writer, name []string) {
	writeCounterMetrics(e, w.readCounters(), name)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return // its meters may be closed
	}
	w.meters.Read(w.scrape)
	for i, m := range w.meters.List() {
		v := w.scrape.Values[i]
		if v != v { // NaN: absent
			continue
		}
		if m.Unit == "ns" {
			v /= 1e9
		}
		e.Metric("phantom_"+exposition.Name(m.Name, m.Unit, m.Kind == measure.Counter), string(m.Kind), "From "+m.Source+".", exposition.Of(v))
	}
}

// writeCounterMetrics writes the totals of a system that are not zero.
func writeCounterMetrics(e exposition.Writer, c Counters, name []string) {
	for _, one := range allCounters(&Counters{}) {
		if v := one.of(&c); v != 0 {
			e.Metric("phantom_"+exposition.Name(one.name, one.unit, true), exposition.Counter, "Total of the system since it booted.",
				exposition.Of(float64(v), name...))
		}
	}
	if len(c.Classes) == 0 {
		return
	}
	var bytes, messages []exposition.Sample
	for _, class := range c.Classes {
		with := append(slices.Clone(name), "class", class.Class)
		bytes = append(bytes, exposition.Of(float64(class.WireBytes), with...))
		messages = append(messages, exposition.Of(float64(class.Messages), with...))
	}
	e.Metric("phantom_class_wire_bytes_total", exposition.Counter, "Bytes on the wire by class of message.", bytes...)
	e.Metric("phantom_class_messages_total", exposition.Counter, "Messages by class.", messages...)
}
