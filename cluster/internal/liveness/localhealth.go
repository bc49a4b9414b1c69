package liveness

import (
	"slices"
	"time"
)

// Multiplier returns the local health multiplier, by which timeouts and tolerated silence grow. It
// is 1 while the observer is healthy.
func (d *Detector) Multiplier() float64 { return d.multiplier }

// updateLocalHealth compares the time since the last Tick with Interval. A late Tick means that the
// observer was paused or overloaded: the multiplier grows, and the pause counts neither as silence
// nor towards a timeout. After a punctual Tick the multiplier decays towards 1, unless a probe awaits its probers.
func (d *Detector) updateLocalHealth(now time.Duration) {
	late := now - d.lastTick - d.o.Interval
	d.lastTick = now
	if !d.hasTicked {
		d.hasTicked, late = true, 0
	}
	if late <= d.o.Interval/2 {
		if !d.awaitsProbers() {
			d.multiplier = max(1, d.multiplier*0.95)
		}
		return
	}
	d.degradeHealth(float64(late) / float64(d.o.Interval))
	for _, w := range d.nodes {
		w.excusedSilence += late
		w.probeStart += late
		w.suspectSince += late
	}
}

// awaitsProbers reports whether some probe has no report from any prober yet. Until one arrives the
// observer may itself be unhealthy, so the multiplier does not decay.
func (d *Detector) awaitsProbers() bool {
	return slices.ContainsFunc(d.nodes, func(w *watchedNode) bool { return w.probing && w.probersAsked > 0 && w.probersAnswered == 0 })
}

// degradeHealth adds penalty to the local health multiplier, up to Options.MaxMultiplier.
func (d *Detector) degradeHealth(penalty float64) {
	d.multiplier = min(d.o.MaxMultiplier, d.multiplier+penalty)
}

// scaledTimeout returns a timeout multiplied by the local health multiplier.
func (d *Detector) scaledTimeout(t time.Duration) time.Duration {
	return time.Duration(float64(t) * d.multiplier)
}
