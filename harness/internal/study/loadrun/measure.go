package loadrun

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/replay"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// newWorkload returns the mix as a workload of the load generator.
func (r *Run) newWorkload() *loadtest.Workload {
	cfg := &r.config
	first, end := cfg.part.clients(cfg.Clients)
	return &loadtest.Workload{
		Clients: end - first, FirstClient: first, Mix: cfg.Mix, Seed: cfg.Options.Seed + cfg.SeedOffset, Do: r.pool.runAndCount, LagShare: cfg.MaxLagShare,
		Retries:   func() (retries, retried int64) { return r.pool.retries.Load(), r.pool.retried.Load() },
		Attach:    func(client, terminal int) { r.pool.all[client].SetInteger("terminal", int64(terminal)+1) },
		PerClient: cfg.PerClient, SkipAfter: cfg.SkipAfter, MaxWait: cfg.MaxWait, EndsOnTime: cfg.EndsOnTime,
	}
}

// RunLoad adds the measurements of the log, the curve or the phases to the result. If ctx ends during the first warm-up, it adds nothing.
func (r *Run) RunLoad(ctx context.Context) (err error) {
	cfg, w := &r.config, r.newWorkload()
	switch {
	case cfg.Recording != nil:
		r.profile(ctx, func() { err = r.replay(ctx, w) })
		return err
	case len(cfg.Phases) == 0:
		r.measureCurve(ctx, w)
		return nil
	case cfg.Phases[0].Name != schedule.Warm:
		r.warmUp(ctx, w, cfg.Phases[0].Prefix(cfg.WarmUp))
	}
	switch {
	case ctx.Err() != nil:
	case cfg.Faults.IsActive(cfg.Phases):
		r.profile(ctx, func() {
			r.Result.Faults = cfg.Faults.Inject(ctx, faults.Load{
				Clients: w, Phases: cfg.Phases, Levels: cfg.Levels, Nodes: cfg.Nodes, Workload: cfg.Workload, Timeout: cfg.Timeout,
				Measure: func() { r.measurePhases(ctx, w, nil) }, // to ask a node that is down for its CPU time would delay the run
				Show:    func(fault string) { r.emit(loadresult.FaultChanged{Fault: fault}) },
			})
		})
	default:
		r.profile(ctx, func() { r.measurePhases(ctx, w, cfg.Metrics) })
	}
	return nil
}

// add adds a measurement to the result. Without a beginning, it has just ended.
func (r *Run) add(m loadresult.Measurement) {
	if m.Begin.IsZero() {
		m.Begin = time.Now().Add(-m.Result.Elapsed)
	}
	r.Result.Measurements = append(r.Result.Measurements, m)
	r.emit(loadresult.MeasurementEnded{Result: r.Result})
}

// replay measures the statements of the log.
func (r *Run) replay(ctx context.Context, w *loadtest.Workload) error {
	cfg, rec := &r.config, r.config.Recording
	r.follow(w, schedule.Phase{Title: fmt.Sprintf("the log at speed %g", rec.Speed), Length: cfg.Length})
	x, err := rec.Replay(ctx, w, replay.Options{Nodes: cfg.Nodes, Timeout: cfg.Timeout, MaxTries: cfg.MaxTries, Times: cfg.Options.Times, Failed: r.pool.noteError})
	if err == nil {
		r.Result.Caveats = rec.Caveats()
		r.Result.Unreplayed = rec.Gaps()
		r.add(loadresult.Measurement{Load: fmt.Sprintf("%g", rec.Speed), Length: cfg.Length, Result: x})
	}
	return err
}

// measureCurve measures the capacity in a closed loop, and then the latency at CurveShares of it, each after a warm-up. It omits rates
// below MinCurveRate, and stops when ctx ends.
func (r *Run) measureCurve(ctx context.Context, w *loadtest.Workload) {
	cfg, res := &r.config, r.Result
	if r.warmUp(ctx, w, schedule.Phase{Length: cfg.WarmUp}); ctx.Err() != nil {
		return
	}
	r.profile(ctx, func() {
		r.follow(w, schedule.Phase{Title: "measuring capacity", Length: cfg.Length})
		r.add(loadresult.Measurement{Length: cfg.Length, Result: r.clients.offer(ctx, w, schedule.Phase{Length: cfg.Length})[0]})
	})
	for _, share := range CurveShares {
		rate := res.Measurements[0].Result.Rate() * share
		if rate < MinCurveRate || cfg.OnlyCapacity {
			continue
		}
		if r.warmUp(ctx, w, schedule.Poisson(rate, cfg.WarmUp)); ctx.Err() != nil {
			return
		}
		r.follow(w, schedule.Phase{Rate: loadtest.FormatRate(rate), Length: cfg.Length})
		m := loadresult.Measurement{Load: fmt.Sprintf("%g", share), Length: cfg.Length, Result: r.clients.offer(ctx, w, schedule.Poisson(rate, cfg.Length))[0]}
		if r.add(m); cfg.StopsOnMiss && res.JudgeRow(m).State == verdict.Miss {
			return
		}
	}
}

// CurveShares are the rates of a latency curve, as shares of the server's capacity.
var CurveShares = []float64{0.1, 0.3, 0.5, 0.7, 0.9}

// MinCurveRate is the least rate of the curve, in transactions a second. Below, a measurement has a handful of them.
const MinCurveRate = 0.5

// measurePhases runs the phases without a pause, and adds a measurement for each that is not a warm-up, with the CPU time of some nodes.
func (r *Run) measurePhases(ctx context.Context, w *loadtest.Workload, nodes []serverusage.Node) {
	phases := r.config.Phases
	if slices.ContainsFunc(phases, schedule.Phase.IsSpike) {
		w.MaxWait = schedule.SumDurations(phases) // overload is allowed: the queue is measured
	}
	r.follow(w, phases...)
	finishCPU := serverusage.FollowCPU(ctx, nodes, phases)
	begin := time.Now()
	results := r.clients.offer(ctx, w, phases...)
	cpu := finishCPU()
	for i, ph := range phases {
		if i >= len(results) {
			r.Result.Skipped = append(r.Result.Skipped, ph.Name)
		} else if ph.Name != schedule.Warm {
			r.add(loadresult.Measurement{Load: ph.Rate, Phase: ph.Name, Length: ph.Length, Begin: begin, Result: results[i], CPU: serverusage.CPUBetween(cpu[i], cpu[i+1])})
		}
		begin = begin.Add(ph.Length)
	}
}

// warmUp runs a phase without measuring it.
func (r *Run) warmUp(ctx context.Context, w *loadtest.Workload, ph schedule.Phase) {
	if ph.Length > 0 && ctx.Err() == nil {
		r.emit(loadresult.WarmUpBegan{})
		w.Watch = func(s loadtest.Slice) { r.emit(loadresult.SliceEnded{Phase: schedule.Warm, Slice: s}) }
		r.clients.offer(ctx, w, ph)
		w.Watch = nil
	}
}

// follow makes the next measurement of w emit the events of its phases and slices.
func (r *Run) follow(w *loadtest.Workload, phases ...schedule.Phase) {
	now := 0
	r.emit(loadresult.PhaseBegan{Phase: phases[0]})
	w.Watch = func(s loadtest.Slice) {
		if i := schedule.PhaseAt(phases, s.Begin+(s.End-s.Begin)/2); i > now {
			now = i
			r.emit(loadresult.PhaseBegan{Phase: phases[now], Ago: s.End - s.Begin})
		}
		r.emit(loadresult.SliceEnded{Phase: phases[now].Name, Slice: s})
	}
}
