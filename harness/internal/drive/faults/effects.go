package faults

import (
	"cmp"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// These are the lengths of the windows before and after a fault. Both fit between two faults.
	beforeWindow = 3 * time.Second
	afterWindow  = faultGap - beforeWindow
	// attributionWindow is how long after its healing slow transactions are attributed to a fault, unless the next one begins.
	attributionWindow = time.Minute
	// baselineWindow is the time before the first fault from which the baseline latency is taken.
	baselineWindow = 30 * time.Second
)

// A Level is the baseline service level: at most a share of the transactions takes longer than a limit.
type Level struct {
	Limit time.Duration // 0: it is derived from the latencies before the first fault
	Share float64
}

// levelOf returns the user's first percentile level that applies to all transactions and phases. Without one, 1 % of
// the transactions may exceed a limit that is derived from the baseline latency.
func levelOf(levels slo.Levels) Level {
	for _, l := range levels {
		if l.Phase == "" && l.Script == "" && l.Quantile > 0 {
			return Level{l.Latency, 1 - l.Quantile}
		}
	}
	return Level{Share: 0.01}
}

// A Window has the throughput of successful transactions in a period, and the latency of those that were due in it.
type Window struct {
	Rate float64
	P99  time.Duration // 0: too few transactions for it
	Max  time.Duration // 0: none succeeded
}

// An Effect is the effect of a fault on clients, until the next fault.
type Effect struct {
	Injection
	Phase                 string // in which it began
	Before, During, After Window
	Outage                time.Duration // the longest time without a transaction that succeeded
	Recovery              time.Duration // from healing until the end of the last transaction beyond the level
	Missed                time.Duration // in whole seconds beyond the level
	Failed, Unknown       int
	Begun                 int
}

// outcomes are sorted by their due times or by their end times.
type outcomes struct {
	list []outcome
	at   func(outcome) time.Duration
}

// sortedBy returns a copy of the recorded outcomes, sorted by the time that at selects.
func (r *recorder) sortedBy(at func(outcome) time.Duration) outcomes {
	all := slices.Clone(r.outcomes)
	slices.SortFunc(all, func(a, b outcome) int { return cmp.Compare(at(a), at(b)) })
	return outcomes{all, at}
}

// between returns the outcomes in the interval [from, to).
func (o outcomes) between(from, to time.Duration) []outcome {
	find := func(t time.Duration) int {
		i, _ := slices.BinarySearchFunc(o.list, t, func(x outcome, t time.Duration) int { return cmp.Compare(o.at(x), t) })
		return i
	}
	i := find(from)
	return o.list[i:max(i, find(to))]
}

// effects returns the effects of all faults, and the service level by which they were judged. A level without a limit gets
// five times the p99 before the first fault, and at least 50 ms. A fault within afterWindow of the run's end is invalid.
func (r *recorder) effects(length time.Duration, level Level) Effects {
	due := r.sortedBy(func(o outcome) time.Duration { return o.due })
	ended := r.sortedBy(func(o outcome) time.Duration { return o.end })
	if level.Limit == 0 {
		var baseline measure.Histogram
		if len(r.faults) > 0 {
			for _, o := range ended.between(0, r.faults[0].From) {
				if !o.failed {
					baseline.Record(o.end - o.due)
				}
			}
		}
		level.Limit = max(5*baseline.Quantile(0.99), 50*time.Millisecond)
	}
	all := Effects{Level: level}
	for i, f := range r.faults {
		next := length
		if i+1 < len(r.faults) {
			next = r.faults[i+1].From
		}
		until := min(next, f.To+attributionWindow)
		if f.Invalid == "" && f.To+afterWindow > length {
			f.Invalid = "the run ended too soon after it"
		}
		e := Effect{
			Injection: f, Outage: longestGap(ended, f.From, until), Before: measureWindow(due, ended, f.From-beforeWindow, f.From),
			During: measureWindow(due, ended, f.From, f.To), After: measureWindow(due, ended, f.To, min(f.To+afterWindow, until)),
		}
		e.measureViolations(affectedTransactions(due, f.From, next, until), until, level)
		all.List = append(all.List, e)
	}
	return all
}

// longestGap returns the longest time without a transaction that succeeded.
func longestGap(ended outcomes, from, until time.Duration) (gap time.Duration) {
	last := from
	for _, o := range ended.between(from, until) {
		if !o.failed {
			gap, last = max(gap, o.end-last), o.end
		}
	}
	return max(gap, until-last)
}

// affectedTransactions returns the transactions that a fault can affect: those due in [from, until), and those still
// running at its start, from. It leaves out those that run into the next fault, which starts at next.
func affectedTransactions(due outcomes, from, next, until time.Duration) (all []outcome) {
	for _, o := range due.between(from-beforeWindow, until) {
		if o.due >= next-beforeWindow && o.end >= next || o.due < from && o.end < from {
			continue // attributed to the next fault, or finished before this one
		}
		all = append(all, o)
	}
	return all
}

// measureViolations counts the transactions that the fault affected and the seconds that violate the level, and finds
// the recovery time.
func (e *Effect) measureViolations(all []outcome, until time.Duration, level Level) {
	type second struct{ begun, beyond int }
	seconds := make([]second, max(until-e.From, 0)/time.Second+1)
	at := func(o outcome) *second { return &seconds[max(o.due-e.From, 0)/time.Second] }
	violates := func(o outcome) bool { return o.failed || o.end-o.due > level.Limit }
	for _, o := range all {
		e.Begun++
		at(o).begun++
		if violates(o) {
			at(o).beyond++
		}
		if o.failed {
			e.Failed++
		}
		if o.unknown {
			e.Unknown++
		}
	}
	misses := func(s *second) bool { return float64(s.beyond) > level.Share*float64(s.begun) }
	for i := range seconds {
		if misses(&seconds[i]) {
			e.Missed += time.Second
		}
	}
	for _, o := range all {
		if violates(o) && misses(at(o)) {
			e.Recovery = max(e.Recovery, o.end-e.To)
		}
	}
}

// measureWindow returns the throughput and the latency in the interval [from, to).
func measureWindow(due, ended outcomes, from, to time.Duration) (w Window) {
	done := 0
	for _, o := range ended.between(from, to) {
		if !o.failed {
			done++
		}
	}
	var latency measure.Histogram
	for _, o := range due.between(from, to) {
		if !o.failed {
			latency.Record(o.end - o.due)
		}
	}
	w.Rate = float64(done) / max((to-from).Seconds(), 1e-9)
	w.Max = latency.Max()
	if latency.Count() >= measure.MinCount(0.99) {
		w.P99 = latency.Quantile(0.99)
	}
	return w
}
