package saga

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Lock locks a key for the saga, from the commit of this step until the saga ends or until all of its steps
// that locked the key are compensated. The lock is a row beside the key. It excludes only transactions that
// check it: sagas with Lock, other transactions with Locked.
//
// If another saga holds the lock, Lock returns a *LockedError. A step that returns this error is retried
// according to its Retry. Two sagas can deadlock this way, so Retry should have a bound there.
func (c *Context) Lock(ctx context.Context, key string) error {
	if c.Tx == nil {
		return &InputError{ID: c.Saga, Text: fmt.Sprintf("step %q locks %q in a call, expected an action on rows", c.Step, key)}
	}
	if slices.Contains(c.locks, key) {
		return nil
	}
	if len(c.locks) == maxLocks || len(key) > mvcc.MaxKeyBytes/2 {
		return &InputError{ID: c.Saga, Text: fmt.Sprintf("step %q takes lock %d, on a key of %d bytes, expected at most %d and %d", c.Step, len(c.locks)+1, len(key), maxLocks, mvcc.MaxKeyBytes/2)}
	}
	l, err := getLock(ctx, c.Tx, key)
	switch {
	case err != nil:
		return err
	case len(l.steps) == 0:
		l.holder = c.Saga
	case l.holder != c.Saga:
		return l.lockedError(key)
	}
	c.locks = append(c.locks, key)
	l.steps = append(l.steps, c.Step)
	return c.Tx.Put(lockKey(key), l.encode())
}

// Locked returns a *LockedError if a saga holds the lock of a key. If it returns nil, and the transaction has
// a level above txn.Snapshot, then no saga holds the lock when the transaction commits.
func Locked(ctx context.Context, tx *txn.Tx, key string) error {
	l, err := getLock(ctx, tx, key)
	if err == nil && len(l.steps) > 0 {
		err = l.lockedError(key)
	}
	return err
}

// A keyLock is the lock of a key. It names the saga that holds it and the steps that took it and are not
// compensated.
type keyLock struct {
	holder ID
	steps  []string // in the order in which they took the lock; empty: the key is not locked
}

// lockedError returns the error for a transaction that finds the key locked.
func (l *keyLock) lockedError(key string) error {
	return &LockedError{Key: key, Holder: l.holder, Step: l.steps[0]}
}

func (l *keyLock) encode() []byte {
	b := codec.AppendText(codec.AppendText(nil, l.holder.Home), l.holder.Name)
	b = binary.AppendUvarint(b, uint64(len(l.steps)))
	for _, step := range l.steps {
		b = codec.AppendText(b, step)
	}
	return b
}

// getLock reads the lock of a key. It returns the zero keyLock if the key is not locked.
func getLock(ctx context.Context, tx *txn.Tx, key string) (l keyLock, err error) {
	b, found, err := tx.Get(ctx, lockKey(key))
	if err != nil || !found {
		return l, err
	}
	r := codec.Read(b)
	l.holder = ID{Home: r.Text(maxHome), Name: r.Text(maxName)}
	for range r.Count(maxSteps) {
		l.steps = append(l.steps, r.Text(maxName))
	}
	if err := r.End(); err != nil {
		return l, fmt.Errorf("saga: lock of %q is %w", key, err)
	}
	return l, nil
}

// releaseStepLocks removes a step from the locks that it took. It deletes those that no other step of the
// saga holds.
func releaseStepLocks(ctx context.Context, tx *txn.Tx, step string, r *record) error {
	for _, key := range r.locks {
		l, err := getLock(ctx, tx, key)
		if err != nil {
			return err
		}
		l.steps = slices.DeleteFunc(l.steps, func(s string) bool { return s == step })
		if len(l.steps) == 0 {
			err = tx.Delete(lockKey(key))
		} else {
			err = tx.Put(lockKey(key), l.encode())
		}
		if err != nil {
			return err
		}
	}
	r.locks = nil
	return nil
}

// releaseAllLocks deletes all locks of a saga.
func (h *header) releaseAllLocks(tx *txn.Tx) error {
	for i := range h.steps {
		for _, key := range h.steps[i].locks {
			if err := tx.Delete(lockKey(key)); err != nil {
				return err
			}
		}
		h.steps[i].locks = nil
	}
	return nil
}
