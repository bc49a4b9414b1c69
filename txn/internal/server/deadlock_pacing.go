package server

import (
	"sync/atomic"
	"time"
)

// A probe asks about every transaction ahead of its request, so the probes of a queue cost the square of its length. Without a bound they
// take the CPUs from the lock holders, and the queue grows further. So a node whose probes keep finding nothing becomes patient: a
// request then probes only if it has not advanced for a while.

const (
	// questionDebt lets the probes of a node ask 200 questions in each second.
	questionDebt = 5 * time.Millisecond
	// freeProbeDebt delays no probe.
	freeProbeDebt = time.Second
	// maxProbePatience is the default of PostgreSQL's deadlock_timeout.
	maxProbePatience = time.Second
	// maxUnprobedWait bounds the wait of a request that advances. It may be in a deadlock while other holders of a shared lock leave.
	maxUnprobedWait = 10 * time.Second
)

// A probeDebt grows with the questions since a node has last found a deadlock, and shrinks with time.
type probeDebt struct {
	paidAt atomic.Pointer[time.Time] // nil without a debt; concurrent changes may be lost
}

func (d *probeDebt) left() time.Duration {
	if at := d.paidAt.Load(); at != nil {
		return max(time.Until(*at), 0)
	}
	return 0
}

func (d *probeDebt) addQuestion() {
	d.paidAt.Store(new(time.Now().Add(min(d.left()+questionDebt, freeProbeDebt+maxProbePatience))))
}

// forgive follows a deadlock. Where these are frequent, each delay of a probe stops several transactions.
func (d *probeDebt) forgive() { d.paidAt.Store(nil) }

// A queueProgress follows one waiting request.
type queueProgress struct {
	fewestAhead int       // only a new minimum is progress, since requests can come and go ahead of a deadlocked one
	since       time.Time // of the last progress or probe
	dueAt       time.Time // the next probe is due then, whatever the progress
}

// isProbeDue reports whether the request, which waits for that many transactions, should probe now.
func (q *queueProgress) isProbeDue(ahead int, debt *probeDebt) bool {
	now := time.Now()
	if q.since.IsZero() {
		*q = queueProgress{ahead, now, now.Add(maxUnprobedWait)}
	} else if ahead < q.fewestAhead {
		q.fewestAhead, q.since = ahead, now
	}
	if now.Sub(q.since) < debt.left()-freeProbeDebt && now.Before(q.dueAt) {
		return false
	}
	q.since, q.dueAt = now, now.Add(maxUnprobedWait)
	return true
}
