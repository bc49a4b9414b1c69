package lock

import "github.com/phantomdb/phantomdb/txn/id"

// wound aborts the owner who in favour of the transaction by, because their locks on key conflict. It schedules a call of
// Options.Wounded.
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

// abort stores err as the reason for an owner's abort, and fails its waiting requests. It releases the owner's locks that are
// not prepared, and grants them to the next waiters.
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
