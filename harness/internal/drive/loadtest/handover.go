package loadtest

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
)

// A handover passes operations from the generator to clients ahead of their due time. The generator wakes up late, and the client
// needs to be woken too: together 50 to 130 us on an idle machine, a quarter of a read by key. So the generator begins early, by a
// lead that follows these delays, and the client polls the clock for the rest.
type handover struct {
	lead atomic.Int64 // in ns

	// Owned by the generator.
	waiter  *pace.Waiter
	lastDue time.Duration
}

const (
	// A late client raises the lead by twice as much as an early one lowers it, so it settles where two of three are early.
	leadRise, leadFall = 4 * time.Microsecond, 2 * time.Microsecond
	maxLead            = 250 * time.Microsecond
	// gapsPerLead bounds polling to an eighth of one CPU: the lead is at most that part of the time between two operations.
	gapsPerLead = 8
	// uninterruptibleWait is how long before an operation is due the generator can no longer be interrupted.
	uninterruptibleWait = 10 * time.Millisecond
)

// awaitArrival makes the generator wait until it is time to queue an operation. It returns false if ctx has ended.
func (r *run) awaitArrival(ctx context.Context, due time.Duration) (arrival, bool) {
	h := &r.handover
	if !pace.Sleep(ctx, due-uninterruptibleWait-r.clock.Now()) {
		return arrival{}, false
	}
	lead := min(time.Duration(h.lead.Load()), max(due-h.lastDue, 0)/gapsPerLead)
	h.lastDue = due
	return arrival{due: due, offered: max(h.waiter.Until(due-lead), due)}, true
}

// awaitDue makes a client wait until its operation is due, adapts the lead, and returns the time.
func (c *client) awaitDue(due time.Duration) time.Duration {
	lead, now := &c.handover.lead, c.clock.Now()
	switch {
	case now < due:
		lead.Store(max(lead.Load()-int64(leadFall), 0)) // a lost update does no harm
		return pace.New(c.clock, nil).Until(due)
	case now > due && c.idleSince < due-maxLead: // otherwise its previous operation has delayed it
		lead.Store(min(lead.Load()+int64(leadRise), int64(maxLead)))
	}
	return now
}
