package faults

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
)

// JoinKinds returns the names of kinds, separated by spaces.
func JoinKinds(kinds []fault.Kind) string { return strings.Trim(fmt.Sprint(kinds), "[]") }

// A Config says which faults a run has, apart from those of its phases, and what injects them.
type Config struct {
	Rotation []fault.Kind // one every faultPeriod; default: the kinds that have hooks, unless phases have faults
	Hooks    Hooks
	Cluster  Cluster // nil: only hooks and statements can inject faults
}

// BuiltinKinds are the kinds of faults that need no hook.
var BuiltinKinds = slices.Concat(nodeKinds, clusterKinds, statementKinds)

// phaseFaults returns the faults of all phases.
func phaseFaults(phases []schedule.Phase) (all []fault.Kind) {
	for _, ph := range phases {
		all = append(all, ph.Faults...)
	}
	return all
}

// Validate returns an error if a hook is incomplete, both the rotation and the phases name faults, the database does not support a fault,
// the run is too short for it, or added nodes are not removed again. It first sets the default rotation. localNodes is the size of the
// cluster that will be started, and w may be nil.
func (c *Config) Validate(phases []schedule.Phase, w *workload.Workload, localNodes int) error {
	ofPhases := phaseFaults(phases)
	switch {
	case len(c.Rotation) > 0 && len(ofPhases) > 0:
		return fmt.Errorf("--faults, and phases with faults of their own (%s): expected one of them", JoinKinds(ofPhases))
	case len(ofPhases) == 0 && len(c.Rotation) == 0:
		c.Rotation = c.Hooks.kinds()
	}
	kinds := slices.Concat(c.Rotation, ofPhases)
	return errors.Join(c.Hooks.validate(), c.checkTimeForFaults(phases), c.checkKinds(kinds, w, localNodes), c.checkAddRemovePairs(kinds))
}

// checkTimeForFaults returns an error if the run or a phase is too short for its faults. The error names a --for that is long
// enough. It also rejects --faults without --rate or --phase.
func (c *Config) checkTimeForFaults(phases []schedule.Phase) error {
	total := schedule.SumDurations(phases)
	if n := len(c.Rotation); n > 0 {
		if len(phases) == 0 {
			return errors.New("--faults needs --rate or --phase")
		}
		if least := timeForFaults(firstFaultAt, c.Rotation); total < least {
			return fmt.Errorf("--faults: %v is too short for %s: expected --for %v or more", total, textfmt.Plural(n, "fault"), least)
		}
	}
	var tightest schedule.Phase
	stretch := 1.0 // the factor by which all phases must grow
	for _, ph := range phases {
		if need := float64(timeForFaults(faultPeriod, ph.Faults)) / float64(ph.Length); len(ph.Faults) > 0 && need > stretch {
			tightest, stretch = ph, need
		}
	}
	if stretch == 1 {
		return nil
	}
	return fmt.Errorf("phase %s: %v is too short for %s: expected %v or more, as with --for %v", tightest.Name, tightest.Length,
		textfmt.Plural(len(tightest.Faults), "fault"), timeForFaults(faultPeriod, tightest.Faults), time.Duration(math.Ceil(stretch*total.Seconds()))*time.Second)
}

// healingTime is the usual bound on the time that it takes to heal a fault, such as the restart after a crash. Faults that end by
// themselves, such as a rolling restart, can take any time.
const healingTime = 2 * time.Second

// timeForFaults returns the length of a load that has time for faults, the first of which begins at first.
func timeForFaults(first time.Duration, kinds []fault.Kind) time.Duration {
	length := first - healingTime // the last one needs none
	for _, kind := range kinds {
		length += faultPeriod + extraDuration(kind) + healingTime
	}
	return length
}

// checkKinds returns an error for a kind of fault that is unknown, or that the database and the hooks do not support.
func (c *Config) checkKinds(kinds []fault.Kind, w *workload.Workload, localNodes int) error {
	for _, kind := range kinds {
		switch {
		case c.Hooks[kind] != nil:
		case !slices.Contains(BuiltinKinds, kind):
			return unknownFaultError(kind, slices.Concat(BuiltinKinds, c.Hooks.kinds()))
		case kind == indexBuild && (w == nil || len(w.Tables) == 0):
			return fmt.Errorf("fault %s needs a workload with tables, such as smallbank", kind)
		case !slices.Contains(statementKinds, kind) && localNodes < 3:
			return fmt.Errorf("fault %s needs --nodes 3 or more instead of an address, or --fault-hook '%[1]s=COMMAND' for your own database", kind)
		}
	}
	return nil
}

// unknownFaultError returns the error for a kind that is not among known. It names the nearest one, or else all.
func unknownFaultError(kind fault.Kind, known []fault.Kind) error {
	slices.Sort(known)
	all := JoinKinds(slices.Compact(known))
	if near := cli.Nearest(string(kind), strings.Fields(all)); near != "" {
		return fmt.Errorf("unknown fault %q, did you mean %q?", kind, near)
	}
	return fmt.Errorf("unknown fault %q: expected one of %s", kind, all)
}

// checkAddRemovePairs returns an error unless each node that is added is removed again before the next one. If a hook
// adds the nodes, it accepts any order.
func (c *Config) checkAddRemovePairs(kinds []fault.Kind) error {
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
	if added != 0 && c.Hooks[AddNode] == nil {
		return fmt.Errorf("--faults: expected a %s after each %s", RemoveNode, AddNode)
	}
	return nil
}

// A scheduledFault is a kind of fault and the time into the load at which it is to begin.
type scheduledFault struct {
	kind fault.Kind
	at   time.Duration
}

// A plan is the schedule of faults during a load: either a rotation of kinds until the end, or single faults at given times.
type plan struct {
	rotation  []fault.Kind
	scheduled []scheduledFault // without a rotation
	length    time.Duration    // of the load
	done      int              // how many faults have run to their end
}

// plan returns the schedule of faults, nil if the run has none.
func (c *Config) plan(phases []schedule.Phase) *plan {
	f := &plan{rotation: c.Rotation, length: schedule.SumDurations(phases)}
	begin := time.Duration(0)
	for _, ph := range phases {
		for i, kind := range ph.Faults { // evenly spaced
			f.scheduled = append(f.scheduled, scheduledFault{kind, begin + time.Duration(i+1)*ph.Length/time.Duration(len(ph.Faults)+1)})
		}
		begin += ph.Length
	}
	if len(f.rotation)+len(f.scheduled) == 0 {
		return nil
	}
	return f
}

// next returns the fault after those that are done. It begins at earliest or later. next returns false if there is none, or not
// enough time for it.
func (f *plan) next(earliest time.Duration) (next scheduledFault, ok bool) {
	switch {
	case len(f.rotation) > 0:
		next = scheduledFault{f.rotation[f.done%len(f.rotation)], earliest}
	case f.done < len(f.scheduled):
		next = f.scheduled[f.done]
		next.at = max(next.at, earliest)
	default:
		return next, false
	}
	return next, next.at+faultPeriod+extraDuration(next.kind) <= f.length
}

// skipped returns the faults that have not run to their end once, because earlier ones took long or the run ended early.
func (f *plan) skipped() (names []string) {
	for _, kind := range f.rotation {
		names = append(names, string(kind))
	}
	for _, s := range f.scheduled {
		names = append(names, string(s.kind))
	}
	return names[min(f.done, len(names)):]
}

// IsActive reports whether a run with these phases has faults.
func (c *Config) IsActive(phases []schedule.Phase) bool { return c.plan(phases) != nil }
