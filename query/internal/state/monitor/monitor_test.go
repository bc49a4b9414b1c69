package monitor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	sqlparse "github.com/phantomdb/phantomdb/query/parse"
)

// A callCounter counts calls of one statement, and gives the parts only of those that are chosen as samples.
type callCounter struct {
	monitor.Statements
	entry   *monitor.StatementCount
	scan    sqlparse.Scanner
	now     int64
	metered int
	truth   account.Parts
}

// call counts a call that begins now, and spends all its time in one part.
func (c *callCounter) call(p account.Part) {
	timing := &monitor.Timing{Took: p.Time, Node: 1, End: c.now + int64(p.Time)}
	if c.entry.IsMetered(c.now) {
		timing.Parts = account.Parts{p}
		c.metered++
	}
	c.truth = c.truth.AddAll(account.Parts{p})
	c.entry, _ = c.Count(&monitor.Call{SQL: "select 1", Scan: &c.scan, Took: p.Time, Timing: timing}, c.entry, nil)
}

func TestSamplesDivideTheTimeOfAllCalls(t *testing.T) {
	const ms = time.Millisecond
	running, locks, paused := account.Part{State: account.Running, Node: 1, Time: ms / 10}, account.Part{State: account.Locks, Node: 2, Time: ms}, account.Part{State: account.CPUWait, Node: 3, Time: 900 * ms}
	for name, x := range map[string]struct {
		round      func(c *callCounter, n int)
		maxMetered int
	}{
		"bursts whose first call meets no lock": {func(c *callCounter, _ int) {
			c.call(running)
			for range 9 {
				c.call(locks)
			}
			c.now += int64(3 * ms)
		}, 1000},
		"one short call in each interval": {func(c *callCounter, _ int) {
			c.call(running)
			c.now += int64(30 * ms)
		}, 1260},
		"a pause after many short calls": {func(c *callCounter, n int) {
			for range 10 {
				c.call(running)
			}
			c.now += int64(ms)
			if n%100 == 99 {
				c.call(paused)
				c.now += int64(paused.Time)
			}
		}, 51_000},
	} {
		c := &callCounter{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()}
		for n := range 5000 {
			x.round(c, n)
		}
		got := c.Account()
		require.InEpsilon(t, c.truth.Total(), got.Total(), 0.001, name)
		for _, want := range c.truth {
			var have time.Duration
			for _, p := range got {
				if p.State == want.State && p.Node == want.Node {
					have = p.Time
				}
			}
			require.InDelta(t, want.Time, have, 0.03*float64(c.truth.Total()), "%s: %v", name, got)
		}
		require.LessOrEqual(t, c.metered, x.maxMetered, name)
	}
}
