package processes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// An Overload offers a server three times its capacity in pgbench's transactions, with half of its capacity before and after. Any server
// that speaks PostgreSQL's protocol gets the same load.
type Overload struct {
	Addresses  []string
	Generators agent.Hosts
	// Mix is one of the standard workload pgbench. In tpcb-like all transactions compete for two rows, and simple-update only needs CPUs.
	Mix string
	// Clients is the number of connections during the spike.
	Clients int

	// duringSpike runs beside the spike, and is called at its start. It may be nil.
	duringSpike func()
}

const (
	overloadFactor = 3
	spikeLength    = 10 * time.Second
	calmBefore     = 5 * time.Second
	// calmAfter follows the drain time. It has the seconds that recovery may take, and those that prove it.
	calmAfter = 15 * time.Second
	// poolTimeout is how long a transaction waits for a connection, as in an application's pool. Without it no server could work off the
	// spike in less than four times its length.
	poolTimeout = time.Second
	// peakLength is that of one measurement of the capacity.
	peakLength = 3 * time.Second
)

// peakClients are the numbers of clients with which the capacity is measured. The best counts.
var peakClients = []int{16, 64}

// An OverloadResult has the figures of one spike.
type OverloadResult struct {
	Peak, Completed float64 // transactions per second, the latter during the spike
	// Recovery is the time from the end of the spike until the latency is normal, or until the end of the load if it never is. Drain is the
	// part of it that a perfect server needs too.
	Recovery, Drain time.Duration
	HasRecovered    bool
	Done            int64
	Retries, Failed int64 // during the spike
}

// excessRecovery returns the part of the recovery that the server is to blame for.
func (r OverloadResult) excessRecovery() time.Duration { return max(r.Recovery-r.Drain, 0) }

// Figures returns the result by unit.
func (r OverloadResult) Figures() map[string]float64 {
	return map[string]float64{
		"peak-ops/s": r.Peak, "ops/s": r.Completed, validate.GoodputUnit: r.Completed / r.Peak,
		"recover-ns": float64(r.Recovery), validate.ExcessRecoveryUnit: float64(r.excessRecovery()),
	}
}

// Measure fills the tables if they are missing, and measures one spike. The speed of a machine drifts, so the peak is the mean of one
// before and one after it.
func (o Overload) Measure(ctx context.Context) (r OverloadResult, err error) {
	before, err := o.measurePeak(ctx)
	if err != nil {
		return r, err
	}
	s := spike{peak: before, clients: o.Clients}
	phases, err := o.offer(ctx, o.Clients, s.phases()...)
	if err != nil {
		return r, err
	}
	after, err := o.measurePeak(ctx)
	return s.evaluate(phases, after), err
}

// A spike is the load for a server whose peak, in transactions per second, was measured before it.
type spike struct {
	peak    float64
	clients int
}

func (s spike) calmRate() float64 { return s.peak / 2 }

// drainTime returns how long a server that always works at its peak needs for the backlog at the end of the spike. The queue for a
// connection is gone after poolTimeout. The transactions on the connections then only get the capacity that the calm load leaves.
// The peak after the spike has no part in it, or a server that stays slow would earn more time.
func (s spike) drainTime() time.Duration {
	backlog := min(float64(s.clients), (overloadFactor-1)*s.peak*spikeLength.Seconds())
	return poolTimeout + time.Duration(backlog/(s.peak-s.calmRate())*float64(time.Second))
}

func (s spike) phases() []schedule.Phase {
	return []schedule.Phase{
		schedule.Poisson(s.calmRate(), calmBefore),
		schedule.Poisson(overloadFactor*s.peak, spikeLength),
		schedule.Poisson(s.calmRate(), s.drainTime()+calmAfter),
	}
}

// evaluate returns the figures for the results of the three phases.
func (s spike) evaluate(phases []*loadtest.Result, peakAfter float64) OverloadResult {
	// Later slices have the rest of the spike's transactions, which share the server with those of the next phase.
	isAfterSpike := func(s loadtest.Slice) bool { return s.Begin+s.End > 2*spikeLength }
	during := loadtest.Sum(slices.DeleteFunc(phases[1].Slices, isAfterSpike))
	all := during.All()
	r := OverloadResult{Peak: (s.peak + peakAfter) / 2, Drain: s.drainTime(), Done: all.Count(), Retries: during.Retries, Failed: all.Failed}
	r.Completed = float64(r.Done) / (during.End - during.Begin).Seconds()
	// When the load is over, any server works off its queue.
	isAfterLoad := func(s loadtest.Slice) bool { return s.Begin+s.End > 2*(r.Drain+calmAfter) }
	r.Recovery, r.HasRecovered = loadresult.Recovery(phases[0].Slices, slices.DeleteFunc(phases[2].Slices, isAfterLoad))
	if !r.HasRecovered {
		r.Recovery = r.Drain + calmAfter
	}
	return r
}

func (o Overload) measurePeak(ctx context.Context) (peak float64, err error) {
	for _, clients := range peakClients {
		phases, err := o.offer(ctx, clients, schedule.Phase{Length: peakLength})
		if err != nil {
			return 0, err
		}
		peak = max(peak, phases[0].Rate())
	}
	return peak, nil
}

// offer connects clients, warms them up, and returns a result for each phase.
func (o Overload) offer(ctx context.Context, clients int, phases ...schedule.Phase) ([]*loadtest.Result, error) {
	cfg := loadrun.Config{
		Addresses: o.Addresses, Clients: clients, Generators: o.Generators[:min(clients, len(o.Generators))],
		Options:     pgbench.Options{Protocol: pgbench.Prepared, Seed: 1, Scale: 2},
		ClientRules: loadrun.ClientRules{MaxTries: 10, Timeout: 30 * time.Second, SkipAfter: poolTimeout, MaxWait: time.Hour},
	}
	w, err := workload.OpenStandard("pgbench")
	if err := errors.Join(err, cfg.Nodes.Add(cfg.Addresses...)); err != nil {
		return nil, err
	}
	if err := cfg.UseWorkload(w, o.Mix); err != nil {
		return nil, err
	}
	cfg.TunnelThroughGenerators()
	c := &sqlCase{Run: loadrun.New(cfg, dbserver.Info{})}
	defer c.Close()
	if err := c.Connect(ctx, quiet); err != nil {
		return nil, err
	}
	if _, err := c.measureFor(ctx, 2*warmUp); err != nil { // each client prepares its statements
		return nil, err
	}
	var watcher sync.WaitGroup
	if len(phases) > 1 && o.duringSpike != nil {
		watcher.Go(func() {
			if pace.Sleep(ctx, phases[0].Length) {
				o.duringSpike()
			}
		})
	}
	results, err := c.MeasurePhases(ctx, phases...)
	watcher.Wait()
	if err := errors.Join(err, c.check(ctx)); err != nil {
		return nil, err
	}
	if len(results) < len(phases) || results[0].Done() == 0 {
		return nil, loadresult.NoSuccessError(results[len(results)-1].Errors)
	}
	return results, nil
}

// measureOverload writes one line: the throughput of the mix that keeps the smaller share of its peak, and the recovery of the mix that
// takes longer beyond its drain time.
func (b *bed) measureOverload(ctx context.Context) error {
	var all []observedSpike
	for _, mix := range []string{"tpcb-like", "simple-update"} {
		b.Progress("three times the capacity of " + mix)
		x := observedSpike{mix: mix}
		o := Overload{Addresses: b.Addresses(), Generators: b.generators, Mix: mix, Clients: 2 * b.Clients}
		o.duringSpike = func() { x.resources, x.othersShare = b.watchSpike(ctx) }
		r, err := o.Measure(ctx)
		if err != nil {
			return fmt.Errorf("overload with %s: %w", mix, err)
		}
		x.OverloadResult = r
		all = append(all, x)
	}
	weakest := slices.MinFunc(all, func(a, b observedSpike) int { return cmp.Compare(a.Completed/a.Peak, b.Completed/b.Peak) })
	slowest := slices.MaxFunc(all, func(a, b observedSpike) int {
		return cmp.Or(cmp.Compare(a.excessRecovery(), b.excessRecovery()), cmp.Compare(a.Recovery, b.Recovery))
	})
	b.results.Evidence[validate.GoodputUnit] = weakest.describe()
	b.results.Evidence[validate.ExcessRecoveryUnit] = slowest.describe()
	line := weakest.OverloadResult
	line.Recovery, line.Drain = slowest.Recovery, slowest.Drain
	values := line.Figures()
	// Both rows share the line, and a quiet spike must not be excused by a disturbed one.
	if others := min(weakest.othersShare, slowest.othersShare); others > 0 {
		values[machineload.Unit] = others
	}
	b.writeLine(b.CaseName(validate.ProcessOverload), line.Done, values)
	return nil
}
