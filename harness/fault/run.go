package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Partitioner can cut the link from one node to another in one direction. Run never cuts a link twice.
type Partitioner interface {
	Cut(from, to uint64) error
	Heal(from, to uint64) error
}

// A Crasher can stop a node as in a power failure, and start it again.
type Crasher interface {
	Crash(node uint64) error
	Restart(node uint64) error
}

// A Stopper can stop a node in good order, as for an upgrade, and start it again.
type Stopper interface {
	Stop(node uint64) error
	Restart(node uint64) error
}

// A Pauser can pause a node, whose connections and files stay open, and resume it.
type Pauser interface {
	Pause(node uint64) error
	Resume(node uint64) error
}

// A DiskSlower can delay each flush of a node; 0 ends that. The delay remains after a crash of the node.
type DiskSlower interface {
	SlowDisk(node uint64, delay time.Duration) error
}

// A ClockSkewer can shift a node's wall clock by an offset; 0 ends that. The offset remains after a crash of
// the node.
type ClockSkewer interface {
	Skew(node uint64, offset time.Duration) error
}

// An Injector injects the kinds of Plan.Own, such as a concurrent backup. Run calls End after each Begin, even if Begin failed.
type Injector interface {
	Begin(ctx context.Context, e Event) error
	End(e Event) error
}

// An Observer is notified of each fault and phase of Run. A target may implement it.
type Observer interface {
	Began(e Event)
	Ended(e Event)
	Entered(p Phase)
}

// A Phase is a part of a plan.
type Phase string

// The phases, in their order.
const (
	PhaseSafety   Phase = "safety"
	PhaseLiveness Phase = "liveness" // the core is healthy
	PhaseHealed   Phase = "healed"   // all nodes are healthy, and Run returns
)

// Supported returns the kinds of fault for which target implements the interface.
func Supported(target any) []Kind {
	var kinds []Kind
	for _, k := range append(Kinds(), Restart) {
		if supports(target, k) {
			kinds = append(kinds, k)
		}
	}
	return kinds
}

// supports reports whether target implements the interface for a kind of fault.
func supports(target any, k Kind) (ok bool) {
	switch k {
	case Partition, OneWay:
		_, ok = target.(Partitioner)
	case Crash:
		_, ok = target.(Crasher)
	case Restart:
		_, ok = target.(Stopper)
	case Pause:
		_, ok = target.(Pauser)
	case SlowDisk:
		_, ok = target.(DiskSlower)
	case Skew:
		_, ok = target.(ClockSkewer)
	}
	return ok
}

// Run injects the faults of a plan into target, and returns when all are healed. It returns an error and injects nothing if
// the plan is invalid or needs an interface that target lacks. If ctx ends or the target returns an error, it heals the
// active faults and returns all errors.
func Run(ctx context.Context, p Plan, target any) error {
	if err := p.Validate(); err != nil {
		return err
	}
	for i, e := range p.Events {
		ok := supports(target, e.Kind)
		if p.isInjectedByTarget(e) {
			_, ok = target.(Injector)
		}
		if !ok {
			return fmt.Errorf("fault: event %d (%v): %T does not support it", i, e, target)
		}
	}
	r := &runner{plan: p, target: target, cuts: map[link]int{}, began: time.Now()}
	r.observer, _ = target.(Observer)
	err := r.runSteps(ctx)
	err = errors.Join(err, r.healAll())
	r.reportPhase(PhaseHealed)
	return err
}

type link struct{ from, to uint64 }

type runner struct {
	plan     Plan
	target   any
	observer Observer // nil if target is none
	began    time.Time

	active []int        // events begun and not ended
	cuts   map[link]int // how many active events cut a link
}

// A step is the start or end of an event, or of a phase.
type step struct {
	at    time.Duration
	order int // among steps of one moment: ends, phases, starts
	event int // -1 for a phase
	phase Phase
}

// steps returns the begins and ends of all faults and phases in the order of their times. At the same time,
// faults end before a phase changes, and begin after it.
func (p Plan) steps() []step {
	steps := []step{
		{at: 0, order: 1, event: -1, phase: PhaseSafety},
		{at: p.Safety, order: 1, event: -1, phase: PhaseLiveness},
		{at: p.Safety + p.Liveness, order: 1, event: -1},
	}
	for i, e := range p.Events {
		steps = append(steps, step{at: e.At, order: 2, event: i}, step{at: e.End(), order: 0, event: i})
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.order, b.order))
	})
	return steps
}

// runSteps executes the steps of the plan at their times.
func (r *runner) runSteps(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for _, s := range r.plan.steps() {
		if ctx.Err() != nil {
			return r.stopError(ctx)
		}
		timer.Reset(s.at - time.Since(r.began))
		select {
		case <-timer.C:
		case <-ctx.Done():
			return r.stopError(ctx)
		}
		if err := r.runStep(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// stopError returns the error of a run whose context has ended.
func (r *runner) stopError(ctx context.Context) error {
	return fmt.Errorf("fault: plan of seed %d stopped at %v: %w", r.plan.Seed, time.Since(r.began), context.Cause(ctx))
}

// runStep reports the step's phase, or heals its event if that is active, and injects it if not.
func (r *runner) runStep(ctx context.Context, s step) error {
	switch {
	case s.event < 0:
		r.reportPhase(s.phase)
		return nil
	case slices.Contains(r.active, s.event):
		return r.endFault(s.event)
	}
	return r.beginFault(ctx, s.event)
}

// beginFault injects the fault of an event, and notifies the observer.
func (r *runner) beginFault(ctx context.Context, i int) error {
	e := r.plan.Events[i]
	// It counts as active even if it fails: it may have half happened.
	r.active = append(r.active, i)
	if err := r.inject(ctx, e); err != nil {
		return fmt.Errorf("fault: event %d (%v): %w", i, e, err)
	}
	if r.observer != nil {
		r.observer.Began(e)
	}
	return nil
}

// endFault heals the fault of an event, and notifies the observer.
func (r *runner) endFault(i int) error {
	e := r.plan.Events[i]
	r.active = slices.DeleteFunc(r.active, func(j int) bool { return j == i })
	if err := r.heal(e); err != nil {
		return fmt.Errorf("fault: healing event %d (%v): %w", i, e, err)
	}
	if r.observer != nil {
		r.observer.Ended(e)
	}
	return nil
}

// healAll ends all active faults, latest first.
func (r *runner) healAll() error {
	var errs []error
	for len(r.active) > 0 {
		errs = append(errs, r.endFault(r.active[len(r.active)-1]))
	}
	return errors.Join(errs...)
}

// reportPhase notifies the observer of a phase.
func (r *runner) reportPhase(p Phase) {
	if r.observer != nil && p != "" {
		r.observer.Entered(p)
	}
}

// inject injects a fault through the interface of the target that its kind needs. Links that several faults
// cut are cut once.
func (r *runner) inject(ctx context.Context, e Event) error {
	if r.plan.isInjectedByTarget(e) {
		return r.target.(Injector).Begin(ctx, e)
	}
	switch e.Kind {
	case Partition, OneWay:
		var errs []error
		for _, l := range r.cutLinks(e) {
			if r.cuts[l]++; r.cuts[l] == 1 {
				errs = append(errs, r.target.(Partitioner).Cut(l.from, l.to))
			}
		}
		return errors.Join(errs...)
	case Crash:
		return r.target.(Crasher).Crash(e.Nodes[0])
	case Restart:
		return r.target.(Stopper).Stop(e.Nodes[0])
	case Pause:
		return r.target.(Pauser).Pause(e.Nodes[0])
	case SlowDisk:
		return r.target.(DiskSlower).SlowDisk(e.Nodes[0], e.Amount)
	default: // Validate knows no other kind.
		return r.target.(ClockSkewer).Skew(e.Nodes[0], e.Amount)
	}
}

// heal reverses inject. A link is restored when no fault cuts it any more.
func (r *runner) heal(e Event) error {
	if r.plan.isInjectedByTarget(e) {
		return r.target.(Injector).End(e)
	}
	switch e.Kind {
	case Partition, OneWay:
		var errs []error
		for _, l := range r.cutLinks(e) {
			if r.cuts[l]--; r.cuts[l] == 0 {
				errs = append(errs, r.target.(Partitioner).Heal(l.from, l.to))
			}
		}
		return errors.Join(errs...)
	case Crash:
		return r.target.(Crasher).Restart(e.Nodes[0])
	case Restart:
		return r.target.(Stopper).Restart(e.Nodes[0])
	case Pause:
		return r.target.(Pauser).Resume(e.Nodes[0])
	case SlowDisk:
		return r.target.(DiskSlower).SlowDisk(e.Nodes[0], 0)
	default:
		return r.target.(ClockSkewer).Skew(e.Nodes[0], 0)
	}
}

// cutLinks returns the links that a partition cuts.
func (r *runner) cutLinks(e Event) []link {
	if e.Kind == OneWay {
		return []link{{e.Nodes[0], e.Nodes[1]}}
	}
	var links []link
	for _, in := range e.Nodes {
		for _, out := range r.plan.Nodes {
			if !slices.Contains(e.Nodes, out) {
				links = append(links, link{in, out}, link{out, in})
			}
		}
	}
	return links
}
