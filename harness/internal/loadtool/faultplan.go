package loadtool

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
)

func (p *plan) defineFaultFlags(fs *flag.FlagSet) {
	all := joinKinds(slices.Concat(nodeKinds, clusterKinds, statementKinds))
	fs.Func("faults", "comma-separated `kinds` of faults to inject in rotation, one every 10 s: "+all, func(text string) error {
		p.faults = append(p.faults, parseFaults(text)...)
		return nil
	})
	fs.Func("fault-hook", "`command` that injects a fault into your own database, such as 'crash=ssh {host} pkill -9 postgres'", func(text string) error { return p.addHook(text, false) })
	fs.Func("heal-hook", "`command` that heals it after 2 s, such as 'crash=ssh {host} pg_ctl start'", func(text string) error { return p.addHook(text, true) })
}

// parseFaults parses kinds of faults, separated by commas. It does not validate them: see checkFaults.
func parseFaults(text string) (kinds []fault.Kind) {
	if text == "" {
		return nil
	}
	for k := range strings.SplitSeq(text, ",") {
		kinds = append(kinds, fault.Kind(strings.TrimSpace(k)))
	}
	return kinds
}

// joinKinds returns the names of kinds, separated by spaces.
func joinKinds(kinds []fault.Kind) string { return strings.Trim(fmt.Sprint(kinds), "[]") }

// phaseFaults returns the faults of all phases.
func (p *plan) phaseFaults() (all []fault.Kind) {
	for _, ph := range p.phases {
		all = append(all, ph.faults...)
	}
	return all
}

// checkFaults returns an error if the database does not support a fault, or if the run is too short for it. If no
// faults are named, it first sets p.faults to the kinds that have hooks.
func (p *plan) checkFaults() error {
	ofPhases := p.phaseFaults()
	switch {
	case len(p.faults) > 0 && len(ofPhases) > 0:
		return fmt.Errorf("--faults, and phases with faults of their own (%s): expected one of them", joinKinds(ofPhases))
	case len(ofPhases) == 0 && len(p.faults) == 0:
		p.faults = p.hookKinds()
	}
	if len(p.faults) > 0 && (len(p.requestedPhases()) == 0 || p.totalDuration() < firstFaultAt+faultPeriod) {
		return fmt.Errorf("--faults needs --rate or --phase, and %v or more", firstFaultAt+faultPeriod)
	}
	for _, ph := range p.phases {
		if least := time.Duration(len(ph.faults)+1) * faultPeriod; len(ph.faults) > 0 && ph.length < least {
			return fmt.Errorf("phase %s: its %d faults need %v or more", ph.name, len(ph.faults), least)
		}
	}
	kinds := slices.Concat(p.faults, ofPhases)
	return errors.Join(p.checkKinds(kinds), p.checkAddRemovePairs(kinds))
}

// checkKinds returns an error for a kind of fault that the database and the hooks do not support.
func (p *plan) checkKinds(kinds []fault.Kind) error {
	can := append(p.hookKinds(), analyze)
	if p.workload != nil && len(p.workload.Tables) > 0 {
		can = append(can, indexBuild)
	}
	if p.localNodes >= 3 {
		can = append(append(can, nodeKinds...), clusterKinds...)
	}
	for _, kind := range kinds {
		if !slices.Contains(can, kind) {
			return fmt.Errorf("--faults %s: expected some of %s; faults of nodes need --nodes 3 or more, or a --fault-hook, and %s a workload with tables", kind, joinKinds(can), indexBuild)
		}
	}
	return nil
}

// checkAddRemovePairs returns an error unless each node that is added is removed again before the next one. If a hook
// adds the nodes, it accepts any order.
func (p *plan) checkAddRemovePairs(kinds []fault.Kind) error {
	added := 0
	for _, kind := range kinds {
		switch kind {
		case AddNode:
			added++
		case RemoveNode:
			added--
		}
		if added < 0 || added > 1 {
			break
		}
	}
	if added != 0 && p.hooks[AddNode] == nil {
		return fmt.Errorf("--faults: expected a %s after each %s", RemoveNode, AddNode)
	}
	return nil
}

// A scheduledFault is a scheduled fault that has not begun.
type scheduledFault struct {
	kind fault.Kind
	at   time.Duration
}

// A faultPlan is the schedule of faults during a load: either a rotation of kinds until the end, or single faults at given times.
type faultPlan struct {
	rotation  []fault.Kind
	scheduled []scheduledFault // without a rotation
	length    time.Duration    // of the load
}

// faultPlan returns the schedule of faults, nil if the run has none.
func (p *plan) faultPlan() *faultPlan {
	f := &faultPlan{rotation: slices.Clone(p.faults), length: p.totalDuration()}
	begin := time.Duration(0)
	for _, ph := range p.phases {
		for i, kind := range ph.faults { // evenly spaced
			f.scheduled = append(f.scheduled, scheduledFault{kind, begin + time.Duration(i+1)*ph.length/time.Duration(len(ph.faults)+1)})
		}
		begin += ph.length
	}
	if len(f.rotation)+len(f.scheduled) == 0 {
		return nil
	}
	return f
}

// next removes the next fault from the plan, or rotates to it, and returns it. It begins at earliest or later. next
// returns false if there is none, or not enough time for it.
func (f *faultPlan) next(earliest time.Duration) (next scheduledFault, ok bool) {
	switch {
	case len(f.rotation) > 0:
		next = scheduledFault{f.rotation[0], earliest}
	case len(f.scheduled) > 0:
		next = f.scheduled[0]
		next.at = max(next.at, earliest)
	default:
		return next, false
	}
	if next.at+faultPeriod > f.length {
		return next, false
	}
	if len(f.rotation) > 0 {
		f.rotation = append(f.rotation[1:], next.kind)
	} else {
		f.scheduled = f.scheduled[1:]
	}
	return next, true
}

// skipped returns the scheduled faults that were not injected, because earlier ones took too long.
func (f *faultPlan) skipped() (names []string) {
	for _, d := range f.scheduled {
		names = append(names, string(d.kind))
	}
	return names
}
