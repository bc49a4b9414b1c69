package consensus

import (
	"sync/atomic"
	"time"
)

// A watchdog detects a stalled log disk or worker. The ticker is not affected by such a stall: its
// heartbeats would keep the support of the followers for leaders that serve no requests, although a
// healthy quorum exists. Huang et al., "Gray Failure" (HotOS 2017), call this differential
// observability: the failure detector sees a healthy node, the clients do not.
//
// A stalled host sends no node heartbeats, appends, Raft heartbeats and vote requests. Support for
// it expires and other leaders take over. Its own leases end before that, as only heartbeats renew
// them. Its leaders hear from no follower and step down (Raft's CheckQuorum), which rejects the
// commands that never reached Raft. Votes and acknowledgements are still sent: they state only what
// the log has stored.
type watchdog struct {
	h       *Host
	stalled atomic.Bool

	// Owned by the ticker.
	lastCheck  time.Duration // Clock.Mono at the last check
	stallBegan time.Duration // Clock.Mono at the start of the stall
	log        stepTimer
	workers    []stepTimer
}

// A stepTimer measures how long one step has been in progress.
type stepTimer struct {
	step    uint64
	stalled time.Duration
}

// observe records the current step and returns how long it has been in progress. passed is the time
// since the last call.
func (s *stepTimer) observe(step uint64, busy bool, passed time.Duration) time.Duration {
	if !busy || s.step != step {
		s.step, s.stalled = step, 0
		return 0
	}
	s.stalled += passed
	return s.stalled
}

func newWatchdog(h *Host) *watchdog {
	return &watchdog{h: h, lastCheck: h.opts.Clock.Mono(), workers: make([]stepTimer, len(h.pool.workers))}
}

// check marks the host as stalled while one step of a log flush or of a worker lasts longer than
// Options.StallTimeout, and logs and emits each change. It runs on every tick.
//
// It adds up the time between its calls instead of comparing two times, and counts at most two
// ticks for a gap: in a process that got no processor, the worker and the flusher did not run either.
func (d *watchdog) check() {
	o := &d.h.opts
	if o.StallTimeout < 0 {
		return
	}
	now := o.Clock.Mono()
	passed := min(now-d.lastCheck, 2*o.TickInterval)
	d.lastCheck = now
	step, busy := d.h.log.Disk().Progress()
	longest, what, worker := d.log.observe(step, busy, passed), "log", -1
	for i, w := range d.h.pool.workers {
		busy := w.serving.Load() == d.h
		if held := d.workers[i].observe(w.progress.Load(), busy, passed); held > longest {
			longest, what, worker = held, "worker", i
		}
	}
	switch stalled := longest >= o.StallTimeout; {
	case stalled == d.stalled.Load():
	case stalled:
		d.stallBegan = now - longest
		d.stalled.Store(true)
		d.h.stats.stalls.Add(1)
		d.h.logger.Warn("consensus: worker or log disk stalled; heartbeats stopped", "what", what, "worker", worker, "for", longest)
		d.h.emitEvent(Event{Kind: EventStall})
	default:
		d.stalled.Store(false)
		d.h.logger.Info("consensus: stall ended; heartbeats resumed", "after", now-d.stallBegan)
		d.h.emitEvent(Event{Kind: EventResume})
	}
}
