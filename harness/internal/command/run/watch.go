package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// metricsVariable makes benchmarks serve live metrics.
const metricsVariable = "PHANTOM_METRICS"

// A runWatcher shows a run in a browser, from the live metrics of its benchmarks. A nil runWatcher does nothing.
type runWatcher struct {
	page    *livepage.Page
	metrics string // their address

	// Owned by the goroutine that polls the metrics.
	benchmark string
	at        time.Time
	done, cpu float64

	mu   sync.Mutex
	rows [][]livepage.Cell // guarded by mu; one for each sample
}

// parseWatchFlag parses the value of --watch. Without an address it selects a free port on the loopback interface.
func (s *runSpec) parseWatchFlag(text string) (err error) {
	if text == "true" {
		text = "127.0.0.1:0"
	}
	s.watch, err = localhttp.CompleteAddress(text)
	return err
}

// openPage serves the page of --watch and prints its address. Unless PHANTOM_METRICS is set, it selects a port for the
// metrics of the benchmarks. It returns nil without --watch.
func (s *runSpec) openPage(c *cli.Console) (*runWatcher, error) {
	if s.watch == "" {
		return nil, nil
	}
	w := &runWatcher{page: livepage.New(livepage.About{
		Title: "phantom run", Noun: "Operations", Facts: append([]string{"mode " + s.ModeName(c)}, s.Packages...),
		Charts: []livepage.Chart{{Title: "CPU time per operation", Unit: "ns", Lines: []string{"clients and servers"}}},
		Status: livepage.Status{State: "none", Sentence: "The benchmarks begin."},
	})}
	var err error
	if chosen := c.Getenv(metricsVariable); chosen != "" {
		if w.metrics, err = localhttp.CompleteAddress(chosen); err != nil {
			return nil, fmt.Errorf("%s: %w", metricsVariable, err)
		}
	} else {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		w.metrics = free.Addr().String()
		if err := free.Close(); err != nil {
			return nil, err
		}
		s.Variables = append(s.Variables, metricsVariable+"="+w.metrics)
	}
	url, err := w.page.Serve(s.watch)
	if err != nil {
		return nil, fmt.Errorf("--watch: %w", err)
	}
	fmt.Fprintf(c.Err, "the run is at %s\n", url)
	return w, nil
}

// pollMetrics reads the metrics of the running benchmark each second and adds a point, until ctx ends.
func (w *runWatcher) pollMetrics(ctx context.Context) {
	if w == nil {
		return
	}
	ticks := time.NewTicker(time.Second)
	defer ticks.Stop()
	for {
		select {
		case at := <-ticks.C:
			asking, cancel := context.WithTimeout(ctx, time.Second)
			w.addPoint(at, nodemetrics.Read(asking, w.metrics))
			cancel()
		case <-ctx.Done():
			return
		}
	}
}

// addPoint records the progress of the running benchmark since the last poll. Latencies are cumulative since its start. A new
// benchmark begins a phase on the page.
func (w *runWatcher) addPoint(at time.Time, metrics map[string]float64) {
	name, done, failed, p50, p99 := "", 0.0, 0.0, math.NaN(), math.NaN()
	larger := func(to *float64, v float64) {
		if !(*to > v) {
			*to = v
		}
	}
	for _, key := range slices.Sorted(maps.Keys(metrics)) {
		metric, labels, _ := strings.Cut(key, "{")
		v := metrics[key]
		switch {
		case metric == "phantom_running" && v == 1:
			_, rest, _ := strings.Cut(labels, `benchmark="`)
			name, _, _ = strings.Cut(rest, `"`)
		case metric == "phantom_operation_latency_seconds_count":
			done += v
		case metric == "phantom_operation_errors_total":
			failed += v
		case strings.Contains(labels, `quantile="0.5"`):
			larger(&p50, v*1e9)
		case strings.Contains(labels, `quantile="0.99"`):
			larger(&p99, v*1e9)
		}
	}
	cpu, one := metrics["phantom_cpu_user_seconds_total"]+metrics["phantom_cpu_system_seconds_total"], func(v float64) artifact.Floats { return artifact.Floats{latencyseries.Round(v)} }
	x := livepage.Point{Done: one(math.NaN()), Failed: one(math.NaN()), P50: one(p50), P99: one(p99), More: one(math.NaN())}
	if name != "" && name == w.benchmark && done >= w.done {
		x.Done, x.Failed = one((done-w.done)/at.Sub(w.at).Seconds()), one(failed/max(done+failed, 1)*(done-w.done)/at.Sub(w.at).Seconds())
		if done > w.done {
			x.More = one((cpu - w.cpu) / (done - w.done) * 1e9)
		}
	}
	if name != w.benchmark && name != "" {
		w.page.BeginPhase(strings.TrimPrefix(name, "Benchmark"), 0, 0)
		w.page.SetStatus(livepage.Status{State: "none", Sentence: strings.TrimPrefix(name, "Benchmark")})
	}
	w.benchmark, w.at, w.done, w.cpu = cmp.Or(name, w.benchmark), at, done, cpu
	w.page.Add(x, w.tables())
}

// sampleUnits are the columns of the page's table.
var sampleUnits = []string{"ops/s", "p50-ns", "p99-ns", "ns/op"}

// addSample adds a result line, split into fields, to the table.
func (w *runWatcher) addSample(fields []string) {
	if w == nil {
		return
	}
	row := []livepage.Cell{{Text: strings.TrimPrefix(fields[0], "Benchmark")}}
	for _, unit := range sampleUnits {
		cell := livepage.Cell{}
		if i := slices.Index(fields, unit); i > 0 {
			var v float64
			if _, err := fmt.Sscan(fields[i-1], &v); err == nil {
				cell.Text = measure.Human(v, unit)
			}
		}
		row = append(row, cell)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rows = append(w.rows, row)
}

// tables returns the table of the finished samples, nil if there are none.
func (w *runWatcher) tables() []livepage.Table {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rows) == 0 {
		return nil
	}
	return []livepage.Table{{Title: "Samples", Head: append([]string{"benchmark"}, "per second", "p50", "p99", "mean"), Right: []bool{false, true, true, true, true}, Rows: slices.Clone(w.rows)}}
}

// finish shows the outcome of the run in open browser tabs, and stops serving the page.
func (w *runWatcher) finish(status, samples int) {
	if w == nil {
		return
	}
	s := livepage.Status{State: "kept", Sentence: fmt.Sprintf("The run is over, with %d samples.", samples)}
	if status != 0 {
		s.State, s.Sentence = "missed", fmt.Sprintf("The run has failed or was interrupted, with %d samples.", samples)
	}
	w.page.Finish(s, w.tables())
}
