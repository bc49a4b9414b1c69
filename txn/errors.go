package txn

import (
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// Errors of package consensus that this package's errors wrap, for packages that do not import it.
var (
	// ErrClosed: the node was closed.
	ErrClosed = consensus.ErrClosed
	// ErrRejected: nothing was done, and another node may serve.
	ErrRejected = consensus.ErrRejected
	// ErrUnanswered: no answer came, and it may have been done.
	ErrUnanswered = consensus.ErrUnknown
)

// A Reason is why a transaction was aborted.
type Reason = protocol.Reason

// The reasons.
const (
	// Conflict: a concurrent transaction wrote to Key, which the isolation level does not permit.
	Conflict Reason = protocol.Conflict
	// Wounded: an older transaction, By, took over a lock of this one.
	Wounded Reason = protocol.Wounded
	// Died: this transaction would have had to wait for an older one, By.
	Died Reason = protocol.Died
	// Deadlock: the transaction was part of a cycle of waiting transactions.
	Deadlock Reason = protocol.Deadlock
	// Recovered: another transaction recovered this one before its commit.
	Recovered Reason = protocol.Recovered
	// Fenced: the other nodes assumed that the transaction's node was dead.
	Fenced Reason = protocol.Fenced
	// Expired: the transaction began too long ago.
	Expired Reason = protocol.Expired
	// OutOfRange: the counter at Key would have left its bounds, whatever concurrent transactions
	// do.
	OutOfRange Reason = protocol.OutOfRange
	// NoCounter: the value at Key is not a counter.
	NoCounter Reason = protocol.NoCounter
	// RolledBack: the client rolled the transaction back.
	RolledBack Reason = protocol.RolledBack

	// Unreached: a shard did not answer in time, and executed nothing of the transaction.
	Unreached Reason = protocol.Unreached
	// TooLarge: the writes to one shard exceed the size of a command.
	TooLarge Reason = protocol.TooLarge

	// Occupied: Fill found a row, an intent or a lock in the span to fill. Put can write there.
	Occupied Reason = protocol.Occupied

	// DiskFull: the disk of a shard's leader is nearly full, and the transaction writes many rows.
	DiskFull Reason = protocol.DiskFull

	// LockLost: the transaction has not held its lock at Key without interruption, or its Lease has expired.
	LockLost Reason = protocol.LockLost

	// TooManyLocks: the lock table of a shard or a node is full. Waiting could last for ever, as the transaction may have filled it.
	TooManyLocks Reason = protocol.TooManyLocks
)

// A Refusal is a shard's rejection of a request.
// It has the Reason, the Key and a Text for people. If they are known, By is the conflicting transaction, and TS the timestamp of its
// version or read. See [protocol.Refusal].
type Refusal = protocol.Refusal

// An AbortedError reports that a transaction was aborted: it has no effect.
type AbortedError struct {
	Txn id.Key
	Refusal
}

func (e *AbortedError) Error() string {
	return fmt.Sprintf("txn: %v was aborted: %v", e.Txn, e.Reason) + protocol.RefusalDetails(&e.Refusal)
}

// Retry reports whether the transaction may succeed if it is run again from its beginning.
func (e *AbortedError) Retry() bool {
	switch e.Reason {
	case OutOfRange, NoCounter, RolledBack, TooLarge, Occupied, DiskFull, TooManyLocks:
		return false
	}
	return true
}

// An UnknownError reports that the outcome of a transaction was not known in time. Another call of
// Commit, or Client.Outcome, finds it out. It wraps consensus.ErrUnknown.
type UnknownError struct {
	Txn id.Txn
	Err error
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("txn: commit of %v: %v", e.Txn, e.Err)
}

func (e *UnknownError) Unwrap() []error { return []error{consensus.ErrUnknown, e.Err} }

// Errors for invalid calls, which have no effect.
var (
	ErrEnded       = errors.New("the transaction has ended")
	ErrReadOnly    = errors.New("the transaction is read-only")
	ErrLevel       = errors.New("no such isolation level")
	ErrSavepoint   = errors.New("no such savepoint")
	ErrParticipant = errors.New("the participant does not serve the node")

	ErrTooLarge       = protocol.ErrTooLarge
	ErrFuture         = protocol.ErrFuture
	ErrSnapshotTooOld = protocol.ErrSnapshotTooOld
	ErrProtections    = protocol.ErrProtections // until one of them ends
	ErrOutcomeExpired = protocol.ErrOutcomeExpired
)

// A LimitError reports which limit a transaction exceeds. It wraps ErrTooLarge.
type LimitError struct {
	Limit Limit
	Size  int // the requested size
	Most  int
	text  string // the transaction or call
}

// A Limit identifies a limit on what a transaction writes.
type Limit byte

// The limits.
const (
	KeyBytes         Limit = 1 + iota // of one key
	ValueBytes                        // of one value
	TransactionBytes                  // of all keys and values: ClientOptions.MaxBytes
	Writes                            // number of writes
)

func (e *LimitError) Error() string {
	from := "at most "
	if e.Limit == KeyBytes { // keys must not be empty
		from = "1 to "
	}
	return fmt.Sprintf("txn: %s: %v: expected %s%d", e.text, ErrTooLarge, from, e.Most)
}

// Unwrap returns ErrTooLarge.
func (e *LimitError) Unwrap() error { return ErrTooLarge }

// A TooOldError reports that a read timestamp is below the shard's GC threshold. It wraps
// ErrSnapshotTooOld.
// It has the Shard, the timestamp At, and the Threshold: the lowest timestamp that can be read.
type TooOldError = protocol.TooOldError

// ErrSkewed reports that a node serves no requests because its clock is wrong. See SkewedError.
var ErrSkewed = protocol.ErrSkewed

// A SkewedError reports that a node serves no requests, because its clock is too far from those of
// most others, is behind the stored data, or was set and too few others have answered since. The request had no effect. It wraps
// ErrSkewed, and consensus.ErrRejected because other nodes may serve.
// Its Offset to the clock of Node exceeds the Limit that follows from the clock Bound. See [protocol.SkewedError].
type SkewedError = protocol.SkewedError
