package monitor

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// To follow a call through the nodes adds about a twentieth to the instructions of a short statement. So only about samplesPerSecond calls
// of each statement are metered. The time of the others is known, and is divided like that of the recent metered ones. A statement that
// runs less often is metered each time, and so is one that has just had an outlier.

const (
	samplesPerSecond, sampleBurst = 25, 8
	maxSamplePeriod               = 1 << 12
	// staleSample is the age of the last sample from which the next call is metered, whatever the period.
	staleSample = 500 * time.Millisecond
	// mixMemory is the weight of earlier samples against the latest one.
	mixMemory = 0.95
	// A call is an outlier if it takes minOutlier, and outlierFactor times as long as the recent ones. All calls of the next outlierWatch
	// are then metered: outliers can have most of the time, and few of the samples.
	minOutlier, outlierFactor, outlierWatch = 20 * time.Millisecond, 8, 3 * time.Second
)

// A Sampler chooses the calls that are metered. Take is safe for concurrent use, and the owner's lock guards the other methods.
type Sampler struct {
	skip, period atomic.Int32 // calls until the next sample, and between two samples
	credit       float64      // samples that may be taken at once
	last         time.Duration
	watchUntil   time.Duration // like last, a Timing.End
}

// Take reports whether the next call is metered.
func (s *Sampler) Take() bool {
	if s.skip.Add(-1) >= 0 {
		return false
	}
	s.skip.Store(s.period.Load())
	return true
}

// noteSample adapts the period after a metered call.
func (s *Sampler) noteSample(now time.Duration) {
	s.credit, s.last = min(s.credit+max(now-s.last, 0).Seconds()*samplesPerSecond, sampleBurst), now
	switch period := s.period.Load(); {
	case now < s.watchUntil && s.watchUntil-now <= outlierWatch:
	case s.credit < 1: // an odd step, so that the samples do not keep step with the clients
		s.period.Store(min(period+period/2+1, maxSamplePeriod))
	case s.credit == sampleBurst:
		s.period.Store(period / 2)
		s.credit--
	default:
		s.credit--
	}
}

// meterAll makes the next calls samples.
func (s *Sampler) meterAll() {
	s.period.Store(0)
	s.skip.Store(0)
}

// A Timing is the time of a call, or of work that completes one.
type Timing struct {
	// Parts are those of Took if the call was metered, and otherwise nil.
	Parts account.Parts
	Took  time.Duration
	// Backlog is how long its request had waited in the socket before.
	Backlog time.Duration
	// LockWait is the known part of Took if the call was not metered.
	LockWait time.Duration
	Node     uint64        // of its client
	End      time.Duration // since 1970; a step of the clock only changes when the next sample is taken
}

// A sampledAccount is the account of a statement.
type sampledAccount struct {
	Sampler
	parts account.Parts
	// mix has the recent samples, and samples their weight.
	mix     account.Parts
	samples float64
	// unmetered and backlog are yet to be added to parts.
	unmetered, backlog time.Duration
	node               uint64
}

func (a *sampledAccount) add(t *Timing) {
	a.backlog, a.node = a.backlog+t.Backlog, t.Node
	isOutlier := t.Took >= minOutlier && a.samples > 0 && float64(t.Took) >= outlierFactor*float64(a.mix.Total())/a.samples
	if isOutlier {
		a.watchUntil = t.End + outlierWatch
		a.meterAll()
	}
	switch {
	case t.Parts != nil:
		a.parts = a.parts.AddAll(t.Parts)
		if isOutlier { // the unmetered calls before it were not like it
			a.settle()
		}
		for i := range a.mix {
			a.mix[i].Time = time.Duration(float64(a.mix[i].Time) * mixMemory)
		}
		a.mix, a.samples = a.mix.AddAll(t.Parts), a.samples*mixMemory+1
		a.settle()
		a.noteSample(t.End)
	case isOutlier:
		locked := min(t.LockWait, t.Took)
		a.parts, a.unmetered = a.parts.Add(account.Locks, a.likelyLeaseholder(), locked), a.unmetered+t.Took-locked
	default:
		a.unmetered += t.Took
		if (t.End - a.last).Abs() > staleSample {
			a.meterAll()
		}
	}
}

// likelyLeaseholder returns the other node that has most of the recent time, or this one.
func (a *sampledAccount) likelyLeaseholder() uint64 {
	var most account.Part
	for _, p := range a.mix {
		if p.Node != a.node && p.Time > most.Time {
			most = p
		}
	}
	return cmp.Or(most.Node, a.node)
}

// settle divides the unmetered time, and returns all parts.
func (a *sampledAccount) settle() account.Parts {
	if total := a.mix.Total(); total > 0 {
		a.parts = a.parts.AddScaled(a.mix, float64(a.unmetered)/float64(total))
	} else {
		a.parts = a.parts.Add(account.Running, a.node, a.unmetered)
	}
	a.parts, a.unmetered, a.backlog = a.parts.Add(account.CPUWait, a.node, a.backlog), 0, 0
	return a.parts
}
