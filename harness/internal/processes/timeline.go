package processes

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/agent"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/page/latencyseries"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/loadtest"
	"github.com/phantomdb/phantomdb/harness/report"
)

// A timeline has the resources of hosts over time, with the throughput and the faults. The methods of a nil one do nothing.
type timeline struct {
	hosts    agent.Hosts
	begin    time.Time
	stop     context.CancelFunc
	sampling sync.WaitGroup
	ticks    []tick // owned by the sampling goroutine

	mu         sync.Mutex
	done, down []period // guarded by mu
}

type tick struct {
	at    time.Duration
	usage []*agent.Usage // by host; nil without an answer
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
			if t.ticks = append(t.ticks, t.read(ctx)); len(t.ticks) > maxTicks {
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

func (t *timeline) read(ctx context.Context) tick {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	now := tick{time.Since(t.begin), make([]*agent.Usage, len(t.hosts))}
	var asking sync.WaitGroup
	for i, h := range t.hosts {
		asking.Go(func() {
			if u, err := h.Usage(ctx); err == nil {
				now.usage[i] = &u
			}
		})
	}
	asking.Wait()
	return now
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
		t.byHost("Busy CPUs", "cores", func(a, b *agent.Usage, seconds float64) float64 { return (b.Busy - a.Busy).Seconds() / seconds }),
		t.byHost("Memory", "B", func(_, b *agent.Usage, _ float64) float64 { return float64(b.MemoryBytes) }),
		t.byHost("Disk writes", "B/s", func(a, b *agent.Usage, seconds float64) float64 { return float64(b.DiskBytes-a.DiskBytes) / seconds }),
		t.byHost("Network, sent", "B/s", func(a, b *agent.Usage, seconds float64) float64 {
			return float64(b.NetworkBytes-a.NetworkBytes) / seconds
		}),
	}
	for i := range panels {
		for _, now := range t.ticks[1:] {
			panels[i].Ends = append(panels[i].Ends, latencyseries.Round(now.at.Seconds()))
		}
	}
	return panels
}

// lineOf returns the amounts per second between the ticks.
func (t *timeline) lineOf(name string, periods []period) report.Line {
	line := report.Line{Name: name}
	for i, now := range t.ticks[1:] {
		from, amount := t.ticks[i].at, 0.0
		for _, p := range periods {
			if overlap := min(p.to, now.at) - max(p.from, from); overlap > 0 {
				amount += p.amount * float64(overlap) / float64(p.to-p.from)
			}
		}
		line.Values = append(line.Values, latencyseries.Round(amount/(now.at-from).Seconds()))
	}
	return line
}

func (t *timeline) byHost(title, unit string, value func(a, b *agent.Usage, seconds float64) float64) report.Panel {
	p := report.Panel{Title: title, Unit: unit}
	for h, host := range t.hosts {
		line := report.Line{Name: fmt.Sprintf("%d: %s", h+1, host.Name)}
		for i, now := range t.ticks[1:] {
			v, before := math.NaN(), t.ticks[i]
			if before.usage[h] != nil && now.usage[h] != nil && now.usage[h].All > 0 {
				v = value(before.usage[h], now.usage[h], (now.at - before.at).Seconds())
			}
			line.Values = append(line.Values, latencyseries.Round(v))
		}
		p.Lines = append(p.Lines, line)
	}
	return p
}
