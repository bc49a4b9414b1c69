package txn

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// SpeculativeGetForUpdate is GetForUpdate that may return a value that another transaction is about to commit. So
// the next waiter for a key proceeds before the holder's commit is durable. If the other commit fails, this
// transaction is aborted: the caller must not reveal the value before AwaitDependencies or Commit has succeeded.
func (t *Tx) SpeculativeGetForUpdate(ctx context.Context, key string) ([]byte, bool, error) {
	if t.readOnly {
		return nil, false, fmt.Errorf("txn: get to write in %v: %w", t.id.Key, ErrReadOnly)
	}
	return t.get(ctx, key, readLock{mode: lock.Exclusive, early: true})
}

// GetAndLock is GetForUpdate with the Mode, Existing, NoWait and Speculative of some options. Where these leave the key unlocked, it is
// Get.
func (t *Tx) GetAndLock(ctx context.Context, key string, o LockOptions) ([]byte, bool, error) {
	if t.readOnly {
		return nil, false, fmt.Errorf("txn: get and lock in %v: %w", t.id.Key, ErrReadOnly)
	}
	mode := o.mode()
	if !mode.Conflicts(lock.Exclusive) || mode == lock.Add {
		return nil, false, fmt.Errorf("txn: get and lock in %v: a lock in the mode %v does not keep the value", t.id.Key, mode)
	}
	return t.get(ctx, key, readLock{mode: mode, early: o.Speculative, existing: o.Existing, noWait: o.NoWait})
}

// AwaitDependencies waits until every version that the transaction has read is committed. If one never will be,
// the transaction is aborted with a Conflict. It does nothing if the transaction has ended.
func (t *Tx) AwaitDependencies(ctx context.Context) error {
	if t.ended != nil {
		return nil
	}
	return t.abortIfRefused(ctx, t.confirmEarlyReads(ctx))
}

// confirmEarlyReads locks each key of readSet.uncommitted again, and checks that the version read is now committed.
// It does not abort the transaction. After an error some reads remain unconfirmed.
func (t *Tx) confirmEarlyReads(ctx context.Context) error {
	for key, from := range t.reads.uncommitted {
		// The lock is held already, or granted again.
		now, err := t.requestLock(ctx, &protocol.LockRequest{ReadView: protocol.ReadView{Txn: t.id.Key, At: t.at}, Key: key, Mode: lock.Exclusive})
		if err != nil {
			return err
		}
		if from != (protocol.VersionID{TS: now.TS, Writer: now.Writer}) {
			return &Refusal{Reason: Conflict, Key: key, By: now.Writer, TS: now.TS}
		}
		delete(t.reads.uncommitted, key)
		t.notePoint(key)
	}
	return nil
}

// addDependencies adds the uncommitted versions that the writes depend on to the request. It
// returns false if the transaction depends on versions of other keys too.
func (t *Tx) addDependencies(w *protocol.WriteRequest) bool {
	for key, from := range t.reads.uncommitted {
		i, ok := slices.BinarySearchFunc(w.Writes, key, func(w mvcc.Write, key string) int { return strings.Compare(w.Key, key) })
		if !ok || w.Writes[i].Kind == mvcc.Add {
			w.Dependencies = nil
			return false
		}
		w.Dependencies = append(w.Dependencies, protocol.Dependency{Write: i, VersionID: from})
	}
	return true
}
