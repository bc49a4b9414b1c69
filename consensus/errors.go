package consensus

import (
	"context"
	"errors"
	"fmt"
)

// Outcomes of a failed proposal. Each error that Propose, Reconfigure and the session calls return
// wraps exactly one of them, except ErrSequenceExpired, ErrNoSession and ErrResultTooLarge. An
// error of ExpireSessions, which proposes several commands, describes the last one.
var (
	// ErrRejected: the proposal was not applied and never will be. It is safe to retry, perhaps on
	// another node.
	ErrRejected = errors.New("rejected")
	// ErrUnknown: the proposal may have been applied, or may still be. A retry with the same session and sequence
	// returns the outcome.
	ErrUnknown = errors.New("outcome unknown")
)

// Reasons, wrapped beside ErrRejected or ErrUnknown.
var (
	// ErrClosed: the Host is closed, or the replica was destroyed or stopped after an error of its
	// machine, see Status.Err.
	ErrClosed = errors.New("closed")
	// ErrNoReplica: the node has no replica of the group.
	ErrNoReplica = errors.New("no replica of the group on this node")
	// ErrLeaving: the node is still removing an earlier replica of the group.
	ErrLeaving = errors.New("an earlier replica is still being removed")
	// ErrReconfiguring: another membership change of the group is in progress.
	ErrReconfiguring = errors.New("a reconfiguration is under way")
	// ErrInvalidChange: the change contradicts the group's configuration.
	ErrInvalidChange = errors.New("invalid change")
	// ErrTooLarge: the command exceeds Options.MaxCommandBytes.
	ErrTooLarge = errors.New("command too large")
	// ErrTooManySessions: the group has Options.MaxSessions sessions.
	ErrTooManySessions = errors.New("too many sessions")
)

// Outcomes that the session no longer knows. This attempt changed nothing, but an earlier attempt
// may have been applied. A client must not repeat the command in a new session unless it can tell
// otherwise.
var (
	// ErrSequenceExpired: the sequence number is below the session's window.
	ErrSequenceExpired = errors.New("sequence is below the session's window")
	// ErrNoSession: the session has expired or never existed.
	ErrNoSession = errors.New("no such session")
)

// ErrResultTooLarge means that a session's command was applied, once, but its result exceeds
// Options.MaxSessionResultBytes and was not stored. Neither the first attempt nor a retry returns
// it; read the effect from the machine.
var ErrResultTooLarge = errors.New("applied, but the result is too large for a session")

// A NotLeaderError reports that the replica does not lead its group. It wraps ErrRejected.
type NotLeaderError struct {
	Group GroupID
	// Leader and Node are the leader that this replica knows of, 0 if none.
	Leader ReplicaID
	Node   NodeID
}

func (e *NotLeaderError) Error() string {
	return fmt.Sprintf("consensus: group %d: not leader; leader is replica %d on node %d", e.Group, e.Leader, e.Node)
}

// Unwrap returns ErrRejected.
func (e *NotLeaderError) Unwrap() error { return ErrRejected }

// An OverloadError reports that the command would exceed a quota. It wraps ErrRejected.
type OverloadError struct {
	Group        GroupID
	What         string // "group", "store" or "log buffer"
	Bytes, Limit int64  // in use and allowed
}

func (e *OverloadError) Error() string {
	return fmt.Sprintf("consensus: group %d: %s holds %d bytes of %d: try again later", e.Group, e.What, e.Bytes, e.Limit)
}

// Unwrap returns ErrRejected.
func (e *OverloadError) Unwrap() error { return ErrRejected }

// A PendingError reports that the caller stopped waiting before the outcome of its command was
// known. It wraps ErrUnknown and the reason.
type PendingError struct {
	group GroupID
	batch *batch
	pos   int
	why   error
}

func (e *PendingError) Error() string { return e.why.Error() }

// Unwrap returns an error that wraps ErrUnknown and the reason.
func (e *PendingError) Unwrap() error { return e.why }

// Wait resumes the wait and returns what Propose would have returned.
func (e *PendingError) Wait(ctx context.Context) (Result, error) {
	return e.batch.wait(ctx, e.group, e.pos, nil)
}

// rejected returns the error of a proposal to group g that was not applied, for the reason why.
func rejected(g GroupID, why error) error { return &rejection{g, [2]error{ErrRejected, why}} }

// A rejection formats its text on demand: most callers only ask whether the node has a replica, or leads it.
type rejection struct {
	group  GroupID
	causes [2]error
}

func (e *rejection) Error() string {
	return fmt.Sprintf("consensus: group %d: %v: %v", e.group, e.causes[0], e.causes[1])
}

func (e *rejection) Unwrap() []error { return e.causes[:] }

// unknown returns the error of a proposal to group g whose outcome is unknown. It never wraps
// ErrRejected.
func unknown(g GroupID, why error) error {
	if errors.Is(why, ErrRejected) { // the reason may wrap ErrRejected for another operation, such as a read
		return fmt.Errorf("consensus: group %d: %w: %s", g, ErrUnknown, why.Error())
	}
	return fmt.Errorf("consensus: group %d: %w: %w", g, ErrUnknown, why)
}
