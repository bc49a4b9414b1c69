package lock

import "github.com/phantomdb/phantomdb/txn/id"

// applyPolicy wounds younger holders under WoundWait. Under WaitDie it returns a *DieError if the request
// must not wait, and changes nothing.
func (t *Table) applyPolicy(w *waiter) error {
	switch t.opts.Policy {
	case WoundWait:
		// Requests ahead in the queue are older: see "Queues" in the package comment.
		var victims []id.Key
		for _, h := range w.conflictingHolds() {
			if h.owner.prepared == 0 && w.owner.id.Compare(h.owner.id) < 0 {
				victims = append(victims, h.owner.id)
			}
		}
		for _, v := range victims {
			t.wound(v, w.owner.id, w.queue.key)
		}
	case WaitDie:
		if by, dies := w.olderConflict(); dies {
			t.stats.Dies++
			return &DieError{Owner: w.owner.id, By: by, Key: w.queue.key}
		}
	}
	return nil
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

// reviewWaiters applies the policy again to the requests that wait for an owner whose locks or requests have
// changed. See updateWaits and removeHold.
func (t *Table) reviewWaiters(o *owner) {
	if t.opts.Policy == Detect {
		t.breakCycles(o)
		return
	}
	var keys []string
	for _, h := range o.holds {
		keys = append(keys, h.queue.key)
	}
	for _, key := range keys {
		if q := t.keys[key]; q != nil {
			for _, w := range q.waiting() {
				if !w.queued {
					continue
				}
				if err := t.applyPolicy(w); err != nil {
					t.failWait(w, err)
				}
			}
		}
	}
}

// wound aborts an owner in favour of another transaction, because their locks on key conflict.
func (t *Table) wound(who, by id.Key, key string) {
	o := t.owners[who]
	if o == nil {
		return
	}
	t.stats.Wounds++
	t.abort(o, &WoundedError{Owner: who, By: by, Key: key})
	if t.opts.Wounded != nil {
		t.afterUnlock = append(t.afterUnlock, func() { t.opts.Wounded(who, by) })
	}
}

// abort releases all pending locks of an owner, fails its requests, and stores the reason.
func (t *Table) abort(o *owner, err error) {
	t.aborted.add(o.id, err)
	var left []*queue
	for len(o.waits) > 0 {
		w := o.waits[0]
		t.dequeue(w)
		w.err = err
		if d, ok := err.(*DeadlockError); ok { //nolint:errorlint // never wrapped here
			w.err = &DeadlockError{Victim: d.Victim, Cycle: d.Cycle, Key: w.queue.key}
		}
		w.ready <- struct{}{}
		left = append(left, w.queue)
	}
	for i := len(o.holds) - 1; i >= 0; i-- {
		if h := o.holds[i]; !h.prepared {
			left = append(left, h.queue)
			t.removeHold(h)
		}
	}
	// Only now does the owner conflict with no request at any key.
	for _, q := range left {
		t.grantWaiters(q)
	}
	for _, q := range left {
		t.forgetUnusedQueue(q)
	}
	t.forgetUnusedOwner(o)
}

// pushHolders pushes the prepared owners for which a request waits.
func (t *Table) pushHolders(w *waiter) {
	for _, h := range w.conflictingHolds() {
		t.pushHolder(h, w.owner.id)
	}
}

// pushIfAwaited pushes the owner of a lock that was just prepared if a request waits for the lock.
func (t *Table) pushIfAwaited(h *hold) {
	for w := h.queue.first; w != nil; w = w.next {
		if w.owner != h.owner && w.mode.Conflicts(h.mode) {
			t.pushHolder(h, w.owner.id)
			return
		}
	}
}

// pushHolder schedules a call of Options.Push for a prepared owner, unless an earlier call covers it.
func (t *Table) pushHolder(h *hold, by id.Key) {
	o := h.owner
	older := by.Compare(o.id) < 0
	if o.prepared == 0 || o.pushed && (o.pushedByOlder || !older) || t.opts.Push == nil {
		return
	}
	o.pushed, o.pushedByOlder = true, older
	holder, key := o.id, h.queue.key
	t.afterUnlock = append(t.afterUnlock, func() { t.opts.Push(holder, key, by) })
}
