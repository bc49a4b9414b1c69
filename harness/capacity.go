package harness

import (
	"cmp"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A CapacityResult is the result of Capacity.
type CapacityResult struct {
	Result // of the step that confirmed the rate

	// Rate is the highest rate, in operations per second, at which the system was confirmed to meet the service
	// level; 0 if there is none.
	Rate float64
	// Limit is the lowest rate at which the system did not meet it, +Inf if there is none. The capacity is between
	// Rate and Limit.
	Limit float64
	// Broke is the part of the service level that was not met at Limit.
	Broke string
	// Steps is the number of steps, including the confirming ones.
	Steps int
	// Confirms is the number of confirming steps: more than 1 if the first rate was too high.
	Confirms int
}

const (
	// bracketRatio is the ratio of Limit to Rate at which the search ends.
	bracketRatio = 1.05
	// maxSteps bounds a search: from any start, ten doublings and as many
	// halvings of the interval.
	maxSteps = 24
	// Shares of the requested length: of a step (unless that is too short for the service level), of all steps of the
	// search, and of a confirming step.
	stepShare    = 1.0 / 16
	searchShare  = 0.45
	confirmShare = 0.5
	// sliceLimits is the minimum length of a slice of the confirming step, in multiples of the latency limit, so that
	// a burst falls into one or two slices.
	sliceLimits = 10
)

// confirmFractions has the fractions of the found rate that are tried until one is confirmed. The found rate may be too high,
// because the short steps of the search miss rare events. There are few tries, because each one can succeed by
// chance, with a probability of 1 %.
var confirmFractions = [...]float64{1, 0.92, 0.7}

// Capacity searches the highest rate of Poisson arrivals that op can serve within a service level. It reports the
// rate on the line of b as capacity-ops/s, and the lowest rate that violates the service level as
// capacity-limit-ops/s. The other values are those of the confirming step at the found rate, because the best of many
// noisy steps would be too good.
//
// The search begins at half of the throughput of s.Clients in a closed loop. It doubles or halves the rate until one
// rate meets the service level and another one does not, and then bisects. A step is judged by the distribution of
// slow operations over its time, because they occur in bursts. An undecided step is repeated once, and then limits
// the search without counting as a violation.
//
// The found rate is confirmed by a step of half the length, which includes rarer events. If that fails, 0.92 and then
// 0.7 of the rate are tried, but no further ones, as one of many tries would succeed by chance. If all fail, the line
// has the values of the last one and no capacity. The unit confirms is the number of these steps.
//
// Under -benchtime, a length applies to the whole search, which can take up to twice as long if the first rate is not
// confirmed; a number of operations applies to each step. A confirming step must take at least 200 times the latency
// limit; otherwise the line has no capacity. The reason of a violation is printed on standard error.
//
// s.Clients bounds the concurrent operations, and should be well above the product of rate and latency. s.Schedule
// must be nil. Otherwise Capacity is like Run.
func Capacity(b *testing.B, s Spec, slo SLO, op Op) CapacityResult {
	b.Helper()
	if s.Schedule != nil {
		b.Fatalf("harness: capacity: schedule %v: want none, the search sets the rate", s.Schedule)
	}
	s.Schedule, s.Overload = load.Poisson(1), true
	if err := firstError(slo.validate(), s.validate()); err != nil {
		b.Fatal(err)
	}
	t := newTrial(b, &s, op)
	defer t.stopClients()
	x := &capacitySearch{trial: t, slo: slo, arrivals: poisson, limit: math.Inf(1), lowestUnproven: math.Inf(1)}
	x.run()
	t.stopClients()
	t.failIfBroken()
	return x.report()
}

func poisson(rate float64) load.Schedule { return load.Poisson(rate) }

// A capacitySearch finds the capacity of a system: the highest arrival rate at which it meets a service level.
type capacitySearch struct {
	*trial
	slo      SLO
	arrivals func(rate float64) load.Schedule
	began    measure.Clock

	// Invariant: rate < lowestUnproven <= limit.
	rate           float64 // the highest rate that met the level; 0 means none yet
	lowestUnproven float64 // the lowest rate that was not shown to meet it
	limit          float64 // the lowest rate that violated the level
	violation      string  // why it violated the level
	contradiction  string  // why the results of the last step are invalid, "" if they are valid

	steps          int
	confirms       int
	passes         int    // steps that were done twice count double
	unconfirmedWhy string // why the last confirming step failed
}

// run runs the whole search within the first iteration of b.Loop, as an open loop does.
func (x *capacitySearch) run() {
	done := false
	for x.b.Loop() {
		if done {
			continue
		}
		done = true
		x.began = measure.StartClock()
		start := x.warmUpRate()
		x.bisect(start)
		x.confirm()
		if x.count == 0 {
			// b.Loop would fill the remaining time with further iterations.
			pace.New(x.began, reportProgress).Until(x.length)
		}
	}
	x.b.N = max(x.ops, 1) //nolint:staticcheck // the loop is over: from here on it is the number on the line
}

// warmUpRate warms up the system in a closed loop, and returns half of the rate that the clients reached, from
// which the search starts.
func (x *capacitySearch) warmUpRate() float64 {
	begin := time.Now()
	x.clients.warmUp(x.spec.Warmup, x.count, x.length)
	x.failIfBroken()
	rate := float64(x.clients.totalOps()) / max(time.Since(begin).Seconds(), 1e-6)
	return min(max(rate/2, 1), maxOffered)
}

// maxOffered bounds the rate, in operations per second. The load generator itself is the bottleneck beyond it.
const maxOffered = 1e6

// bisect doubles or halves the rate until the capacity lies between two measured rates, then narrows the interval at its
// geometric mean. It ends when the interval is narrow enough, when time or steps run out, when the rate leaves the range
// from 1 to maxOffered, when a worker is lost, or when a step has too few operations before any rate has met the level.
func (x *capacitySearch) bisect(rate float64) {
	for x.steps < maxSteps && x.hasTime() {
		enough := x.measureStep(rate)
		switch {
		case x.clients.hasLostWorker() || !enough && x.rate == 0:
			return
		case x.rate == 0:
			rate = x.lowestUnproven / 2
		case math.IsInf(x.lowestUnproven, 1):
			if rate = 2 * x.rate; rate > maxOffered {
				return
			}
		case x.lowestUnproven/x.rate <= bracketRatio:
			return
		default:
			rate = math.Sqrt(x.rate * x.lowestUnproven)
		}
		if rate < 1 {
			return
		}
	}
}

// hasTime reports whether there is time for another step of the bisection. The rest of the run is reserved for confirm. With
// a fixed number of operations there is always time.
func (x *capacitySearch) hasTime() bool {
	return x.count > 0 || x.began.Now() < time.Duration(searchShare*float64(x.length))
}

// confirm measures the rate that the bisection found in a longer run. If the service level is not met, it tries lower rates.
// x.rate is then the confirmed rate. It is 0 if none was confirmed, or if the run is too short for a verdict.
func (x *capacitySearch) confirm() {
	found := x.rate
	x.rate = 0 // until shown again
	for _, part := range confirmFractions {
		if found == 0 || x.clients.hasLostWorker() {
			return
		}
		rate := found * part
		window := time.Duration(confirmShare * float64(x.length))
		if x.count > 0 {
			window = load.Length(x.arrivals(rate), x.count)
		}
		x.steps++
		x.confirms++
		_, o, why := x.judgeRate(rate, window, slo.Certain)
		x.unconfirmedWhy = why
		if least := slo.Slices * sliceLimits * x.slo.Latency; window < least {
			x.unconfirmedWhy = fmt.Sprintf("a confirming step of %v is too short: want %v, and a -benchtime of %v", window, least, 2*least)
			return
		}
		if x.contradiction != "" {
			o = verdict.Undecided
		}
		if x.updateBracket(rate, o, why); o == verdict.Pass {
			return
		}
	}
}

// measureStep runs one step of the bisection and updates the bracket. It returns false if the step had too few operations
// for a verdict.
//
// A step is repeated once if its figures contradict each other, or if it is undecided and there is time. A step that meets
// the level counts even if the load generator was late, because that only adds to the latencies.
func (x *capacitySearch) measureStep(rate float64) (enough bool) {
	x.steps++
	// Twice the time of the minimum number of operations, if the budget allows.
	needed := time.Duration(2 * float64(x.slo.level().MinOperations()) / rate * float64(time.Second))
	window := max(time.Duration(stepShare*float64(x.length)), min(needed, x.length/4))
	if x.count > 0 {
		window = load.Length(x.arrivals(rate), x.count)
	}
	l, o, why := x.judgeRate(rate, window, slo.Likely)
	if x.contradiction != "" || o == verdict.Undecided && x.hasTime() {
		l, o, why = x.judgeRate(rate, window, slo.Likely)
	}
	if x.contradiction != "" {
		o = verdict.Undecided
	}
	x.updateBracket(rate, o, why)
	return o != verdict.Undecided || l.Total() >= x.slo.level().MinOperations()
}

// judgeRate runs arrivals at a rate for a window, and judges the service level. It sets x.contradiction if the figures
// contradict each other. A rate that saturates the system is broken, whatever its latencies are.
func (x *capacitySearch) judgeRate(rate float64, window time.Duration, c slo.Confidence) (l *slo.Counter, o verdict.Limit, why string) {
	l, overflow := x.measureRate(rate, window)
	o, why = l.Judge(math.MaxInt64, c)
	if saturation := x.saturationReason(overflow); saturation != "" {
		o, why = verdict.Miss, saturation
	}
	k := x.passStats()
	x.contradiction = ""
	if k.ops >= minCheckedOps {
		x.contradiction = k.checkLittlesLaw()
	}
	if x.contradiction == "" && o != verdict.Pass && k.ops >= minCheckedOps {
		// The generator's lag matters relative to the latency limit.
		k.mean, k.p99 = float64(x.slo.Latency), x.slo.Latency
		x.contradiction = k.checkGeneratorLag()
	}
	return l, o, why
}

// measureRate runs arrivals at a rate until the window ends or the service level is certainly broken, and returns the counts
// of late and failed operations. It also stops, and returns overflow, if more operations queue than in a stable system.
func (x *capacitySearch) measureRate(rate float64, window time.Duration) (l *slo.Counter, overflow bool) {
	x.spec.Schedule = x.arrivals(rate)
	// A backlog that takes ten times the limit to drain means saturation.
	queue := int64(x.spec.Clients) + int64(rate*(10*x.slo.Latency+100*time.Millisecond).Seconds())
	x.start()
	begin := x.clients.clock.Now()
	l = slo.NewCounter(x.slo.level(), x.slo.Errors, begin, window, rate)
	for _, m := range x.clients.workers {
		m.open.slo = l
	}
	nextCheck := l.SliceLength()
	x.trial.openPass = x.clients.generateArrivals(x.spec.Schedule, x.spec.Seed+uint64(x.passes), x.count, window, func(now, _ time.Duration) bool {
		if overflow = x.clients.pending.Load() > queue; overflow || now < nextCheck {
			return overflow
		}
		nextCheck += l.SliceLength()
		o, _ := l.Judge(begin+now, slo.Certain)
		return o == verdict.Miss
	})
	x.passes++
	x.ops = x.trial.openPass.offered
	x.stop()
	x.elapsed = x.trial.openPass.elapsed
	return l, overflow
}

// saturationReason returns why the system did not keep up with the arrivals, or "" if it did. Without an overflow, it also
// returns "" for a pass with fewer than minCheckedOps operations.
func (x *capacitySearch) saturationReason(overflow bool) string {
	r := &x.trial.openPass
	if overflow {
		return fmt.Sprintf("saturated: %d operations waited", r.backlog)
	}
	k := x.passStats()
	k.overload, k.truncated = false, false
	if k.ops < minCheckedOps {
		return ""
	}
	return k.checkSaturation()
}

// updateBracket moves the lower or the upper end of the bracket, according to the verdict on a rate.
func (x *capacitySearch) updateBracket(rate float64, o verdict.Limit, why string) {
	switch o {
	case verdict.Pass:
		x.rate = max(x.rate, rate)
	case verdict.Miss:
		if rate < x.limit {
			x.limit, x.violation = rate, why
		}
		fallthrough
	default:
		x.lowestUnproven = min(x.lowestUnproven, rate)
	}
}

// report prints the benchmark line and a remark on the capacity, and returns the result of the search. If no rate was
// confirmed and the last step's figures contradict each other, it marks the result as invalid instead.
func (x *capacitySearch) report() CapacityResult {
	r := CapacityResult{Result: x.result(), Rate: x.rate, Limit: x.limit, Broke: x.violation, Steps: x.steps, Confirms: x.confirms}
	if r.Rate == 0 && x.contradiction != "" {
		r.Invalid = x.contradiction
		markInvalid(x.b, x.meter, x.contradiction)
		return r
	}
	r.Invalid = "" // failed steps do not invalidate the result
	x.b.ReportMetric(float64(x.steps), "steps")
	x.b.ReportMetric(float64(x.confirms), "confirms")
	if r.Ops == 0 {
		x.b.ReportMetric(0, "ns/op") // 0 omits the unit
	} else {
		r.Result.report(x.b, x.trial)
	}
	if r.Rate == 0 {
		pendingOutput.remark(fmt.Sprintf("# capacity %s: no rate was shown to meet %v in %d steps%s", x.b.Name(), x.slo, x.steps, reasonSuffix(cmp.Or(x.unconfirmedWhy, r.Broke))))
		return r
	}
	x.b.ReportMetric(r.Rate, "capacity-ops/s")
	if math.IsInf(r.Limit, 1) {
		pendingOutput.remark(fmt.Sprintf("# capacity %s: %s/s meet %v, and no rate violated it", x.b.Name(), textfmt.Digits(r.Rate, 4), x.slo))
		return r
	}
	x.b.ReportMetric(r.Limit, "capacity-limit-ops/s")
	pendingOutput.remark(fmt.Sprintf("# capacity %s: %s/s meet %v, %s/s do not%s", x.b.Name(), textfmt.Digits(r.Rate, 4), x.slo, textfmt.Digits(r.Limit, 4), reasonSuffix(r.Broke)))
	return r
}

// reasonSuffix formats a reason to follow a message, "" if there is none.
func reasonSuffix(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}
