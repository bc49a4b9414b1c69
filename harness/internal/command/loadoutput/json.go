package loadoutput

import (
	"io"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// jsonSchema is the version of the JSON output. It rises when the meaning of a key changes.
const jsonSchema = 1

// A jsonRun is the output of --json. docs/reference/tools/load.md#output-files describes it.
type jsonRun struct {
	Schema       int                      `json:"schema"`
	Status       int                      `json:"exit_status"`
	Verdict      string                   `json:"verdict"`
	Problems     []string                 `json:"problems"`
	Server       string                   `json:"server"`
	Settings     map[string]string        `json:"settings"`
	Setup        string                   `json:"setup,omitempty"`
	Clients      int                      `json:"clients"`
	Terminals    *loadresult.TerminalRate `json:"terminals,omitempty"`
	Measurements []jsonMeasurement        `json:"measurements"`
	Statements   []jsonStatement          `json:"statements"`
	Checks       []slo.Judgement          `json:"checks"`
	Advice       []jsonFinding            `json:"advice"`
	Account      *accounting.Account      `json:"account,omitempty"`
}

type jsonMeasurement struct {
	jsonFigures
	Begin      time.Time        `json:"begin"`
	Seconds    float64          `json:"seconds"`
	Offered    *float64         `json:"asked_per_second,omitempty"`
	Dropped    int64            `json:"dropped"`
	Skipped    int64            `json:"skipped,omitempty"`
	Lag        *float64         `json:"generator_lag_ms,omitempty"`
	Invalid    string           `json:"invalid,omitempty"`
	Levels     []slo.Judgement  `json:"levels"`
	Errors     map[string]int64 `json:"errors"`
	Scripts    []jsonFigures    `json:"scripts"`
	Overloaded bool             `json:"overloaded"`
}

type jsonFigures struct {
	Name    string             `json:"name"`
	Done    int64              `json:"done"`
	Failed  int64              `json:"failed"`
	Rate    float64            `json:"done_per_second"`
	Latency map[string]float64 `json:"latency_ms"`
}

type jsonStatement struct {
	Script  string             `json:"script,omitempty"`
	Line    int                `json:"line,omitempty"`
	Text    string             `json:"text"`
	Count   int64              `json:"count"`
	Failed  int64              `json:"failed"`
	Latency map[string]float64 `json:"latency_ms"`
}

type jsonFinding struct {
	Kind     string   `json:"kind"`
	Summary  string   `json:"summary"`
	Evidence []string `json:"evidence"`
	Next     string   `json:"next_step"`
	Gain     string   `json:"gain,omitempty"`
	Command  string   `json:"test"`
	Expect   string   `json:"expect"`
}

// latencyMillis returns the mean, the maximum, and the percentiles for which there are enough values.
func latencyMillis(h *measure.Histogram) map[string]float64 {
	all := map[string]float64{}
	if h.Count() > 0 {
		all["avg"], all["max"] = float64(int64(h.Mean()))/1e6, float64(h.Max())/1e6
	}
	for name, q := range map[string]float64{"p50": 0.5, "p90": 0.9, "p95": 0.95, "p99": 0.99, "p99.9": 0.999} {
		if h.Count() >= measure.MinCount(q) {
			all[name] = float64(h.Quantile(q)) / 1e6
		}
	}
	return all
}

func figuresOf(name string, x *loadtest.Result, h *measure.Histogram, failed int64) jsonFigures {
	f := jsonFigures{Name: name, Done: h.Count(), Failed: failed, Rate: float64(h.Count()) / max(x.Elapsed.Seconds(), 1e-9), Latency: map[string]float64{}}
	if x.Invalid == "" {
		f.Latency = latencyMillis(h)
		if p99, ok := slo.Quantile(h, failed, 0.99); ok && h.Count() >= measure.MinCount(0.99) {
			f.Latency["p99_all"] = float64(p99) / 1e6
		}
	}
	return f
}

func jsonMeasurementOf(r *loadresult.Result, run loadresult.Measurement) jsonMeasurement {
	x := run.Result
	m := jsonMeasurement{
		jsonFigures: figuresOf(r.RowName(run), x, x.Latency, x.Unsuccessful()), Begin: run.Begin.UTC(), Seconds: x.Elapsed.Seconds(), Dropped: x.Dropped,
		Skipped: x.Skipped, Invalid: x.InvalidReason(), Overloaded: x.Overloaded != "", Levels: r.JudgeLevels(run), Errors: map[string]int64{},
	}
	if x.Lag != nil {
		m.Offered, m.Lag = new(x.OfferedRate()), new(float64(int64(x.Lag.Mean()))/1e6)
	}
	for _, e := range x.Errors.List() {
		m.Errors[e.Name] = e.Count
	}
	for _, k := range x.Kinds {
		m.Scripts = append(m.Scripts, figuresOf(k.Name, x, k.Latency, k.Failed))
	}
	return m
}

// writeJSON writes all results as one JSON value.
func writeJSON(r *loadresult.Result, w io.Writer) error {
	v := r.Verdict()
	out := jsonRun{
		Schema: jsonSchema, Status: v.Status, Verdict: v.Headline, Problems: append([]string{}, v.Problems...), Server: r.Server.Version,
		Settings: r.Server.Settings, Setup: r.Load.Setup, Clients: r.Load.Clients, Terminals: r.TerminalRate(), Checks: []slo.Judgement{},
		Measurements: []jsonMeasurement{}, Statements: []jsonStatement{}, Advice: []jsonFinding{}, Account: r.Account,
	}
	for _, run := range r.Measurements {
		out.Measurements = append(out.Measurements, jsonMeasurementOf(r, run))
	}
	for _, c := range r.Checks {
		out.Checks = append(out.Checks, c.Judgement())
	}
	for _, s := range r.Statements {
		out.Statements = append(out.Statements, jsonStatement{s.Script, s.Line, s.Text, s.Count, s.Failed, latencyMillis(s.Latency)})
	}
	for _, f := range r.Advice {
		out.Advice = append(out.Advice, jsonFinding{f.Kind, f.Summary, slices.Clone(f.Evidence), f.Next, f.Gain, f.Test.Command, f.Test.Expect})
	}
	return cli.WriteJSON(w, out)
}
