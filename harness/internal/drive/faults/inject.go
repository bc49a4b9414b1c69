package faults

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Faults occur one at a time, with time to recover in between. Many short faults give less noisy results than a long one.
const (
	firstFaultAt  = 5 * time.Second
	faultDuration = 2 * time.Second
	faultGap      = 8 * time.Second // after one is healed, until the next
	faultPeriod   = faultDuration + faultGap
	// slowDiskDelay is the delay of each sync on a slow disk.
	slowDiskDelay = 100 * time.Millisecond
)

// extraDuration returns how much longer than faultDuration a fault lasts. Nodes take seconds to notice that one half works.
func extraDuration(kind fault.Kind) time.Duration {
	if kind == LargePackets || kind == SlowLink {
		return 13 * time.Second
	}
	return 0
}

// An Injection is a fault that took place, from its start until it was healed, for example until a crashed node
// serves again.
type Injection struct {
	Kind     fault.Kind
	Node     uint64 // 0: all nodes
	From, To time.Duration
	Invalid  string // why the sample does not count; "" if it does
}

// An outcome is the result of one transaction.
type outcome struct {
	due, end        time.Duration
	failed, unknown bool
}

// A recorder injects faults during a measurement, and records their times and the outcomes of transactions.
type recorder struct {
	target interface {
		Affected() int
		Recover(ctx context.Context) error
	}
	customKinds []fault.Kind // that the target injects by itself
	clock       measure.Clock
	nodes       int
	faults      []Injection // owned by the injecting goroutine, as are the errors
	errs        []string
	show        func(fault string) // may be nil

	mu       sync.Mutex
	outcomes []outcome // guarded by mu, as are the following
	// Outcomes of transactions that are due between these times are not recorded, because they are far from any fault.
	quietFrom, quietTo time.Duration
}

// recordOutcome records the outcome of a transaction, unless it was due in the quiet period.
func (r *recorder) recordOutcome(due, end time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if due < r.quietFrom || due >= r.quietTo {
		r.outcomes = append(r.outcomes, outcome{due, end, err != nil, errors.Is(err, dbserver.ErrUnknown)})
	}
}

// setQuietPeriod sets the period in which no fault is near. Outcomes of transactions that are due in it are not
// recorded, to bound the memory of long runs.
func (r *recorder) setQuietPeriod(from, to time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.quietFrom, r.quietTo = from, to
}

// isQuiet reports whether no fault is near now.
func (r *recorder) isQuiet() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.clock.Now()
	return r.quietFrom <= now && now < r.quietTo
}

// inject injects the faults of a plan one at a time, at nodes chosen by the seed. Before each it waits for its time and for the
// nodes to recover. It counts them in plan.begun, sets the quiet periods in between, and returns after the last fault or when
// ctx ends.
func (r *recorder) inject(ctx context.Context, plan *plan, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	healed, earliest := -attributionWindow, firstFaultAt
	for next, ok := plan.next(earliest); ok; next, ok = plan.next(earliest) {
		r.setQuietPeriod(healed+attributionWindow, next.at-baselineWindow)
		if !pace.Sleep(ctx, next.at-r.clock.Now()) {
			return
		}
		if err := r.awaitRecovery(ctx); err != nil {
			r.errs = append(r.errs, err.Error())
		}
		if ctx.Err() != nil || !r.injectOne(ctx, next.kind, 1+random.Uint64N(uint64(r.nodes))) {
			return
		}
		plan.done++
		healed = r.clock.Now()
		earliest = healed + faultGap
	}
	r.setQuietPeriod(healed+attributionWindow, math.MaxInt64)
}

// recoveryTimeout is how long nodes may take to become healthy before the next fault.
const recoveryTimeout = 30 * time.Second

// awaitRecovery waits up to recoveryTimeout until all nodes are healthy. It restarts those that have exited unexpectedly, and
// returns an error for them. It returns nil if ctx ends.
func (r *recorder) awaitRecovery(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	if err := r.target.Recover(short); ctx.Err() == nil {
		return err
	}
	return nil
}

// injectOne injects one fault, heals it and records it. It returns false if the end of ctx cut the fault off.
func (r *recorder) injectOne(ctx context.Context, kind fault.Kind, node uint64) (isComplete bool) {
	e := fault.Event{Kind: kind, For: faultDuration + extraDuration(kind), Nodes: []uint64{node}}
	p := fault.Plan{Own: r.customKinds}
	for i := range r.nodes {
		p.Nodes = append(p.Nodes, uint64(i+1))
	}
	switch kind {
	case fault.OneWay:
		e.Nodes = append(e.Nodes, node%uint64(r.nodes)+1)
	case fault.SlowDisk:
		e.Amount = slowDiskDelay
	case FullDisk, RollingRestart, AddNode, RemoveNode, Backup, indexBuild, analyze: // these end by themselves
		e.For = 1
	}
	p.Events, p.Safety = []fault.Event{e}, e.For
	f := Injection{Kind: kind, Node: node, From: r.clock.Now()}
	if e.For == 1 && kind != FullDisk {
		f.Node = 0
	}
	r.target.Affected()
	if r.show != nil {
		r.show(strings.TrimSuffix(fmt.Sprintf("%s, node %d", kind, f.Node), ", node 0"))
		defer r.show("")
	}
	err := fault.Run(ctx, p, r.target)
	f.To = r.clock.Now()
	isComplete = ctx.Err() == nil
	switch {
	case !isComplete:
		f.Invalid = "the run ended before it did"
	case err != nil:
		r.errs = append(r.errs, err.Error())
		f.Invalid = "it went wrong"
	case r.target.Affected() == 0:
		f.Invalid = "it had no effect"
	}
	r.faults = append(r.faults, f)
	return isComplete
}

// A Load is the load during which faults are injected.
type Load struct {
	Clients  *loadtest.Workload
	Phases   []schedule.Phase
	Levels   slo.Levels
	Nodes    dbserver.Nodes
	Workload *workload.Workload // may be nil
	Timeout  time.Duration      // of a transaction
	// Measure runs the phases. show gets each fault when it begins, and "" when it is healed.
	Measure func()
	Show    func(fault string)
}

// A Report has the results of a run with faults.
type Report struct {
	Effects Effects
	Errors  []string // faults that went wrong, and nodes that did not recover
	Skipped []string // faults that the end of the run prevented or cut off
	History HistoryResult
}

// Inject measures a load while it injects faults, and checks the history afterwards.
func (c *Config) Inject(ctx context.Context, l Load) Report {
	history := &historyChecker{nodes: l.Nodes, timeout: l.Timeout, seed: l.Clients.Seed}
	history.create(ctx)
	plan, target := c.plan(l.Phases), &target{Cluster: c.Cluster, hooks: c.Hooks, nodes: l.Nodes, workload: l.Workload, timeout: l.Timeout}
	recorder := &recorder{target: target, customKinds: target.customKinds(), clock: measure.StartClock(), nodes: len(l.Nodes), show: l.Show}
	history.start(ctx, recorder.isQuiet)
	l.Clients.Ended = recorder.recordOutcome
	l.Clients.MaxWait = l.Timeout // long waits during a fault are what this measures
	injecting, stop := context.WithCancel(ctx)
	defer stop()
	var work sync.WaitGroup
	work.Go(func() { recorder.inject(injecting, plan, l.Clients.Seed) })
	l.Measure()
	lasted := min(plan.length, recorder.clock.Now()) // an overload ends a run before its time
	stop()
	work.Wait()
	if err := recorder.awaitRecovery(ctx); err != nil {
		recorder.errs = append(recorder.errs, err.Error())
	}
	r := Report{History: history.check(ctx), Errors: recorder.errs, Effects: recorder.effects(lasted, levelOf(l.Levels)), Skipped: plan.skipped()}
	for i, e := range r.Effects.List {
		r.Effects.List[i].Phase = l.Phases[schedule.PhaseAt(l.Phases, e.From)].Name
	}
	return r
}
