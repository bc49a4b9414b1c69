package lock

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/id"
)

// Options configures a Table. A zero field selects its default.
type Options struct {
	// Policy decides which of two conflicting transactions continues. Default: WoundWait.
	Policy Policy
	// MaxLocks bounds the number of locks and waiting requests. Restore may exceed it. A lock takes about 300 bytes and
	// its key. Default: 1048576.
	MaxLocks int
	// MaxWaiting bounds the number of waiting requests. Default: 16384.
	MaxWaiting int
	// MaxEnded bounds the number of aborted owners whose reason the table keeps for Acquire and Check. Owners beyond it
	// must call Held to find out that they have lost their locks. Default: 16384.
	MaxEnded int
	// SpareVictims makes Detect end a deadlock with the least harm: see Table.Relieve. If that fails, only the waiting requests of the
	// youngest transaction get a *DeadlockError. It keeps its locks, so that it can return to a savepoint.
	SpareVictims bool

	// The table calls these without its mutex, in the goroutine that has caused it and before its call returns or
	// waits. They may call the table, and calls of different goroutines may overlap.

	// Push is called when a request waits for a prepared holder, so that the callee resolves the holder's transaction
	// and releases its locks. It is called for the first waiting request and once more for the first one that is older
	// than the holder, until all prepared locks of the holder are released. Under NoWait it is called although the
	// request is refused. Optional.
	Push func(holder id.Key, key string, by id.Key)
	// Wounded is called when an owner has lost its locks to another one, so that its
	// coordinator can be told. Optional.
	Wounded func(owner, by id.Key)
	// Blocked is called under Detect when a request begins to wait, with the owners that it
	// waits for, so that Probes can be sent. Optional.
	Blocked func(waiter id.Key, key string, waitsFor []id.Key)
	_       struct{} // keyed literals only, so that fields can be added
}

// A Table has the locks of one shard. Use New.
type Table struct {
	opts   Options
	policy conflictPolicy

	mu       sync.Mutex
	closed   error             // guarded by mu; the argument of Close
	final    []Lock            // guarded by mu; see Bequeath
	keys     map[string]*queue // guarded by mu; those with locks or requests
	owners   map[id.Key]*owner // guarded by mu; those with locks or requests
	aborted  abortReasons      // guarded by mu
	stats    Stats             // guarded by mu
	search   uint64            // guarded by mu; number of the latest search in the waits-for graph
	mostKeys int               // guarded by mu; since keys was made
	// Owners whose waiters must be reviewed before mu is released, and functions to call after that. Guarded by mu.
	toReview    []id.Key
	afterUnlock []func()
	// Structs for reuse. Guarded by mu.
	freeHolds  []*hold
	freeQueues []*queue
	freeOwners []*owner
}

// maxSpares bounds the structs of each kind that are kept for reuse.
const maxSpares = 1024

// New returns a table without locks.
func New(o Options) (*Table, error) {
	for _, f := range []struct {
		name  string
		value *int
		usual int
	}{{"MaxLocks", &o.MaxLocks, 1 << 20}, {"MaxWaiting", &o.MaxWaiting, 1 << 14}, {"MaxEnded", &o.MaxEnded, 1 << 14}} {
		if *f.value == 0 {
			*f.value = f.usual
		}
		if *f.value < 1 {
			return nil, fmt.Errorf("lock: %s is %d, expected at least 1", f.name, *f.value)
		}
	}
	if o.Policy > Detect {
		return nil, fmt.Errorf("lock: Policy is %d, expected %d to %d", o.Policy, WoundWait, Detect)
	}
	return &Table{
		opts: o, policy: conflictPolicies[o.Policy], keys: map[string]*queue{}, owners: map[id.Key]*owner{},
		aborted: abortReasons{max: o.MaxEnded, of: map[id.Key]*list.Element{}},
	}, nil
}

// Acquire waits until an owner has a lock on a key that is at least as strong as mode. Without a conflict it returns at
// once, also if ctx has ended.
//
// It returns the cause of ctx if that ends first; a *DieError or a *ConflictError if the
// policy does not let it wait; an *OverloadError if the table is full; and the error of Close. Then the owner
// has the locks that it had before. It returns a *WoundedError, a *DeadlockError or the error of Abort
// if the owner has lost its locks.
func (t *Table) Acquire(ctx context.Context, who id.Key, key string, mode Mode) error {
	return t.acquire(ctx, who, key, mode, false)
}

// AcquireYielding is Acquire for an owner that can release locks and try again. With Options.SpareVictims it is the preferred
// victim of a deadlock.
func (t *Table) AcquireYielding(ctx context.Context, who id.Key, key string, mode Mode) error {
	return t.acquire(ctx, who, key, mode, true)
}

func (t *Table) acquire(ctx context.Context, who id.Key, key string, mode Mode, yields bool) error {
	if err := validateRequest(who, mode); err != nil {
		return err
	}
	t.mu.Lock()
	w, err := t.requestAs(who, key, mode, yields)
	t.unlock()
	if w == nil {
		return err
	}
	return t.await(ctx, w)
}

// AcquireFree acquires the locks on keys if that takes no wait and concerns no other owner, and reports whether it has. Otherwise
// it changes nothing. It spares the caller its preparations for a wait.
func (t *Table) AcquireFree(who id.Key, keys []string, mode Mode) bool {
	if validateRequest(who, mode) != nil {
		return false
	}
	t.mu.Lock()
	defer t.unlock()
	if t.stats.Locks+t.stats.Waiting+len(keys) > t.opts.MaxLocks {
		return false
	}
	for _, key := range keys {
		if q := t.keys[key]; q != nil && !q.isFreeFor(who, mode) {
			return false
		}
	}
	for _, key := range keys {
		if _, err := t.request(who, key, mode); err != nil { // the table is closed or the owner aborted, so it fails at the first key
			return false
		}
	}
	return true
}

// isFreeFor reports whether a request is granted at once because its owner is the only holder, and either has the mode or
// passes no waiter.
func (q *queue) isFreeFor(who id.Key, mode Mode) bool {
	if len(q.holds) != 1 || q.holds[0].owner.id != who {
		return false
	}
	held := q.holds[0].mode
	return q.first == nil || held.Join(mode) == held
}

// Try is Acquire without waiting. It returns a *ConflictError if other owners hold conflicting locks, or if they wait for
// such a lock on a key that the owner has not locked yet. It then changes no lock, but pushes a conflicting holder that is prepared.
func (t *Table) Try(who id.Key, key string, mode Mode) error {
	if err := validateRequest(who, mode); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.unlock()
	if err := t.aborted.reason(who); err != nil {
		return err
	}
	if err := t.checkConflict(who, key, mode); err != nil {
		t.stats.Conflicts++
		return err
	}
	if own := t.findHold(who, key); own != nil && own.queue.first != nil { // upgrades precede waiting requests
		t.grant(own.owner, own.queue, own, mode)
		t.toReview = append(t.toReview, who)
		return nil
	}
	_, err := t.request(who, key, mode)
	return err
}

// checkConflict returns a *ConflictError if a request would have to wait. It pushes a conflicting holder that is
// prepared.
func (t *Table) checkConflict(who id.Key, key string, mode Mode) error {
	q, own := t.keys[key], t.findHold(who, key)
	if q == nil {
		return nil
	}
	if own != nil {
		mode = own.mode.Join(mode)
	}
	for _, h := range q.holds {
		if h != own && h.mode.Conflicts(mode) {
			t.pushHolder(h, who)
			return &ConflictError{Owner: who, Holder: h.owner.id, Key: key, Mode: mode, Held: h.mode}
		}
	}
	for w := q.first; w != nil && own == nil; w = w.next {
		if w.mode.Conflicts(mode) {
			return &ConflictError{Owner: who, Holder: w.owner.id, Key: key, Mode: mode}
		}
	}
	return nil
}

// Overtake grants a lock ahead of the waiting requests if no holder conflicts with it, and reports whether it has. PostgreSQL treats
// shared row locks so. It does nothing under other policies than Detect, whose queues keep out deadlocks by their order.
func (t *Table) Overtake(who id.Key, key string, mode Mode) bool {
	t.mu.Lock()
	defer t.unlock()
	q, own := t.keys[key], t.findHold(who, key)
	if q == nil || q.first == nil || t.opts.Policy != Detect || validateRequest(who, mode) != nil || t.aborted.reason(who) != nil ||
		t.stats.Locks+t.stats.Waiting >= t.opts.MaxLocks || q.hasConflictingHold(modeWith(own, mode), own) {
		return false
	}
	t.grant(t.ensureOwner(who), q, own, mode)
	t.toReview = append(t.toReview, who)
	return true
}

// Downgrade weakens an owner's lock to a mode, or releases it for 0. It leaves a prepared lock alone, and one that is not stronger.
func (t *Table) Downgrade(who id.Key, key string, mode Mode) {
	t.mu.Lock()
	defer t.unlock()
	if held := t.heldMode(who, key); mode < modes && held.Join(mode) == held {
		t.downgrade(who, key, mode)
	}
}

// AcquireAll acquires locks on many keys, one after the other in the given order, which should be the same for all
// callers. Its errors are those of Acquire; after one it has released the new locks. Meanwhile the same owner must
// not ask for the same keys.
func (t *Table) AcquireAll(ctx context.Context, who id.Key, keys []string, mode Mode) error {
	if err := validateRequest(who, mode); err != nil {
		return err
	}
	before := make([]Mode, 0, 16)
	t.mu.Lock()
	defer t.unlock()
	for i, key := range keys {
		before = append(before, t.heldMode(who, key))
		w, err := t.request(who, key, mode)
		if w != nil {
			t.unlock()
			err = t.await(ctx, w)
			t.mu.Lock()
		}
		if err != nil {
			for j := i - 1; j >= 0; j-- { // a key may be listed twice
				t.downgrade(who, keys[j], before[j])
			}
			return err
		}
	}
	return nil
}

// validateRequest returns an error if the owner or the mode is invalid.
func validateRequest(who id.Key, mode Mode) error {
	switch {
	case who.Zero():
		return errors.New("lock: the transaction ID of the owner is zero")
	case mode == 0 || mode >= modes:
		return fmt.Errorf("lock: transaction %v: mode is %d, expected %d to %d", who, mode, Shared, modes-1)
	}
	return nil
}

// await waits until the queued request w is granted or fails. If ctx ends first, it removes w from the queue and
// returns the cause.
func (t *Table) await(ctx context.Context, w *waiter) error {
	defer account.Begin(ctx).End(account.Locks)
	select {
	case <-w.ready:
		return w.err
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.unlock()
	if w.queued {
		t.failWait(w, context.Cause(ctx))
	}
	// Otherwise it was granted or failed in the meantime.
	return w.err
}

// Release releases locks of an owner, prepared or not, and grants them to waiters. It ignores keys that the owner has
// not locked.
func (t *Table) Release(who id.Key, keys ...string) {
	t.mu.Lock()
	defer t.unlock()
	for _, key := range keys {
		if h := t.findHold(who, key); h != nil {
			t.release(h)
		}
	}
}

// ReleaseAll releases all locks of an owner, prepared or not. Its waiting requests continue to wait.
func (t *Table) ReleaseAll(who id.Key) {
	t.mu.Lock()
	defer t.unlock()
	o := t.owners[who]
	for o != nil && len(o.holds) > 0 {
		h := o.holds[len(o.holds)-1]
		q := h.queue
		t.removeHold(h)
		t.grantOrForget(q)
	}
	if o != nil {
		t.forgetUnusedOwner(o)
	}
}

// Forget removes the reason why an owner has lost its locks. Call it when no further request of the
// transaction can arrive.
func (t *Table) Forget(who id.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.aborted.forget(who)
}

// Check returns why an owner has lost its locks, or the error of Close, or nil.
func (t *Table) Check(who id.Key) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed != nil {
		return t.closed
	}
	return t.aborted.reason(who)
}

// Close releases all locks, and fails all waiting requests and all later ones with err,
// which must not be nil. Only the first call counts.
func (t *Table) Close(err error) {
	if err == nil {
		panic("lock: Close without an error")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed != nil {
		return
	}
	t.closed, t.final = err, t.markedLocks()
	for _, o := range t.owners {
		for _, w := range o.waits {
			w.queued, w.err = false, err
			w.ready <- struct{}{}
		}
	}
	t.stats.Locks, t.stats.Waiting = 0, 0
	t.aborted = abortReasons{}
	t.keys, t.owners, t.freeHolds, t.freeQueues, t.freeOwners = nil, nil, nil, nil, nil
}

// unlock lets the conflict policy recheck the waiters of the owners in toReview, releases mu, and then runs the
// queued callbacks (Push, Wounded, Blocked).
func (t *Table) unlock() {
	t.toReview = slices.Compact(t.toReview) // an owner of many locks is listed once for each, and one review covers all
	for len(t.toReview) > 0 {
		o := t.owners[t.toReview[len(t.toReview)-1]]
		t.toReview = t.toReview[:len(t.toReview)-1]
		if o != nil {
			t.policy.recheckWaiters(t, o)
		}
	}
	after := t.afterUnlock
	t.afterUnlock = nil
	t.mu.Unlock()
	for _, call := range after {
		call()
	}
}
