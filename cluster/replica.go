package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Replica gives the layer above access to this node's replica of a shard: reads from its store
// under a lease, and changes by commands. It is safe for concurrent use.
type Replica struct {
	n  *Node
	id meta.ShardID
	m  *shard.Machine
	// counted is true if the replica serves a request, which was counted already.
	counted bool
}

// Replica returns this node's replica of a shard, whether it leads or not. If there is none, the
// error wraps consensus.ErrNoReplica.
func (n *Node) Replica(id meta.ShardID) (*Replica, error) {
	r := new(Replica)
	if err := n.initReplica(id, r); err != nil {
		return nil, err
	}
	return r, nil
}

// initReplica sets r to this node's replica of a shard. It fails like Node.Replica, and saves its allocation.
func (n *Node) initReplica(id meta.ShardID, r *Replica) error {
	sm, err := n.host.Machine(consensus.GroupID(id))
	if err != nil {
		return fmt.Errorf("cluster: node %d: shard %d: %w", n.id.Node, id, err)
	}
	m, ok := sm.(*shard.Machine)
	if !ok {
		return fmt.Errorf("cluster: node %d: shard %d is the meta group", n.id.Node, id)
	}
	*r = Replica{n: n, id: id, m: m}
	return nil
}

// ForRequests returns a Replica to keep for serving requests. Its proposals do not count as load, because the requests have.
func (r *Replica) ForRequests() *Replica { return &Replica{n: r.n, id: r.id, m: r.m, counted: true} }

// Shard returns the shard's id.
func (r *Replica) Shard() meta.ShardID { return r.id }

// Node returns the node that holds the replica.
func (r *Replica) Node() *Node { return r.n }

// Store returns the replica's store. A read from it is valid if Header is the same before and after
// it, and accepts the keys.
func (r *Replica) Store() shard.Store { return r.m.Store() }

// Header returns the shard's span and generation, as of the last applied change.
func (r *Replica) Header() *shard.Header { return r.m.Header() }

// Admit is for a caller on this node that serves its request itself instead of using Node.CallSpan. It reports whether the shard
// has this generation and accepts the keys from first to last, both included. It then counts the request as load. The
// caller checks the lease.
func (r *Replica) Admit(generation uint64, first, last string) bool {
	return r.AdmitFor(r.n.id.Node, generation, first, last)
}

// AdmitFor is Admit for a client at any node: see OnBehalfOf.
func (r *Replica) AdmitFor(client consensus.NodeID, generation uint64, first, last string) bool {
	if h := r.Header(); h.Generation != generation || !h.CoversKeys(first, last) {
		return false
	}
	r.countOperation(client)
	return true
}

// Leads reports whether the replica leads its shard, as far as it knows.
func (r *Replica) Leads() bool {
	return r.n.host.Leader(consensus.GroupID(r.id)).Node == r.n.id.Node
}

// Lease returns the shard's lease if this node holds it and has applied all committed entries, so that a local read
// is linearizable. See consensus.Host.Lease.
func (r *Replica) Lease() (consensus.Lease, bool) { return r.n.host.Lease(consensus.GroupID(r.id)) }

// Holds returns the shard's lease if this node holds it, even if committed entries are not applied yet. See
// consensus.Host.Holds.
func (r *Replica) Holds() (consensus.Lease, bool) { return r.n.host.Holds(consensus.GroupID(r.id)) }

// ReadIndex waits until a read of the replica's store is linearizable: see consensus.Host.ReadIndex. It returns an
// *UnavailableError if too few of the shard's nodes are reachable.
func (r *Replica) ReadIndex(ctx context.Context) error {
	ctx, cancel := r.n.whileAvailable(ctx, r.id)
	defer cancel()
	return r.n.host.ReadIndex(ctx, consensus.GroupID(r.id))
}

var commandBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Propose replicates a command for the store and returns the store's answer. generation is that of
// the header for which the command was made. If the shard has another generation by then, the
// command is not applied and the error is a *shard.StaleError. Other errors are those of
// consensus.Host.Propose.
func (r *Replica) Propose(ctx context.Context, generation uint64, c consensus.Command) ([]byte, error) {
	buf := commandBuffers.Get().(*[]byte)
	b := append(shard.AppendCommand((*buf)[:0], generation), c.Data...)
	c.Data = b
	result, err := r.n.host.Propose(ctx, consensus.GroupID(r.id), c) // copies the data
	*buf = b
	commandBuffers.Put(buf)
	if errors.Is(err, consensus.ErrUnknown) && errors.Is(err, consensus.ErrClosed) && r.m.HasEnded(generation) {
		// The replica of a merged shard closes after the merge, which ended this generation. The
		// command can no longer commit.
		return nil, &shard.StaleError{Header: r.m.Header()}
	}
	if err != nil {
		return nil, err
	}
	if !r.counted {
		r.countOperation(0)
	}
	return shard.ParseResult(result.Data)
}

// countOperation counts an operation that the replica served as leader for a client on the given
// node, 0 if unknown.
func (r *Replica) countOperation(client consensus.NodeID) {
	r.m.CountOperation(client)
	r.n.ops.Add(1)
}

// proposeControl proposes a change of the shard's header, queues its report, and returns the new header. Before a split
// it blocks reads of the keys that move, until the split is applied or rejected.
func (n *Node) proposeControl(ctx context.Context, g consensus.GroupID, c *shard.Control) (*shard.Header, error) {
	r, err := n.Replica(meta.ShardID(g))
	if err != nil {
		return nil, err
	}
	undo := func() {}
	if c.Kind == shard.Split {
		// The new shard may serve writes before this replica has applied the split.
		if undo, err = r.m.BlockReads(c.Generation, c.Key); err != nil {
			return nil, err
		}
	}
	finish := func(result consensus.Result, err error) (h *shard.Header, _ error) {
		if err == nil {
			h, err = shard.ParseControlResult(result.Data)
		}
		if err == nil {
			n.reportQueue.add(g)
		} else if !errors.Is(err, consensus.ErrUnknown) {
			undo()
		}
		return h, err
	}
	result, err := n.host.Propose(ctx, g, consensus.Command{Data: c.Encode(), Alone: true})
	var pending *consensus.PendingError
	if errors.As(err, &pending) {
		// Otherwise only a repeated request would unblock the reads or report the header, and none may come.
		n.background.Go(func() { _, _ = finish(pending.Wait(n.ctx)) })
	}
	return finish(result, err)
}
