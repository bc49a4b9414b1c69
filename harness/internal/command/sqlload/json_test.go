package sqlload

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/capacity"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// All outputs tell of the same run.
func TestOutputsAgree(t *testing.T) {
	dir := t.TempDir()
	read := func(name string) []byte {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return text
	}
	out, r := taking(10*time.Millisecond).load(t, "--rate=50", "-r", "--level=p95 < 5ms", "--level=p50 < 1s", "--level=p99 < 1s", "--check=constant = select 0",
		"--json="+filepath.Join(dir, "json"), "--junit="+filepath.Join(dir, "xml"), "--prometheus="+filepath.Join(dir, "prom"))
	done := r.Measurements[0].Result.Done()
	require.Regexp(t, `p50 +p95 +p99 +max +failed\n50/s +[0-9.]+ +[0-9.]+ +10 ms +10 ms +10 ms +missed p95 < 5ms`, out)
	require.Regexp(t, `order.sql:1 +\d+ +10 ms +10 ms +10 ms +100.0 % +insert\n`, out)

	var run struct {
		Status       int `json:"exit_status"`
		Checks       []slo.Judgement
		Statements   []struct{ Count int64 }
		Measurements []struct {
			Done    int64
			Levels  []slo.Judgement
			Latency map[string]float64 `json:"latency_ms"`
		}
	}
	require.NoError(t, json.Unmarshal(read("json"), &run))
	require.Equal(t, cli.StatusMiss, run.Status)
	m := run.Measurements[0]
	require.Equal(t, []int64{done, done}, []int64{m.Done, run.Statements[0].Count})
	require.InEpsilon(t, 10, m.Latency["p95"], 0.01)
	require.NotContains(t, m.Latency, "p99")
	require.Equal(t, []verdict.Limit{verdict.Miss, verdict.Pass, verdict.Undecided, verdict.Pass}, []verdict.Limit{m.Levels[0].State, m.Levels[1].State, m.Levels[2].State, run.Checks[0].State})

	require.NoError(t, xml.Unmarshal(read("xml"), new(struct{})))
	require.Regexp(t, `tests="5" failures="2" errors="0" skipped="1".*\s+<testcase .*\s+<failure message="p95 &lt; 5ms: measured 10 ms"`, string(read("xml")))

	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(read("prom")))
	require.NoError(t, err)
	require.EqualValues(t, done, families["phantomdb_load_seconds"].GetMetric()[0].GetHistogram().GetSampleCount())
	require.EqualValues(t, cli.StatusMiss, families["phantomdb_load_exit_status"].GetMetric()[0].GetGauge().GetValue())
}

func TestOutputDoesNotReplaceAScript(t *testing.T) {
	script := filepath.Join(t.TempDir(), "order.sql")
	require.NoError(t, os.WriteFile(script, []byte("select 1"), 0o600))
	var errs bytes.Buffer
	_, err := parseArguments(&cli.Console{Err: &errs}, Command(nil), []string{script + "@2", "127.0.0.1:1", "--junit", script})
	require.ErrorContains(t, err, "cannot be written: it is an input")
}

// slowAt returns a server whose statements take a millisecond, except those with some numbers.
func slowAt(isSlow func(n int64) bool) mockServer {
	var count atomic.Int64
	return func(sql string) (string, string) {
		if isSlow(count.Add(1)) {
			time.Sleep(50 * time.Millisecond) // in virtual time
		}
		return taking(time.Millisecond)(sql)
	}
}

func TestStopOnMiss(t *testing.T) {
	args := []string{"--rate=20", "--for=5m", "--level=p99 < 20ms", "--stop-on-miss"}
	out, r := slowAt(func(n int64) bool { return n > 600 }).load(t, args...)
	require.Equal(t, cli.StatusMiss, r.Verdict().Status)
	require.InDelta(t, 32, r.Measurements[0].Result.Elapsed.Seconds(), 4)
	require.Contains(t, out, "incomplete: stopped at a missed level: p99 < 20ms, in the last 10s")
	require.Equal(t, verdict.Miss, r.Verdict().State)

	out, r = slowAt(func(n int64) bool { return n == 600 || n == 601 || n == 602 }).load(t, args...)
	require.Zero(t, r.Verdict().Status, "three slow ones are 1.5 %% of 10 s, but too few: %s", out)

	_, r = taking(20*time.Millisecond).load(t, "-c=1", "--level=p50 < 1ms", "--stop-on-miss")
	require.Len(t, r.Measurements, 2, "the capacity and the first load of the curve")
}

func TestOverloadNamesTheLevelAndCountsDroppedTransactions(t *testing.T) {
	out, r := taking(100*time.Millisecond).load(t, "-c=1", "--rate=100", "--for=1m", "--level=p99 < 20ms")
	require.Regexp(t, `overloaded: .*; missed p99 < 20ms`, out)
	require.Regexp(t, `^Overloaded: .*; missed p99 < 20ms`, r.Verdict().Headline)

	_, r = taking(100*time.Millisecond).load(t, "-c=1", "--rate=100", "--for=1m")
	require.Contains(t, r.Verdict().Detail(), fmt.Sprint(r.Measurements[0].Result.Dropped)+" of ")

	r.Measurements[0].Result.Invalid = "the generator was late"
	require.NotContains(t, printed(t, r), "PASS")
}

// The batches of a run add up to it. They do not change what check and plan read.
func TestBatches(t *testing.T) {
	out, r := taking(10*time.Millisecond).load(t, "--rate=50", "--for=25s")
	set := readSamples(t, out)
	rows := set.Rows()
	require.Equal(t, []string{"Load/script=order/clients=20/rate=50", "Load/script=order/clients=20/rate=50/sample=batch"}, []string{rows[0].Name, rows[1].Name})
	require.Equal(t, []int{2, 1, 10}, []int{len(rows), len(rows[0].Samples), len(rows[1].Samples)})
	n := 0
	for _, s := range rows[1].Samples {
		n += s.Iterations
	}
	require.InDelta(t, r.Measurements[0].Result.Done(), n, 2)
	require.InEpsilon(t, 10e6, rows[1].Median("p99-ns"), 0.01)
	require.Empty(t, rows[1].Values("ops/s"))
	require.Equal(t, 1, capacity.Capacities(set, time.Second)[0].Rate.N)

	out, _ = taking(10*time.Millisecond).load(t, "--rate=max", "--for=3s", "-c=1")
	require.InEpsilonSlice(t, []float64{100, 100, 100}, readSamples(t, out).Rows()[1].Values("ops/s"), 0.02)
}
