package serverusage

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestCPUOfTheBusiestNode(t *testing.T) {
	x := &loadtest.Result{Latency: new(measure.Histogram), Elapsed: 10 * time.Second}
	for range 1000 {
		x.Latency.Record(1)
	}
	from := cpuReading{time.Unix(0, 0), []float64{5, 50, 7}}
	to := cpuReading{time.Unix(10, 0), []float64{8, 51, 8}}
	cpu := CPUBetween(from, to)
	all, busiest, ok := cpu.PerTransaction(x)
	require.True(t, ok)
	require.InDeltaSlice(t, []float64{3, 5e6, 3e6}, []float64{float64(cpu.Nodes), all, busiest}, 1e-3)
	require.Zero(t, CPUBetween(from, cpuReading{to.at, []float64{8, 1, 8}}), "a node has restarted")
	require.Zero(t, CPUBetween(from, cpuReading{}), "a node has not answered")
	x.Overloaded = "a queue"
	_, _, ok = cpu.PerTransaction(x)
	require.False(t, ok)
}

// There is a reading at each end of each phase, also if the run ends early.
func TestCPUIsReadBetweenPhases(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s 3\n%s 0.5\n", UserMetric, SystemMetric)
	}))
	defer server.Close()
	up, down := Node{"up", func() string { return server.URL }}, Node{"down", func() string { return "" }}
	readings := FollowCPU(t.Context(), []Node{up, up}, []schedule.Phase{{Length: time.Hour}, {Length: time.Hour}})()
	require.Len(t, readings, 3)
	require.Equal(t, []float64{3.5, 3.5}, readings[0].seconds)
	require.Equal(t, []float64{3.5, 3.5}, readings[2].seconds)
	require.Empty(t, readCPU(t.Context(), []Node{up, down}).seconds)
}
