package liveness

import (
	"cmp"
	"fmt"
	"time"
)

// Options configures a Detector. A zero field selects its default.
type Options struct {
	// Interval is how often each node sends a heartbeat and the driver calls Tick. Default: 50 ms.
	Interval time.Duration
	// Phi is the suspicion level at which a silent node is probed. Default: 8.
	Phi float64
	// Probes is how many other nodes are asked to probe a silent one. Default: 3.
	Probes int
	// ProbeTimeout is how long the detector waits for the results of a probe. Default: 2 Intervals.
	ProbeTimeout time.Duration
	// SuspectFor is how long a suspect node has to refute the suspicion. Default: 8 Intervals.
	SuspectFor time.Duration
	// Grace is how long after its start the detector declares no node suspect or dead. Default: 10
	// Intervals.
	Grace time.Duration
	// MaxMultiplier bounds the local health multiplier. Default: 8.
	MaxMultiplier float64
	// Window is how many intervals between heartbeats are kept per node. Default: 64.
	Window int
	// MinDeviation is the lower bound of the standard deviation of those intervals. Default: a
	// quarter of Interval.
	MinDeviation time.Duration
	// Seed seeds the random choice of probers.
	Seed uint64
	_    struct{}
}

// withDefaults returns o with its defaults filled in, or an error if an option is out of range.
func (o Options) withDefaults() (Options, error) {
	o.Interval = cmp.Or(o.Interval, 50*time.Millisecond)
	o.Phi = cmp.Or(o.Phi, 8)
	o.Probes, o.Window = cmp.Or(o.Probes, 3), cmp.Or(o.Window, 64)
	o.ProbeTimeout = cmp.Or(o.ProbeTimeout, 2*o.Interval)
	o.SuspectFor, o.Grace = cmp.Or(o.SuspectFor, 8*o.Interval), cmp.Or(o.Grace, 10*o.Interval)
	o.MaxMultiplier = cmp.Or(o.MaxMultiplier, 8)
	o.MinDeviation = cmp.Or(o.MinDeviation, o.Interval/4)
	for _, c := range []struct {
		ok   bool
		what string
		got  any
	}{
		{o.Interval > 0, "Interval", o.Interval}, {o.ProbeTimeout > 0, "ProbeTimeout", o.ProbeTimeout},
		{o.SuspectFor > 0, "SuspectFor", o.SuspectFor}, {o.Grace > 0, "Grace", o.Grace},
		{o.MinDeviation > 0, "MinDeviation", o.MinDeviation}, {o.Phi > 0, "Phi", o.Phi},
		{o.Probes > 0, "Probes", o.Probes}, {o.Window > 0, "Window", o.Window},
	} {
		if !c.ok {
			return o, fmt.Errorf("liveness: option %s is %v, expected more than 0", c.what, c.got)
		}
	}
	if o.MaxMultiplier < 1 {
		return o, fmt.Errorf("liveness: option MaxMultiplier is %v, expected 1 or more", o.MaxMultiplier)
	}
	return o, nil
}
