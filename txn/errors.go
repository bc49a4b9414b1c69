package txn

import (
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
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
type Reason byte

// The reasons.
const (
	// Conflict: a concurrent transaction wrote to Key, which the isolation level does not permit.
	Conflict Reason = 1 + iota
	// Wounded: an older transaction, By, took over a lock of this one.
	Wounded
	// Died: this transaction would have had to wait for an older one, By.
	Died
	// Deadlock: the transaction was part of a cycle of waiting transactions.
	Deadlock
	// Recovered: another transaction recovered this one before its commit.
	Recovered
	// Fenced: the other nodes assumed that the transaction's node was dead.
	Fenced
	// Expired: the transaction began too long ago.
	Expired
	// OutOfRange: the counter at Key would have left its bounds, whatever concurrent transactions
	// do.
	OutOfRange
	// NoCounter: the value at Key is not a counter.
	NoCounter
	// RolledBack: the client rolled the transaction back.
	RolledBack

	// Unreached: a shard did not answer in time, and executed nothing of the transaction.
	Unreached
	// TooLarge: the writes to one shard exceed the size of a command.
	TooLarge

	// pushed: the commit timestamp must be at least TS. Clients do not see this reason.
	pushed

	// Occupied: Fill found a row, an intent or a lock in the span to fill. Put can write there.
	Occupied

	// DiskFull: the disk of a shard's leader is nearly full, and the transaction writes many rows.
	DiskFull

	// LockLost: the transaction has not held its lock at Key without interruption, or its Lease has expired.
	LockLost

	// TooManyLocks: the lock table of a shard or a node is full. Waiting could last for ever, as the transaction may have filled it.
	TooManyLocks
)

func (r Reason) String() string {
	if r < Conflict || r > TooManyLocks {
		return fmt.Sprintf("reason %d", byte(r))
	}
	return [...]string{
		"conflict", "wounded", "died", "deadlock", "recovered", "fenced", "expired", "out of range", "no counter", "rolled back", "unreached", "too large", "pushed",
		"occupied", "no room", "lock lost", "too many locks",
	}[r-Conflict]
}

// A Refusal is a shard's rejection of a request.
type Refusal struct {
	Reason Reason
	Key    string
	By     id.Key        // the conflicting transaction, if known
	TS     hlc.Timestamp // timestamp of the conflicting version or read, if known
	Text   string        // details for people

	prepare prepareState // see prepareStateOf
}

func (e *Refusal) Error() string {
	return fmt.Sprintf("txn: %v", e.Reason) + refusalDetails(e)
}

// Unwrap returns ErrTooLarge if that is the reason.
func (e *Refusal) Unwrap() error {
	if e.Reason == TooLarge {
		return ErrTooLarge
	}
	return nil
}

// A prepareState is what the Refusal of a prepare request tells its coordinator.
type prepareState struct {
	final      bool // the request can never succeed
	hasIntents bool // some of the transaction's intents exist
}

// prepareStateOf returns that part of a Refusal. Applications would see a method or a field.
func prepareStateOf(e *Refusal) *prepareState { return &e.prepare }

// An AbortedError reports that a transaction was aborted: it has no effect.
type AbortedError struct {
	Txn id.Key
	Refusal
}

func (e *AbortedError) Error() string {
	return fmt.Sprintf("txn: %v was aborted: %v", e.Txn, e.Reason) + refusalDetails(&e.Refusal)
}

// refusalDetails formats the key, the conflicting transaction and the text, as far as they are set, for an error message.
func refusalDetails(e *Refusal) string {
	text := ""
	if e.Key != "" {
		text = fmt.Sprintf(" at %q", e.Key)
	}
	if !e.By.Zero() {
		text += fmt.Sprintf(" with %v", e.By)
	}
	if e.Text != "" {
		text += ": " + e.Text
	}
	return text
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
	ErrEnded          = errors.New("the transaction has ended")
	ErrReadOnly       = errors.New("the transaction is read-only")
	ErrTooLarge       = errors.New("too large")
	ErrLevel          = errors.New("no such isolation level")
	ErrFuture         = errors.New("the timestamp is in the future")
	ErrSnapshotTooOld = errors.New("the snapshot was garbage collected")
	ErrProtections    = errors.New("too many protections") // until one of them ends
	ErrOutcomeExpired = errors.New("the outcome has expired")
	ErrSavepoint      = errors.New("no such savepoint")
	ErrParticipant    = errors.New("the participant does not serve the node")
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
	ShardWrites                       // number of writes in one shard, while nodes of an older release are in the cluster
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
type TooOldError struct {
	Shard     uint64
	At        hlc.Timestamp
	Threshold hlc.Timestamp // the lowest timestamp that can be read
}

func (e *TooOldError) Error() string {
	return fmt.Sprintf("txn: shard %d: %v: timestamp %v, expected %v or later", e.Shard, ErrSnapshotTooOld, e.At, e.Threshold)
}

// Unwrap is ErrSnapshotTooOld.
func (e *TooOldError) Unwrap() error { return ErrSnapshotTooOld }

// ErrSkewed reports that a node serves no requests because its clock is wrong. See SkewedError.
var ErrSkewed = errors.New("the node's clock is wrong")

// A SkewedError reports that a node serves no requests, because its clock is too far from those of
// most others, is behind the stored data, or was set and too few others have answered since. The request had no effect. It wraps
// ErrSkewed, and consensus.ErrRejected because other nodes may serve.
type SkewedError struct {
	// Offset is the difference to the clock of Node. Node 0 means this node's clock before it was
	// set.
	Offset time.Duration
	Node   uint64
	// Limit is the greatest Offset allowed, and Bound the greatest difference between any two
	// clocks.
	Limit, Bound time.Duration
}

func (e *SkewedError) Error() string {
	of := "what it showed before"
	if e.Node != 0 {
		of = fmt.Sprintf("that of node %d", e.Node)
	}
	return fmt.Sprintf("txn: %v: it is %v from %s, expected at most %v with a bound of %v", ErrSkewed, e.Offset, of, e.Limit, e.Bound)
}

// Unwrap returns ErrSkewed and consensus.ErrRejected.
func (e *SkewedError) Unwrap() []error { return []error{ErrSkewed, consensus.ErrRejected} }
