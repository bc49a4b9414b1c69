package liveindex

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// Evidence compares the application's statements before and after a build.
type Evidence struct {
	// Scans are those of the index. On PhantomDB they are those at the node of the address.
	Scans float64 `json:"scans"`
	// Net is the change of the time for a fixed mix: the table's writes, and the other statements that have clearly changed.
	Net *paired.Change `json:"net_change,omitempty"`
	// Drift is the median change of the statements on other tables, 0 if there are none.
	Drift float64 `json:"drift"`
	// Statements are those on the table, by the time that they gain or lose, the most first.
	Statements []Effect `json:"statements"`
}

// An Effect is the mean time of a statement's calls without and with an index.
type Effect struct {
	Text        string        `json:"text"`
	Writes      bool          `json:"writes"`
	CallsBefore float64       `json:"calls_before"`
	CallsAfter  float64       `json:"calls_after"`
	Before      time.Duration `json:"before_ns"`
	After       time.Duration `json:"after_ns"`
	Change      paired.Change `json:"change"`
}

// A verdict is the result of a comparison.
type verdict int

const (
	undecided verdict = iota // a longer watch may decide
	helps
	useless
)

const (
	// A statement is compared if both windows have minCalls of it, in minBatches or more.
	minCalls, minBatches = 10, 3
	// minEffect is the least change of a statement that counts, as the logarithm of a ratio. Plans and caches alone vary by that.
	minEffect = 0.1
	// minCoverage is the share of the table's time before the build whose statements must run after it too. A statement that has begun
	// to time out vanishes from the view.
	minCoverage = 0.5
	// minVanishedCalls are so many expected calls that chance does not explain fewer than minCalls.
	minVanishedCalls = 4 * minCalls
	// maxCorrelation bounds the estimate for neighbouring batches. Beyond it they only show a trend.
	maxCorrelation = 0.6
	// An undecided index is watched for up to maxWindows.
	maxWindows = 3
	// maxEffects bounds Evidence.Statements.
	maxEffects = 20
)

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}

func (s *series) isFrequent() bool {
	return s != nil && sum(s.Calls) >= minCalls && len(slices.DeleteFunc(slices.Clone(s.Calls), func(n float64) bool { return n == 0 })) >= minBatches
}

func (s *series) isOnTable() bool { return s.Role == reader || s.Role == writer }

// mean returns the milliseconds of a call, without one batch unless that is negative. It is above 0.
func (s *series) mean(omitted int) float64 {
	calls, milliseconds := sum(s.Calls), sum(s.Milliseconds)
	if omitted >= 0 {
		calls -= s.Calls[omitted]
		milliseconds -= s.Milliseconds[omitted]
	}
	return max(milliseconds/calls, 1e-6)
}

// winsorized returns a series whose slowest tenth of the batches has the mean of the next slowest. One stall of the server would
// otherwise outweigh all other calls of a fast statement.
func (s *series) winsorized() *series {
	var means []float64
	for i, calls := range s.Calls {
		if calls > 0 {
			means = append(means, s.Milliseconds[i]/calls)
		}
	}
	slices.Sort(means)
	limit := means[len(means)-1-(len(means)+5)/10]
	c := *s
	c.Milliseconds = slices.Clone(s.Milliseconds)
	for i, calls := range s.Calls {
		c.Milliseconds[i] = min(c.Milliseconds[i], limit*calls)
	}
	return &c
}

// hasTraffic reports whether some statement on the table is frequent enough for a verdict.
func (w *window) hasTraffic() bool {
	for _, s := range w.Statements {
		if s.isOnTable() && s.isFrequent() {
			return true
		}
	}
	return false
}

// A match is a statement in both windows, with its weight in the fixed mix.
type match struct {
	before, after *series
	weight        float64
}

// savedTime is in milliseconds, and negative for a loss.
func (m match) savedTime() float64 { return m.weight * (m.before.mean(-1) - m.after.mean(-1)) }

// logChange estimates the logarithm of the ratio between the times that a mix takes after and before, with Welch's interval. Both sides
// have the same weights, so a change of the traffic is no effect. Some batches lack some statements, so the jackknife's pseudo-values stand
// for the batches.
func logChange(mix ...match) statistics.Estimate {
	estimate := func(side func(match) *series) (center, variance, degrees float64) {
		logTime := func(omitted int) float64 {
			total := 0.0
			for _, m := range mix {
				total += m.weight * side(m).mean(omitted)
			}
			return math.Log(total)
		}
		values := make([]float64, len(side(mix[0]).Calls))
		n := float64(len(values))
		for batch := range values {
			values[batch] = -(n - 1) * logTime(batch) // without the term that all share
		}
		mean, deviation := statistics.Mean(values), max(statistics.StdDev(values), 1e-9)
		for batch := range values {
			values[batch] -= mean
		}
		independent := n * statistics.IndependentShare(min(statistics.Autocorrelation(values), maxCorrelation))
		return logTime(-1), deviation * deviation / independent, max(independent-1, 2)
	}
	before, varianceBefore, degreesBefore := estimate(func(m match) *series { return m.before })
	after, varianceAfter, degreesAfter := estimate(func(m match) *series { return m.after })
	variance := varianceBefore + varianceAfter
	degrees := variance * variance / (varianceBefore*varianceBefore/degreesBefore + varianceAfter*varianceAfter/degreesAfter)
	half := statistics.Student(paired.Confidence, degrees) * math.Sqrt(variance)
	return statistics.Estimate{Center: after - before, Low: after - before - half, High: after - before + half}
}

func changeOf(e statistics.Estimate) paired.Change {
	return paired.Change{Mean: math.Expm1(e.Center), Low: math.Expm1(e.Low), High: math.Expm1(e.High)}
}

// compare judges an index by the windows before and after its build.
func compare(before, after *window, u use) (_ verdict, reason string, _ *Evidence) {
	// 1. Match the statements that are frequent in both windows.
	var onTable, commits []match
	var drifts []float64
	var tableTime, matchedTime, tableWrites, otherWrites float64
	var callsBefore, callsAfter, mostVanished float64
	for _, key := range slices.Sorted(maps.Keys(before.Statements)) {
		m := match{before: before.Statements[key], after: after.Statements[key]}
		if m.before.isOnTable() && m.before.isFrequent() {
			tableTime += sum(m.before.Milliseconds)
		}
		if m.before.isOnTable() && m.before.isFrequent() && !m.after.isFrequent() {
			mostVanished = max(mostVanished, sum(m.before.Calls))
		}
		if !m.before.isFrequent() || !m.after.isFrequent() {
			continue
		}
		callsBefore += sum(m.before.Calls)
		callsAfter += sum(m.after.Calls)
		if m.before.isOnTable() {
			matchedTime += sum(m.before.Milliseconds)
		}
		m = match{before: m.before.winsorized(), after: m.after.winsorized(), weight: sum(m.before.Calls) + sum(m.after.Calls)}
		switch {
		case m.before.isOnTable():
			onTable = append(onTable, m)
		case m.before.Role == committer:
			commits = append(commits, m)
		default:
			drifts = append(drifts, math.Log(m.after.mean(-1)/m.before.mean(-1)))
		}
		switch m.before.Role {
		case writer:
			tableWrites += m.weight
		case otherWriter:
			otherWrites += m.weight
		default:
		}
	}
	e := &Evidence{Statements: []Effect{}}
	if len(onTable) == 0 || matchedTime < minCoverage*tableTime {
		return undecided, "too few of the table's statements ran again after the build", e
	}
	// The index may have given a statement a plan that times out. Its expected calls follow the others, but do not rise with a faster one.
	if u != unused && mostVanished*min(callsAfter/callsBefore, float64(after.Batches)/float64(before.Batches)) >= minVanishedCalls {
		return undecided, "a frequent statement of the table has not succeeded since the build", e
	}

	// 2. A statement has changed if its interval lies beyond both no change and the drift of the server.
	drift := 0.0
	if len(drifts) > 0 {
		drift = slices.Sorted(slices.Values(drifts))[len(drifts)/2]
	}
	e.Drift = math.Expm1(drift)
	gainLimit, lossLimit := min(drift, 0), max(drift, 0)
	minGain := minEffect
	if u == maybeUsed { // the times alone must then show that a plan has changed
		minGain = math.Ln2
	}
	var mix []match
	var hasGain, mayGain, hasLoss bool
	slices.SortStableFunc(onTable, func(a, b match) int { return cmp.Compare(math.Abs(b.savedTime()), math.Abs(a.savedTime())) })
	for _, m := range onTable {
		change := logChange(m)
		isFaster, isSlower := change.High < gainLimit-minGain, change.Low > lossLimit+minEffect
		hasGain = hasGain || isFaster
		hasLoss = hasLoss || isSlower
		mayGain = mayGain || change.Center < gainLimit-minEffect
		if isFaster || isSlower || m.before.Role == writer { // the noise of frequent lookups would hide the rest
			mix = append(mix, m)
		}
		if len(e.Statements) < maxEffects {
			e.Statements = append(e.Statements, Effect{
				Text: m.before.Text, Writes: m.before.Role == writer, CallsBefore: sum(m.before.Calls), CallsAfter: sum(m.after.Calls),
				Before: time.Duration(1e6 * m.before.mean(-1)), After: time.Duration(1e6 * m.after.mean(-1)), Change: changeOf(change),
			})
		}
	}
	if tableWrites > 0 {
		for _, m := range commits {
			m.weight *= tableWrites / (tableWrites + otherWrites)
			mix = append(mix, m)
			hasLoss = hasLoss || logChange(m).Low > lossLimit+minEffect
		}
	}

	// 3. The gains must outweigh the losses and the cost to the writes. In the end, the mere noise of the writes does not count against it.
	isLast := after.Batches >= maxWindows*batches
	var net statistics.Estimate
	if len(mix) > 0 {
		net = logChange(mix...)
		e.Net = new(changeOf(net))
	}
	switch {
	case u == unused:
		return useless, "the application's statements do not use it", e
	case net.Low > lossLimit:
		return useless, fmt.Sprintf("the statements that it affects take more time: %v", e.Net), e
	case hasGain && net.High < 0 && net.Center < gainLimit:
		return helps, fmt.Sprintf("the statements that it affects take less time: %v", e.Net), e
	case hasGain && isLast && !hasLoss && net.Center < gainLimit:
		return helps, fmt.Sprintf("a statement is faster, and none is slower; with the writes: %v", e.Net), e
	case hasGain:
		return undecided, fmt.Sprintf("its gain does not clearly outweigh its cost: %v", e.Net), e
	case mayGain:
		return undecided, "the statements vary too much to show a gain", e
	}
	return useless, "no statement of the application is faster with it", e
}
