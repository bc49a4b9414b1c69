package run

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
)

// The page shows the rate of the running benchmark, and restarts with the next one.
func TestPageOfARun(t *testing.T) {
	var errs bytes.Buffer
	s := &runSpec{GoTest: gorunner.GoTest{Mode: "quick", Packages: []string{"./a"}}}
	require.NoError(t, s.parseWatchFlag("true"))
	w, err := s.openPage(&cli.Console{Err: &errs, Getenv: func(string) string { return "" }})
	require.NoError(t, err)
	require.Contains(t, errs.String(), "the run is at http://127.0.0.1:")
	require.Contains(t, s.Env(), "PHANTOM_METRICS="+w.metrics)

	at := time.Now()
	for second, x := range []struct {
		name      string
		done, cpu float64
	}{{"BenchmarkA/k=1", 100, 1}, {"BenchmarkA/k=1", 300, 1.5}, {"BenchmarkA/k=2", 50, 2}, {"BenchmarkA/k=2", 150, 2.1}} {
		label := `{benchmark="` + x.name + `"`
		w.addPoint(at.Add(time.Duration(second)*time.Second), map[string]float64{
			"phantom_running" + label + "}": 1, "phantom_operation_latency_seconds_count" + label + `,kind=""}`: x.done,
			"phantom_operation_latency_seconds" + label + `,kind="",quantile="0.5"}`: 0.002, "phantom_cpu_user_seconds_total": x.cpu,
		})
	}
	w.addSample([]string{"BenchmarkA/k=1-2", "300", "200", "ops/s", "2e+06", "p50-ns"})
	w.finish(0, 1)
	path := filepath.Join(t.TempDir(), "page.html")
	f, err := os.Create(path)
	require.NoError(t, err)
	require.NoError(t, w.page.Write(f))
	require.NoError(t, f.Close())
	shown, err := livepage.ReadEarlier(path)
	require.NoError(t, err)
	require.Len(t, shown.About.Marks, 2)
	require.Equal(t, "A/k=2", shown.About.Marks[1].Text)
	require.Equal(t, []livepage.Cell{{Text: "A/k=1-2"}, {Text: "200"}, {Text: "2 ms"}, {}, {}}, shown.About.Tables[0].Rows[0])
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Contains(t, string(text), `"done":[200],"failed":[0],"p50":[2e+06],"p99":[null],"waiting":0,"more":[2.5e+06]`)
	require.Contains(t, string(text), `"done":[100],"failed":[0],"p50":[2e+06],"p99":[null],"waiting":0,"more":[1e+06]`)
}
