package runner

import (
	"sync"
	"time"
)

// A removed node gets no announcements, but it runs and uses its caches until it hears of its removal. Two rules keep a change safe:
//
//  1. A node begins a schema lease only if its view of the cluster was the latest within maxViewAge. So a removed node begins none later
//     than maxViewAge after its removal.
//  2. Until those leases have expired, a change of a schema, a role or a sequence treats the removed node as one that does not answer.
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

// HasRecentView reports whether the node may begin a schema lease.
func (r *Runner) HasRecentView() bool {
	view, age := r.Node.View()
	if view.Removed(r.Node.ID()) {
		return false
	}
	if age < 0 && !r.IsSingleNode() {
		// No heartbeat is confirmed yet, but the meta group has accepted this start of the node. That may have been a little before Started.
		self, ok := view.Node(r.Node.ID())
		return ok && self.Epoch == r.Node.Epoch() && time.Since(r.Started) <= maxViewAge/2
	}
	return r.IsSingleNode() || age <= maxViewAge
}

// NoteRemovals looks for newly removed nodes in the node's view, and returns when it first saw the latest removal. Regular calls keep a
// change from taking an old removal for a recent one.
func (r *Runner) NoteRemovals() time.Time {
	view, _ := r.Node.View()
	w := &r.removals
	w.mu.Lock()
	defer w.mu.Unlock()
	if count := view.RemovedCount(); count > w.count {
		w.count = count
		w.seenAt = time.Now()
	}
	return w.seenAt
}

// MayMissRemovedNode reports whether an announcement that began at a moment may have skipped a removed node that still uses a cache with
// that lifetime. Call it after the announcement, so that the view has each removal which that knew of.
func (r *Runner) MayMissRemovedNode(began time.Time, lifetime time.Duration) bool {
	return began.Before(r.NoteRemovals().Add(maxViewAge + 2*lifetime)) // the second one is a margin for the offsets of clocks
}
