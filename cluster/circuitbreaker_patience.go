package cluster

import "time"

// maxCallPatience bounds a callPatience, and so the delay in noticing that only the link to a node has failed.
const maxCallPatience = 2 * time.Second

// patienceDecay is the time that it takes to lose a callPatience, as a multiple of that.
const patienceDecay = 8

// A callPatience is how much longer than an interval a call may run in a large cluster before its node is monitored. It is zero while calls
// are prompt. Under overload all calls are slow, and heartbeats between all pairs of nodes would add to the load. So each slow call that gets
// its answer adds an interval, until few take half of the patience. One long scan or lock wait adds little.
type callPatience struct {
	length time.Duration
	asOf   time.Time
}

// noteAnswer records that a slow call has ended without a failure.
func (p *callPatience) noteAnswer(took, interval time.Duration) {
	if took > p.length/2 {
		p.length = min(p.length+interval, maxCallPatience)
	}
}

// decay shortens the patience for the time since the last call.
func (p *callPatience) decay(now time.Time) {
	p.length = max(0, p.length-now.Sub(p.asOf)/patienceDecay)
	p.asOf = now
}
