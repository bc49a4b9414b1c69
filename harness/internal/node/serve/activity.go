package serve

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// activityInterval is the sampling interval of the status page, and activityRetention how long samples are kept.
const (
	activityInterval  = 2 * time.Second
	activityRetention = 5 * time.Minute
)

// A point is a sample of the node's SQL activity.
type point struct {
	At         int64    `json:"at"` // milliseconds since 1970
	Statements float64  `json:"statements"`
	Errors     float64  `json:"errors"` // both per second
	P50        *float64 `json:"p50_ms"` // nil without statements
	P99        *float64 `json:"p99_ms"`
	CPU        *float64 `json:"cpu_ms"` // CPU time of the node per statement
	Clients    int      `json:"clients"`
}

// A mark is an event of the node on the timeline, in the format of package livepage.
type mark struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
	From int64  `json:"from"` // milliseconds since 1970
	To   int64  `json:"to"`
}

// A nodeReading has the counters from which a point is computed.
type nodeReading struct {
	sql                             pgwire.Stats
	cpu                             time.Duration
	elections, flushes, compactions uint64
}

// readActivity returns the current values of the counters behind the status page's charts.
func (n *server) readActivity() nodeReading {
	user, system, _ := measure.CPU()
	t := n.node.Participant().Stats()
	return nodeReading{n.sql.Stats(), user + system, n.node.Cluster().Host().Stats().Elections, t.Flushes, t.Compactions}
}

// An activity has the points and marks of the last minutes.
type activity struct {
	mu     sync.Mutex
	points []point // guarded by mu
	marks  []mark  // guarded by mu
}

// snapshot returns copies of the points and marks.
func (a *activity) snapshot() ([]point, []mark) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]point{}, a.points...), append([]mark{}, a.marks...) // never null
}

// recordPoints records a point at each interval until ctx ends. After each it calls tick, which saves an idle node a second timer.
func (a *activity) recordPoints(ctx context.Context, read func() nodeReading, tick func(time.Time)) {
	t := time.NewTicker(activityInterval)
	defer t.Stop()
	before, at := read(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		now, then := read(), time.Now()
		a.add(before, now, at, then)
		before, at = now, then
		tick(then)
	}
}

// add records the activity between two readings, and drops old points and marks.
func (a *activity) add(before, now nodeReading, from, to time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.points = append(a.points, newPoint(before, now, to, to.Sub(from)))
	a.points = slices.Delete(a.points, 0, max(0, len(a.points)-int(activityRetention/activityInterval)))
	if won := now.elections - before.elections; won > 0 {
		a.marks = append(a.marks, mark{livepage.Event, "elections: won " + fmt.Sprint(won), to.UnixMilli(), to.UnixMilli()})
	}
	a.markWork("flushes", now.flushes > before.flushes, from, to)
	a.markWork("compacts", now.compactions > before.compactions, from, to)
	a.marks = slices.DeleteFunc(a.marks, func(m mark) bool { return m.To < to.Add(-activityRetention).UnixMilli() })
}

// markWork marks background work of the storage engine. Continuous work extends one mark. The caller holds a.mu.
func (a *activity) markWork(text string, isBusy bool, from, to time.Time) {
	if !isBusy {
		return
	}
	for i := range a.marks {
		if m := &a.marks[i]; m.Text == text && m.To == from.UnixMilli() {
			m.To = to.UnixMilli()
			return
		}
	}
	a.marks = append(a.marks, mark{livepage.Work, text, from.UnixMilli(), to.UnixMilli()})
}

// newPoint computes a point from two readings of the counters.
func newPoint(last, next nodeReading, at time.Time, length time.Duration) point {
	before, now := last.sql, next.sql
	p := point{
		At: at.UnixMilli(), Clients: now.Connections,
		Statements: float64(now.Statements-before.Statements) / length.Seconds(), Errors: float64(now.Errors-before.Errors) / length.Seconds(),
	}
	for i := range now.Latency {
		now.Latency[i] -= before.Latency[i]
	}
	if d, ok := latencyQuantile(now.Latency[:], 0.5); ok {
		p.P50 = &d
	}
	if d, ok := latencyQuantile(now.Latency[:], 0.99); ok {
		p.P99 = &d
	}
	if done := now.Statements - before.Statements; done > 0 {
		p.CPU = new((next.cpu - last.cpu).Seconds() * 1000 / float64(done))
	}
	return p
}

// latencyQuantile returns a quantile in milliseconds of a histogram with the buckets of pgwire.Bounds, false if it is
// empty. It interpolates linearly within a bucket.
func latencyQuantile(classes []uint64, share float64) (float64, bool) {
	total := uint64(0)
	for _, n := range classes {
		total += n
	}
	rest, low := share*float64(total), time.Duration(0)
	for i, n := range classes {
		if i == len(pgwire.Bounds) {
			break
		}
		if high := pgwire.Bounds[i]; n > 0 && rest <= float64(n) {
			return (float64(low) + rest/float64(n)*float64(high-low)) / float64(time.Millisecond), true
		}
		rest, low = rest-float64(n), pgwire.Bounds[i]
	}
	return float64(low) / float64(time.Millisecond), total > 0
}
