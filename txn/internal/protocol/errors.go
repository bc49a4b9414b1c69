package protocol

import (
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Reason is why a transaction was aborted.
type Reason byte

func (r Reason) String() string {
	if r < Conflict || r > TooManyLocks {
		return fmt.Sprintf("reason %d", byte(r))
	}
	return [...]string{
		"conflict", "wounded", "died", "deadlock", "recovered", "fenced", "expired", "out of range", "no counter", "rolled back", "unreached", "too large", "pushed",
		"occupied", "no room", "lock lost", "too many locks",
	}[r-Conflict]
}

// The reasons, which package txn describes. Their numbers are sent, so a new one goes to the end.
const (
	Conflict Reason = 1 + iota
	Wounded
	Died
	Deadlock
	Recovered
	Fenced
	Expired
	OutOfRange
	NoCounter
	RolledBack

	Unreached
	TooLarge

	// Pushed: the commit timestamp must be at least TS. Clients do not see this reason.
	Pushed

	Occupied

	DiskFull

	LockLost

	TooManyLocks
)

// A Refusal is a shard's rejection of a request.
type Refusal struct {
	Reason Reason
	Key    string
	By     id.Key        // the conflicting transaction, if known
	TS     hlc.Timestamp // timestamp of the conflicting version or read, if known
	Text   string        // details for people

	prepare PrepareState // see PrepareStateOf
}

func (e *Refusal) Error() string {
	return fmt.Sprintf("txn: %v", e.Reason) + RefusalDetails(e)
}

// Unwrap returns ErrTooLarge if that is the reason.
func (e *Refusal) Unwrap() error {
	if e.Reason == TooLarge {
		return ErrTooLarge
	}
	return nil
}

// RefusalDetails formats the key, the conflicting transaction and the text, as far as they are set, for an error message.
func RefusalDetails(e *Refusal) string {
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

// A PrepareState is what the Refusal of a prepare request tells its coordinator.
type PrepareState struct {
	Final      bool // the request can never succeed
	HasIntents bool // some of the transaction's intents exist
}

// PrepareStateOf returns that part of a Refusal. Applications would see a method or a field.
func PrepareStateOf(e *Refusal) *PrepareState { return &e.prepare }

// AbortReasons maps the reasons of package commit to those for clients.
var AbortReasons = [...]Reason{
	commit.NoReason: Recovered, commit.Conflict: Conflict, commit.Busy: Conflict, commit.Wounded: Wounded, commit.Abandoned: Recovered,
	commit.Prevented: Recovered, commit.Fenced: Fenced, commit.TooOld: Expired, commit.RefreshFailed: Conflict, commit.Deadline: Unreached,
	commit.Rollback: RolledBack,
}

// Errors for invalid calls, which have no effect.
var (
	ErrTooLarge       = errors.New("too large")
	ErrFuture         = errors.New("the timestamp is in the future")
	ErrSnapshotTooOld = errors.New("the snapshot was garbage collected")
	ErrProtections    = errors.New("too many protections") // until one of them ends
	ErrOutcomeExpired = errors.New("the outcome has expired")
)

// ErrClosed reports that the node's participant was closed.
var ErrClosed = fmt.Errorf("txn: participant: %w", consensus.ErrClosed)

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
