package meta

import (
	"errors"
	"fmt"
)

// The reasons why a command is refused.
var (
	// ErrCluster: the command is for another cluster, or no cluster was created yet.
	ErrCluster = errors.New("wrong cluster")
	// ErrFormat: the program, or a node's program, does not support the required format.
	ErrFormat = errors.New("incompatible format")
	// ErrNodeID: a new node cannot get this id.
	ErrNodeID = errors.New("node id is taken")
	// ErrNoNode: the node never existed. ErrRemoved: it was removed.
	ErrNoNode  = errors.New("no such node")
	ErrRemoved = errors.New("node was removed")
	// ErrEpoch: the epoch is not the node's current one, or a start reuses an old one.
	ErrEpoch = errors.New("wrong epoch")
	// ErrAddress: another node has this address.
	ErrAddress = errors.New("address is taken")
	// ErrTooFew: there are fewer nodes than the replicas that shards should have.
	ErrTooFew = errors.New("too few nodes")
	// ErrHolds: the node still has replicas.
	ErrHolds = errors.New("node holds replicas")
	// ErrNoShard: the shard does not exist.
	ErrNoShard = errors.New("no such shard")
	// ErrOverlap: another shard has a part of the span.
	ErrOverlap = errors.New("span is taken")
	// ErrMoving: the shard already has a move, or another one than the command names.
	ErrMoving = errors.New("a move is under way")
	// ErrInvalid: the arguments are invalid in the current state.
	ErrInvalid = errors.New("invalid")
	// ErrChanged: the command was proposed for an earlier state, and may be a delayed duplicate.
	ErrChanged = errors.New("changed meanwhile")
	// ErrFull: a limit of this package is reached.
	ErrFull = errors.New("too many")
)

// errorCodes maps errors to their codes on the wire: index plus 1. New errors go to the end.
var errorCodes = []error{
	ErrCluster, ErrFormat, ErrNodeID, ErrNoNode, ErrRemoved, ErrEpoch, ErrAddress, ErrTooFew,
	ErrHolds, ErrNoShard, ErrOverlap, ErrMoving, ErrInvalid, ErrFull, ErrChanged,
}

// A RefusedError is the reason why a command was refused. The state did not change. It wraps one of
// the errors above.
type RefusedError struct {
	Kind error
	Text string // which value was wrong, and what to do
}

func (e *RefusedError) Error() string { return fmt.Sprintf("meta: %v: %s", e.Kind, e.Text) }

func (e *RefusedError) Unwrap() error { return e.Kind }
