package lock

import "github.com/phantomdb/phantomdb/txn/id"

// A conflictPolicy implements a Policy. The table only consults it for requests that enter a queue, so an
// uncontended request costs the same under all policies. Its methods are called with Table.mu held.
type conflictPolicy interface {
	// ordersByAge reports whether queues are in the order of age instead of arrival.
	ordersByAge() bool
	// allowsWaiting reports whether a blocked request may stay in its queue.
	allowsWaiting() bool
	// resolveConflicts handles the conflicts of a blocked request. If the request must not wait, it returns an error and
	// changes nothing.
	resolveConflicts(t *Table, w *waiter) error
	// schedule grants the requests of a queue that w has just entered.
	schedule(t *Table, w *waiter)
	// waiting tells the policy that w begins to wait. Only detect acts on it: it reports the wait to Options.Blocked.
	waiting(t *Table, w *waiter)
	// recheckWaiters handles the requests that wait for an owner whose locks or requests have changed. See updateWaits and
	// removeHold.
	recheckWaiters(t *Table, o *owner)
}

var conflictPolicies = [...]conflictPolicy{WoundWait: woundWait{}, WaitDie: waitDie{}, NoWait: noWait{}, Detect: detect{}}

// firstComeFirstServed is the behaviour that the policies override.
type firstComeFirstServed struct{}

func (firstComeFirstServed) ordersByAge() bool                      { return false }
func (firstComeFirstServed) allowsWaiting() bool                    { return true }
func (firstComeFirstServed) resolveConflicts(*Table, *waiter) error { return nil }
func (firstComeFirstServed) schedule(t *Table, w *waiter)           { t.grantWaiters(w.queue) }
func (firstComeFirstServed) waiting(*Table, *waiter)                {}

// recheckWaiters resolves the conflicts of the requests for the owner's keys again, and fails those that must not wait.
func (firstComeFirstServed) recheckWaiters(t *Table, o *owner) {
	var keys []string
	for _, h := range o.holds {
		keys = append(keys, h.queue.key)
	}
	for _, key := range keys {
		q := t.keys[key]
		if q == nil {
			continue
		}
		for _, w := range q.waiting() {
			if !w.queued {
				continue
			}
			if err := t.policy.resolveConflicts(t, w); err != nil {
				t.failWait(w, err)
			}
		}
	}
}

// detect lets all requests wait, and breaks deadlocks. A node of the database uses this policy.
type detect struct{ firstComeFirstServed }

// schedule grants the requests without a conflict, then breaks the deadlocks that w closes.
func (detect) schedule(t *Table, w *waiter) {
	t.grantWaiters(w.queue)
	t.breakCycles(w.owner)
}

// waiting queues a call of Options.Blocked with the owners that w's owner waits for, for deadlocks across tables.
func (detect) waiting(t *Table, w *waiter) {
	if t.opts.Blocked != nil {
		o, q, waitsFor := w.owner, w.queue, w.owner.waitsFor()
		t.afterUnlock = append(t.afterUnlock, func() { t.opts.Blocked(o.id, q.key, waitsFor) })
	}
}

// recheckWaiters breaks the deadlocks that an owner's changed requests have closed.
func (detect) recheckWaiters(t *Table, o *owner) { t.breakCycles(o) }

type noWait struct{ firstComeFirstServed }

func (noWait) allowsWaiting() bool { return false }

type woundWait struct{ firstComeFirstServed }

func (woundWait) ordersByAge() bool { return true }

// resolveConflicts wounds younger holders. Requests ahead in the queue are older: see "Queues" in the package comment.
func (woundWait) resolveConflicts(t *Table, w *waiter) error {
	var victims []id.Key
	for _, h := range w.conflictingHolds() {
		if h.owner.prepared == 0 && w.owner.id.Compare(h.owner.id) < 0 {
			victims = append(victims, h.owner.id)
		}
	}
	for _, v := range victims {
		t.wound(v, w.owner.id, w.queue.key)
	}
	return nil
}

type waitDie struct{ firstComeFirstServed }

// resolveConflicts returns a *DieError if the request would wait for an older owner.
func (waitDie) resolveConflicts(t *Table, w *waiter) error {
	if by, dies := w.olderConflict(); dies {
		t.stats.Dies++
		return &DieError{Owner: w.owner.id, By: by, Key: w.queue.key}
	}
	return nil
}

// schedule refuses the younger, conflicting requests that w has overtaken, and then grants the requests without a conflict.
func (waitDie) schedule(t *Table, w *waiter) {
	t.refuseOvertaken(w)
	t.grantWaiters(w.queue)
}

// olderConflict returns an older owner that a request waits for. A prepared owner does not
// count, since it waits for no lock.
func (w *waiter) olderConflict() (id.Key, bool) {
	for _, h := range w.conflictingHolds() {
		if h.owner.prepared == 0 && h.owner.id.Compare(w.owner.id) < 0 {
			return h.owner.id, true
		}
	}
	for p := w.prev; p != nil; p = p.prev {
		if p.mode.Conflicts(w.mode) && p.owner.id.Compare(w.owner.id) < 0 {
			return p.owner.id, true
		}
	}
	return id.Key{}, false
}

// refuseOvertaken refuses the requests that an upgrade has overtaken in the queue, where WaitDie does not let
// them wait for it.
func (t *Table) refuseOvertaken(w *waiter) {
	for p := w.next; p != nil; {
		next := p.next
		if by := w.owner.id; p.mode.Conflicts(w.mode) && by.Compare(p.owner.id) < 0 {
			t.stats.Dies++
			t.dequeue(p)
			p.err = &DieError{Owner: p.owner.id, By: by, Key: w.queue.key}
			p.ready <- struct{}{}
			t.forgetUnusedOwner(p.owner)
		}
		p = next
	}
}
