package lock

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/txn/id"
)

// request grants a lock at once and returns nil, or returns the request that waits for it, or an error. The caller holds mu,
// as for all functions below.
func (t *Table) request(who id.Key, key string, mode Mode) (*waiter, error) {
	return t.requestAs(who, key, mode, false)
}

// requestAs is request with a choice of waiter.yields.
func (t *Table) requestAs(who id.Key, key string, mode Mode, yields bool) (*waiter, error) {
	if t.closed != nil {
		return nil, t.closed
	}
	if err := t.aborted.reason(who); err != nil {
		return nil, err
	}
	o, q := t.ensureOwner(who), t.ensureQueue(key)
	own := holdOf(o, q)
	if own != nil {
		if mode = own.mode.Join(mode); mode == own.mode {
			return nil, nil
		}
	} else if t.stats.Locks+t.stats.Waiting >= t.opts.MaxLocks {
		return nil, t.overloaded(o, q)
	}
	if q.first == nil && !q.hasConflictingHold(mode, own) {
		t.grant(o, q, own, mode)
		return nil, nil
	}
	return t.enqueue(&waiter{owner: o, queue: q, mode: mode, upgrade: own != nil, yields: yields, ready: make(chan struct{}, 1), queued: true})
}

// enqueue puts a request into the queue of its key and applies the policy. Its results are those of request.
func (t *Table) enqueue(w *waiter) (*waiter, error) {
	o, q := w.owner, w.queue
	o.waits = append(o.waits, w)
	t.stats.Waiting++
	q.insertAfter(w, q.insertionPoint(w, t.policy.ordersByAge()))
	if w.blocked() {
		if !t.policy.allowsWaiting() {
			return nil, t.refuseToWait(w)
		}
		if t.stats.Waiting > t.opts.MaxWaiting {
			t.dequeue(w)
			return nil, t.overloaded(o, q)
		}
		if err := t.policy.resolveConflicts(t, w); err != nil {
			t.dequeue(w)
			t.forgetUnusedOwner(o)
			t.forgetUnusedQueue(q)
			return nil, err
		}
	}
	t.policy.schedule(t, w)
	if !w.queued {
		return nil, w.err
	}
	t.stats.Waits++
	t.pushHolders(w)
	t.policy.waiting(t, w)
	return w, nil
}

// refuseToWait removes a request that would have to wait under NoWait, pushes its prepared blockers, and returns a
// *ConflictError.
func (t *Table) refuseToWait(w *waiter) error {
	t.pushHolders(w)
	t.stats.Conflicts++
	h := w.conflictingHolds()[0] // no other request waits under NoWait, so the conflict is with a holder
	err := &ConflictError{Owner: w.owner.id, Holder: h.owner.id, Key: w.queue.key, Mode: w.mode, Held: h.mode}
	t.dequeue(w)
	t.forgetUnusedOwner(w.owner)
	t.forgetUnusedQueue(w.queue)
	return err
}

// overloaded returns an *OverloadError and removes the owner and queue if they are unused.
func (t *Table) overloaded(o *owner, q *queue) error {
	err := &OverloadError{Owner: o.id, Key: q.key, Locks: t.stats.Locks, Waiting: t.stats.Waiting}
	t.forgetUnusedOwner(o)
	t.forgetUnusedQueue(q)
	return err
}

// grant gives an owner a lock, or upgrades own, the one that it has. It checks no conflicts. It then updates the owner's
// waiting requests for the key: see updateWaits.
func (t *Table) grant(o *owner, q *queue, own *hold, mode Mode) *hold {
	t.stats.Grants++
	h := own
	if h != nil {
		t.setMode(h, h.mode.Join(mode))
	} else {
		h = t.newHold(o, q, mode)
	}
	if len(o.waits) > 0 {
		t.updateWaits(h)
	}
	return h
}

// newHold creates a hold, or reuses a free one, and links it to its owner and its queue. It checks no conflicts.
func (t *Table) newHold(o *owner, q *queue, mode Mode) (h *hold) {
	if n := len(t.freeHolds); n > 0 {
		h, t.freeHolds = t.freeHolds[n-1], t.freeHolds[:n-1]
	} else {
		h = &hold{}
	}
	*h = hold{owner: o, queue: q, mode: mode, i: len(o.holds), j: len(q.holds)}
	o.holds, q.holds = append(o.holds, h), append(q.holds, h)
	q.held[mode]++
	t.stats.Locks++
	return h
}

// setMode changes the mode of a hold, and updates its queue's counts by mode.
func (t *Table) setMode(h *hold, mode Mode) {
	h.queue.held[h.mode]--
	h.mode = mode
	h.queue.held[mode]++
}

// updateWaits updates the other requests of an owner for a key on which it has just got a lock. Requests for
// no stronger mode are granted. Where queues are in the order of arrival, the others become upgrades and move
// ahead. Otherwise requests between them would wait for the owner, and the owner for them.
func (t *Table) updateWaits(h *hold) {
	for _, w := range slices.Clone(h.owner.waits) {
		switch {
		case w.queue != h.queue:
		case w.mode.Join(h.mode) == h.mode:
			t.dequeue(w)
			w.ready <- struct{}{}
		case !t.policy.ordersByAge():
			h.queue.unlink(w)
			w.upgrade, w.mode = true, w.mode.Join(h.mode)
			h.queue.insertAfter(w, h.queue.insertionPoint(w, t.policy.ordersByAge()))
			t.toReview = append(t.toReview, h.owner.id)
		}
	}
}

// grantWaiters grants all waiting requests for a key that have no conflict.
func (t *Table) grantWaiters(q *queue) {
	for w := q.grantable(); w != nil; w = q.grantable() {
		t.dequeue(w)
		t.grant(w.owner, q, holdOf(w.owner, q), w.mode)
		w.ready <- struct{}{}
	}
}

// dequeue removes a request from its queue.
func (t *Table) dequeue(w *waiter) {
	w.queued = false
	w.queue.unlink(w)
	w.owner.removeWait(w)
	t.stats.Waiting--
}

// failWait removes a waiting request, wakes it with an error, and grants the requests that this unblocks.
func (t *Table) failWait(w *waiter, err error) {
	t.dequeue(w)
	w.err = err
	w.ready <- struct{}{}
	t.grantOrForget(w.queue)
	t.forgetUnusedOwner(w.owner)
}

// findHold returns the lock of an owner on a key, nil if it has none.
func (t *Table) findHold(who id.Key, key string) *hold {
	if o, q := t.owners[who], t.keys[key]; o != nil && q != nil {
		return holdOf(o, q)
	}
	return nil
}

// downgrade weakens a lock to mode, or releases it for mode 0, and grants the waiters that this unblocks. It has
// no effect if the lock was prepared in the meantime.
func (t *Table) downgrade(who id.Key, key string, mode Mode) {
	h := t.findHold(who, key)
	if h == nil || h.prepared {
		return
	}
	o, q := h.owner, h.queue
	if mode == 0 {
		t.removeHold(h)
	} else {
		t.setMode(h, mode)
	}
	t.grantOrForget(q)
	t.forgetUnusedOwner(o)
}

// removeHold removes a lock without granting it to waiters.
func (t *Table) removeHold(h *hold) {
	o, q := h.owner, h.queue
	last := len(o.holds) - 1
	o.holds[h.i] = o.holds[last]
	o.holds[h.i].i = h.i
	o.holds[last] = nil
	o.holds = o.holds[:last]
	last = len(q.holds) - 1
	q.holds[h.j] = q.holds[last]
	q.holds[h.j].j = h.j
	q.holds[last] = nil
	q.holds = q.holds[:last]
	q.held[h.mode]--
	t.stats.Locks--
	t.unprepare(h)
	*h = hold{}
	if len(t.freeHolds) < maxSpares {
		t.freeHolds = append(t.freeHolds, h)
	}
}

// release removes a lock, and grants its key to waiters.
func (t *Table) release(h *hold) {
	o, q := h.owner, h.queue
	t.removeHold(h)
	t.grantOrForget(q)
	t.forgetUnusedOwner(o)
}

// grantOrForget grants a key to waiters, and removes its queue if there are neither locks nor requests.
func (t *Table) grantOrForget(q *queue) {
	t.grantWaiters(q)
	t.forgetUnusedQueue(q)
}

// ensureQueue returns the queue of a key, and creates it if there is none.
func (t *Table) ensureQueue(key string) *queue {
	q := t.keys[key]
	if q != nil {
		return q
	}
	if n := len(t.freeQueues); n > 0 {
		q, t.freeQueues = t.freeQueues[n-1], t.freeQueues[:n-1]
	} else {
		q = &queue{}
	}
	q.key = key
	t.keys[key] = q
	t.mostKeys = max(t.mostKeys, len(t.keys))
	return q
}

// forgetUnusedQueue removes the queue of a key without locks and requests.
func (t *Table) forgetUnusedQueue(q *queue) {
	if len(q.holds) > 0 || q.first != nil {
		return
	}
	delete(t.keys, q.key)
	t.shrinkKeys()
	*q = queue{holds: q.holds}
	if len(t.freeQueues) < maxSpares && cap(q.holds) <= largeList {
		t.freeQueues = append(t.freeQueues, q)
	}
}

// shrinkKeys replaces the map of keys if it was once far larger. Go's maps keep their size, so after one large transaction each lookup
// would miss the CPU's cache.
func (t *Table) shrinkKeys() {
	if t.mostKeys < maxSpares || len(t.keys) > t.mostKeys/16 {
		return
	}
	keys := make(map[string]*queue, len(t.keys))
	maps.Copy(keys, t.keys) // Clone would keep the size
	t.keys, t.mostKeys = keys, len(keys)
}

// ensureOwner returns the owner of a transaction, and creates it if there is none.
func (t *Table) ensureOwner(who id.Key) *owner {
	o := t.owners[who]
	if o != nil {
		return o
	}
	if n := len(t.freeOwners); n > 0 {
		o, t.freeOwners = t.freeOwners[n-1], t.freeOwners[:n-1]
	} else {
		o = &owner{}
	}
	o.id = who
	t.owners[who] = o
	return o
}

// forgetUnusedOwner removes an owner without locks and requests.
func (t *Table) forgetUnusedOwner(o *owner) {
	if len(o.holds) > 0 || len(o.waits) > 0 {
		return
	}
	delete(t.owners, o.id)
	*o = owner{holds: o.holds, waits: o.waits}
	if cap(o.holds) > largeList {
		o.holds = nil
	}
	if len(t.freeOwners) < maxSpares {
		t.freeOwners = append(t.freeOwners, o)
	}
}

// largeList is the largest capacity of a list in a queue or owner that is kept for reuse.
const largeList = 64
