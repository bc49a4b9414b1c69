package pgbenchcli

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Configure makes a load behave as pgbench: it vacuums unless -n is given, and has pgbench's limits.
func (b *Command) Configure(cfg *loadrun.Config) {
	cfg.PerClient, cfg.SkipAfter, cfg.MaxWait, cfg.RetryFor = b.perClient, b.latencyLimit, endless, b.latencyLimit
	cfg.ConnectsEachTime, cfg.AbortsOnErrors, cfg.EndsOnTime = b.has("connect"), true, true
	if b.has("no-vacuum") {
		return
	}
	cfg.Prelude = []string{"vacuum pgbench_branches", "vacuum pgbench_tellers"}
	cfg.EmptiesHistory = true
	if b.has("vacuum-all") {
		cfg.Prelude = append(cfg.Prelude, "vacuum analyze pgbench_accounts")
	}
}

// A report is the output with pgbench's progress lines and report.
type report struct {
	loadoutput.AtEnd
	*Command
	config *loadrun.Config
	prints bool // standard output is free for the report

	stderr io.Writer
	sum    loadtest.Slice // since the last progress line
}

// NewReport returns the output of a load. With prints it writes the report to standard output.
func (b *Command) NewReport(cfg *loadrun.Config, prints bool) loadoutput.Output {
	return &report{Command: b, config: cfg, prints: prints}
}

// Start keeps standard error for the progress lines.
func (b *report) Start(c *cli.Console, _ *loadresult.Result) error {
	b.stderr = c.Err
	return nil
}

// Finish prints the report.
func (b *report) Finish(c *cli.Console, r *loadresult.Result) error {
	if b.prints && len(r.Measurements) > 0 {
		b.write(c.Out, r)
	}
	return nil
}

// Observe prints a line in the intervals of -P.
func (b *report) Observe(e loadresult.Event) {
	ended, ok := e.(loadresult.SliceEnded)
	if !ok || ended.Phase == schedule.Warm || b.progress == 0 {
		return
	}
	s := &b.sum
	s.Add(ended.Slice)
	if s.End = ended.Slice.End; s.End-s.Begin < b.progress-time.Second/10 {
		return
	}
	at := fmt.Sprintf("%.1f", s.End.Seconds())
	if b.has("progress-timestamp") {
		at = fmt.Sprintf("%.3f", float64(time.Now().UnixMilli())/1e3)
	}
	all := s.All()
	h := all.Histogram()
	line := fmt.Sprintf("progress: %s s, %.1f tps, lat %.3f ms stddev %.3f, %d failed", at, float64(h.Count())/(s.End-s.Begin).Seconds(), h.Mean()/1e6, deviation(h)/1e6, all.Failed)
	if b.has("rate") {
		if line += fmt.Sprintf(", lag %.3f ms", float64(s.Delay)/1e6/float64(max(h.Count(), 1))); b.latencyLimit > 0 {
			line += fmt.Sprintf(", %d skipped", s.Skipped)
		}
	}
	if b.config.MaxTries > 1 {
		line += fmt.Sprintf(", %d retried, %d retries", s.Retried, s.Retries)
	}
	fmt.Fprintln(b.stderr, line)
	b.sum = loadtest.Slice{Begin: s.End}
}

// deviation returns the standard deviation of latencies, in ns.
func deviation(h *measure.Histogram) float64 {
	squares := 0.0
	for b := range h.Buckets() {
		off := float64(b.Low+b.High)/2 - h.Mean()
		squares += off * off * float64(b.Count)
	}
	return math.Sqrt(squares / float64(max(h.Count(), 1)))
}

// builtinTitles are pgbench's names of the built-in scripts.
var builtinTitles = map[string]string{"tpcb-like": "TPC-B (sort of)", "simple-update": "simple update", "select-only": "select only"}

// A listedScript is a script of the report. One with a weight of 0 is listed too.
type listedScript struct {
	name, title string
	weight      int
	loadtest.KindResult
}

// listScripts returns the scripts of the command line with their results.
func (b *report) listScripts(x *loadtest.Result) (all []listedScript) {
	next := 0 // of the mix
	for i := 0; i < len(b.Scripts) || next < len(x.Kinds); i++ {
		s := listedScript{KindResult: loadtest.KindResult{Latency: new(measure.Histogram)}}
		weight := ""
		if i < len(b.Scripts) {
			s.name, weight = source.CutWeight(b.Scripts[i].Name)
		}
		if n, err := strconv.Atoi(weight); err != nil || n > 0 {
			s.name, s.weight, s.KindResult = b.config.Scripts[next].Name, b.config.Mix.Kind(next).Weight, x.Kinds[next]
			next++
		} else if builtin, err := pgbench.Builtin(s.name); err == nil && b.Scripts[i].IsBuiltin {
			s.name = builtin.Name
		}
		if s.title = s.name; builtinTitles[s.name] != "" {
			s.title = "<builtin: " + builtinTitles[s.name] + ">"
		}
		all = append(all, s)
	}
	return all
}

// percent returns a part of a whole that may be 0.
func percent(part, whole int64) float64 { return 100 * float64(part) / float64(max(whole, 1)) }

func writeLatency(w io.Writer, prefix string, h *measure.Histogram) {
	if h.Count() > 0 {
		fmt.Fprintf(w, "%slatency average = %.3f ms\n%slatency stddev = %.3f ms\n", prefix, h.Mean()/1e6, prefix, deviation(h)/1e6)
	}
}

// write prints the lines of pgbench's report that jobs parse.
func (b *report) write(w io.Writer, r *loadresult.Result) {
	p, x := b.config, r.Measurements[0].Result
	title, scripts := "multiple scripts", b.listScripts(x)
	if len(scripts) == 1 {
		title = scripts[0].title
	}
	fmt.Fprintf(w, "transaction type: %s\nscaling factor: %d\nquery mode: %s\nnumber of clients: %d\nnumber of threads: %d\n",
		title, max(p.Options.Scale, 1), p.Options.Protocol, p.Clients, b.threads)
	if p.MaxTries < math.MaxInt32 {
		fmt.Fprintf(w, "maximum number of tries: %d\n", p.MaxTries)
	}
	if b.perClient > 0 {
		fmt.Fprintf(w, "number of transactions per client: %d\nnumber of transactions actually processed: %d/%d\n", b.perClient, x.Done(), b.perClient*int64(p.Clients))
	} else {
		fmt.Fprintf(w, "duration: %.0f s\nnumber of transactions actually processed: %d\n", p.Length.Seconds(), x.Done())
	}
	b.writeCounts(w, r)
	if failed := x.Errors.Total(); b.has("rate") || b.progress > 0 || b.latencyLimit > 0 {
		writeLatency(w, "", x.Latency)
	} else { // pgbench then times only the whole run
		fmt.Fprintf(w, "latency average = %.3f ms%s\n", float64(x.Elapsed)/1e6*float64(p.Clients)/float64(max(x.Done()+failed, 1)), map[bool]string{true: " (including failures)"}[failed > 0])
	}
	if b.has("rate") {
		all := loadtest.Sum(x.Slices)
		fmt.Fprintf(w, "rate limit schedule lag: avg %.3f (max %.3f) ms\n", float64(all.Delay)/1e6/float64(max(x.Done(), 1)), float64(all.MaxDelay)/1e6)
	}
	if connecting := float64(r.ConnectTime) / 1e6; b.has("connect") {
		fmt.Fprintf(w, "average connection time = %.3f ms\ntps = %f (including reconnection times)\n", connecting/float64(max(x.Done()+x.Errors.Total(), 1)), x.Rate())
	} else {
		fmt.Fprintf(w, "initial connection time = %.3f ms\ntps = %f (without initial connection time)\n", connecting, x.Rate())
	}
	b.writeScripts(w, r, scripts)
	fmt.Fprintln(w)
}

// writeScripts prints the results of each script if there are several, and those of the statements with -r.
func (b *report) writeScripts(w io.Writer, r *loadresult.Result, scripts []listedScript) {
	x, weights, indent := r.Measurements[0].Result, 0, ""
	for _, s := range scripts {
		weights += s.weight
	}
	for i, s := range scripts {
		if done := s.Latency.Count(); len(scripts) > 1 {
			indent = " - "
			fmt.Fprintf(w, "SQL script %d: %s\n - weight: %d (targets %.1f%% of total)\n - %d transactions (%.1f%% of total, tps = %f)\n - number of failed transactions: %d (%.3f%%)\n",
				i+1, s.title, s.weight, percent(int64(s.weight), int64(weights)), done, percent(done, x.Done()), float64(done)/x.Elapsed.Seconds(), s.Failed, percent(s.Failed, done+s.Failed))
			writeLatency(w, indent, s.Latency)
		}
		if !b.has("report-per-command") {
			continue
		}
		fmt.Fprintf(w, "%sstatement latencies in milliseconds and failures:\n", indent)
		for _, st := range r.Statements {
			if st.Script == s.name {
				fmt.Fprintf(w, "   %11.3f  %10d  %s\n", float64(st.Mean())/1e6, st.Failed, st.Short(math.MaxInt))
			}
		}
	}
}

// writeCounts prints the numbers of failed, retried, skipped and late transactions.
func (b *report) writeCounts(w io.Writer, r *loadresult.Result) {
	x := r.Measurements[0].Result
	count := func(what string, n int64) {
		fmt.Fprintf(w, "number of %s: %d (%.3f%%)\n", what, n, percent(n, x.Offered-x.Dropped))
	}
	count("failed transactions", x.Errors.Total())
	if serialization, deadlock := loadresult.ConflictCounts(x.Errors); b.has("failures-detailed") {
		count("serialization failures", serialization)
		count("deadlock failures", deadlock)
	}
	if b.config.MaxTries > 1 {
		count("transactions retried", r.Retried)
		fmt.Fprintf(w, "total number of retries: %d\n", r.Retries)
	}
	if b.latencyLimit == 0 {
		return
	}
	if x.Lag != nil {
		count("transactions skipped", x.Skipped)
	}
	late := int64(0)
	for bucket := range x.Latency.Buckets() {
		if bucket.Low > b.latencyLimit {
			late += bucket.Count
		}
	}
	fmt.Fprintf(w, "number of transactions above the %.1f ms latency limit: %d/%d (%.3f%%)\n", float64(b.latencyLimit)/1e6, late, x.Done(), percent(late, x.Done()))
}
