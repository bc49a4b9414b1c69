package processes

import (
	"context"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
)

// A timeline has the resources of hosts over time, with the throughput and the faults. The methods of a nil one do nothing.
type timeline struct {
	hosts    agent.Hosts
	begin    time.Time
	stop     context.CancelFunc
	sampling sync.WaitGroup
	ticks    []agent.Reading // owned by the sampling goroutine

	mu         sync.Mutex
	done, down []period // guarded by mu
}

// A period has an amount that is spread evenly over it.
type period struct {
	from, to time.Duration
	amount   float64
}

// maxTicks bounds the points of a line. A longer run keeps every other one.
const maxTicks = 600

func followHosts(ctx context.Context, hosts agent.Hosts) *timeline {
	t := &timeline{hosts: hosts, begin: time.Now()}
	ctx, t.stop = context.WithCancel(ctx)
	t.sampling.Go(func() {
		for interval := time.Second; ; {
			if t.ticks = append(t.ticks, hosts.Read(ctx, time.Second)); len(t.ticks) > maxTicks {
				for i := range maxTicks/2 + 1 {
					t.ticks[i] = t.ticks[2*i]
				}
				t.ticks, interval = t.ticks[:maxTicks/2+1], 2*interval
			}
			if !pace.Sleep(ctx, interval) {
				return
			}
		}
	})
	return t
}

// add adds the operations of a measurement that has just ended.
func (t *timeline) add(x *loadtest.Result) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	begin := time.Since(t.begin) - x.Elapsed
	if len(x.Slices) == 0 {
		t.done = append(t.done, period{begin, begin + x.Elapsed, float64(x.Done())})
	}
	for _, s := range x.Slices {
		t.done = append(t.done, period{begin + s.Begin, begin + s.End, float64(new(s.All()).Count())})
	}
}

// nodeDown marks a node as down until up is called.
func (t *timeline) nodeDown() (up func()) {
	from := time.Since(t.begin)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		to := time.Since(t.begin)
		t.down = append(t.down, period{from, to, (to - from).Seconds()})
	}
}

// finish ends the sampling, and returns the charts.
func (t *timeline) finish() []report.Panel {
	t.stop()
	t.sampling.Wait()
	if len(t.ticks) < 3 {
		return nil
	}
	panels := []report.Panel{
		{Title: "Throughput of the running case", Unit: "ops/s", Lines: []report.Line{t.lineOf("operations", t.done)}},
		{Title: "Faults", Unit: "1", Lines: []report.Line{t.lineOf("nodes that are down", t.down)}},
	}
	for _, r := range agent.Resources {
		panels = append(panels, t.byHost(r))
	}
	for i := range panels {
		for _, now := range t.ticks[1:] {
			panels[i].Ends = append(panels[i].Ends, latencyseries.Round(now.At.Sub(t.begin).Seconds()))
		}
	}
	return panels
}

// lineOf returns the amounts per second between the ticks.
func (t *timeline) lineOf(name string, periods []period) report.Line {
	line := report.Line{Name: name}
	for i, now := range t.ticks[1:] {
		from, to, amount := t.ticks[i].At.Sub(t.begin), now.At.Sub(t.begin), 0.0
		for _, p := range periods {
			if overlap := min(p.to, to) - max(p.from, from); overlap > 0 {
				amount += p.amount * float64(overlap) / float64(p.to-p.from)
			}
		}
		line.Values = append(line.Values, latencyseries.Round(amount/(to-from).Seconds()))
	}
	return line
}

func (t *timeline) byHost(r agent.Resource) report.Panel {
	p := report.Panel{Title: r.Title, Unit: r.Unit}
	for host, label := range t.hosts.Labels() {
		line := report.Line{Name: label}
		for i, now := range t.ticks[1:] {
			line.Values = append(line.Values, latencyseries.Round(r.Between(t.ticks[i], now, host)))
		}
		p.Lines = append(p.Lines, line)
	}
	return p
}
