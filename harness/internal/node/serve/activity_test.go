package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

func TestPoints(t *testing.T) {
	before := pgwire.Stats{Statements: 100, Errors: 1}
	before.Latency[0] = 100
	now := pgwire.Stats{Statements: 300, Errors: 2, Connections: 4}
	now.Latency[0], now.Latency[4] = 200, 100 // up to 50 us, and 0.5 to 1 ms
	first, second := nodeReading{sql: before, cpu: time.Second, flushes: 1}, nodeReading{sql: now, cpu: 3 * time.Second, flushes: 2, elections: 2}
	p := newPoint(first, second, time.UnixMilli(7), 2*time.Second)
	require.InDelta(t, 10, *p.CPU, 1e-9)
	require.InDelta(t, 100, p.Statements, 0)
	require.InDelta(t, 0.5, p.Errors, 0)
	require.InDelta(t, 0.05, *p.P50, 1e-9)
	require.InDelta(t, 0.99, *p.P99, 1e-9)
	require.Equal(t, [2]int64{7, 4}, [2]int64{p.At, int64(p.Clients)})
	quiet := newPoint(second, second, time.UnixMilli(8), time.Second)
	require.Nil(t, quiet.P50)
	require.Nil(t, quiet.CPU)
	long := make([]uint64, len(pgwire.Bounds)+1)
	long[len(pgwire.Bounds)] = 1
	ms, ok := latencyQuantile(long, 0.5)
	require.True(t, ok)
	require.InDelta(t, float64(pgwire.Bounds[len(pgwire.Bounds)-1].Milliseconds()), ms, 1e-9)
}

// Continuous work of the storage engine is one mark. Marks that are older than the points are dropped.
func TestMarksOfTheStatusPage(t *testing.T) {
	var a activity
	at := time.UnixMilli(0)
	for _, flushes := range []uint64{1, 2, 2, 3} {
		a.add(nodeReading{}, nodeReading{flushes: flushes / 3, elections: flushes / 3 * 2}, at, at.Add(2*time.Second))
		at = at.Add(2 * time.Second)
	}
	a.add(nodeReading{}, nodeReading{flushes: 1}, at, at.Add(2*time.Second))
	_, marks := a.snapshot()
	require.Equal(t, []mark{{"event", "elections: won 2", 8000, 8000}, {"work", "flushes", 6000, 10000}}, marks)
	a.add(nodeReading{}, nodeReading{}, at, at.Add(activityRetention+time.Second))
	points, marks := a.snapshot()
	require.Len(t, points, 6)
	require.Equal(t, "flushes", marks[0].Text)
	require.Len(t, marks, 1)
}
