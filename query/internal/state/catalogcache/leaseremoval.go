package catalogcache

import (
	"sync"
	"time"
)

// A removed node gets no announcements, but it runs and uses its leases until it hears of its removal. Two rules keep a change safe:
//
//  1. A node begins a lease only if its view of the cluster was the latest within maxViewAge. So a removed node begins none later than
//     maxViewAge after its removal.
//  2. Until those leases have expired, a change treats the removed node as one that does not answer.
//
// The meta group does not record when it removed a node. So each node counts from when it first saw the removal, also after a restart.

// maxViewAge outlasts the pauses between heartbeats and a failover of the meta group, so that neither ends the leases.
const maxViewAge = 30 * time.Second

// A removalWatch knows when this node first saw the latest removal.
type removalWatch struct {
	mu     sync.Mutex
	count  uint64    // guarded by mu; of the removed nodes
	seenAt time.Time // guarded by mu; zero while count is 0
}

// hasRecentView reports whether the node may begin a lease.
func (c *Cluster) hasRecentView() bool {
	view, age := c.runner.Node.View()
	if view.Removed(c.runner.Node.ID()) {
		return false
	}
	return c.runner.IsSingleNode() || (age >= 0 && age <= maxViewAge)
}

// NoteRemovals looks for newly removed nodes in the node's view, and returns when it first saw the latest removal. Regular calls keep a
// change from taking an old removal for a recent one.
func (c *Cluster) NoteRemovals() time.Time {
	view, _ := c.runner.Node.View()
	w := &c.removals
	w.mu.Lock()
	defer w.mu.Unlock()
	if count := view.RemovedCount(); count > w.count {
		w.count = count
		w.seenAt = time.Now()
	}
	return w.seenAt
}

// removedNodeMayHoldLease reports whether a node that the view lacks may have had a lease at a moment or later.
func (c *Cluster) removedNodeMayHoldLease(from time.Time) bool {
	longest := c.shortLeaseLength() + longLeaseExtension
	return from.Before(c.NoteRemovals().Add(maxViewAge + 2*longest)) // the second lease is a margin for the offsets of clocks
}
