package shard

import (
	"io"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Store holds the data of a shard for the layer above, package txn. It is the state machine of
// the commands that the fence of Machine accepts. None of its answers begins with the byte 0xff,
// its Views are Parts, and View may be called at any time.
type Store interface {
	consensus.StateMachine
	// Drop removes the keys in [start, end) and replaces rows, the Host's own key-value pairs (see
	// consensus.Row), atomically. It changes neither the applied index nor the durable one. It may
	// be called while Apply runs; a crash that undoes the Drop also undoes everything applied after
	// it. An empty end means no upper bound.
	Drop(start, end string, rows []consensus.Row) error
	// Absorb applies b, which has no commands, and copies the keys in [start, end) of from, a View
	// of another Store of the same kind, atomically.
	Absorb(b *consensus.Batch, from consensus.View, start, end string) error
}

// Stores opens the Stores of a node's replicas.
type Stores interface {
	// Store returns the unopened Store of the node's replica of a shard. At most one per shard is
	// in use at a time.
	Store(id meta.ShardID) (Store, error)
	// Err returns why writes no longer become durable, for example because the disk is full, and
	// nil while they do. The node has to stop on an error.
	Err() error
	// Close is called after all Stores are closed. Data that is not durable by then may be lost.
	Close() error
}

// IndependentStores adapts a function to Stores, for Stores that share no log or other resource.
type IndependentStores func(id meta.ShardID) (Store, error)

// Store implements Stores.
func (e IndependentStores) Store(id meta.ShardID) (Store, error) { return e(id) }

// Err implements Stores.
func (e IndependentStores) Err() error { return nil }

// Close implements Stores.
func (e IndependentStores) Close() error { return nil }

// A Part is a View of which a key range can be written.
type Part interface {
	consensus.View
	// WritePart writes the keys in [start, end) in the format that consensus.StateMachine.Stage
	// reads, as a Store with the index, term and rows of at.
	WritePart(w io.Writer, start, end string, at consensus.State) error
}

// A StatefulPart is a Part of a Store that has state beside its keys and rows, such as the closed
// timestamp of package txn. Held saves that state at a split, and Hold restores it: all replicas of
// the new shard start with it, even one that is created after a crash from a Store that has applied
// later commands.
type StatefulPart interface {
	Part
	// Held returns that state, encoded. It also returns an error that an earlier method of the view
	// could not return.
	Held() ([]byte, error)
	// Hold replaces the state by a result of Held of an earlier view. It must be the first call on
	// a view.
	Hold(held []byte) error
}
