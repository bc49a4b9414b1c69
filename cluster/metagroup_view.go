package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/folder"
)

// A clusterView is the node's latest known State of the meta group. It never moves back.
type clusterView struct {
	fs  vfs.FS
	dir string

	state       atomic.Pointer[meta.State]
	confirmedAt atomic.Int64 // when the state was last known to be the latest, in nanoseconds since origin; 0 if never
	origin      time.Time    // before any confirmation; its monotonic reading keeps steps of the wall clock out of the age

	latestChange atomic.Uint64 // index of the latest change, as reported by the leader
	awaited      chan struct{} // see hurry

	mu            sync.Mutex
	changed       chan struct{}                     // guarded by mu; closed at the next change
	cancelWatch   context.CancelFunc                // guarded by mu; cancels the current watch request, nil if there is none
	missingChange uint64                            // guarded by mu; the change that an earlier heartbeat reported and that is still missing
	addresses     map[consensus.NodeID]knownAddress // guarded by mu; reported by the nodes themselves
}

func (v *clusterView) init(fs vfs.FS, dir string) {
	v.fs, v.dir, v.changed, v.addresses = fs, dir, make(chan struct{}), map[consensus.NodeID]knownAddress{}
	v.awaited = make(chan struct{}, 1)
	v.origin = time.Now().Add(-time.Nanosecond)
	v.state.Store(new(meta.State))
}

const viewFileName = "cluster.book"

// load reads the view that the node stored before its last stop, for the addresses of the other
// nodes.
func (v *clusterView) load() error {
	b, err := folder.ReadFile(v.fs, v.fs.PathJoin(v.dir, viewFileName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var s *meta.State
	d, err := meta.ParseDelta(b)
	if err == nil {
		s, err = new(meta.State).Follow(d)
	}
	if err != nil {
		return fmt.Errorf("cluster: %s: %w", v.fs.PathJoin(v.dir, viewFileName), err)
	}
	v.advance(s)
	return nil
}

// save stores the view, so that the node finds the others after a restart.
func (v *clusterView) save() error {
	d := v.state.Load().Whole()
	return folder.ReplaceFile(v.fs, v.dir, viewFileName, d.Append(nil))
}

// confirm records that the state was the latest at a time.
func (v *clusterView) confirm(at time.Time) {
	for now := int64(at.Sub(v.origin)); ; {
		old := v.confirmedAt.Load()
		if old >= now || v.confirmedAt.CompareAndSwap(old, now) {
			return
		}
	}
}

// isCurrent reports whether the State of the local replica of the meta group is at least as late as
// the view and the latest reported change. A replica may be cut off or still empty.
func (v *clusterView) isCurrent(s *meta.State) bool {
	return s.Index >= v.state.Load().Index && s.Index >= v.latestChange.Load()
}

// recordLatestChange raises latestChange to changed, the index of a change that the leader reported.
func (v *clusterView) recordLatestChange(changed uint64) {
	for {
		old := v.latestChange.Load()
		if old >= changed || v.latestChange.CompareAndSwap(old, changed) {
			return
		}
	}
}

// cancelStalledWatch cancels the running watch request if the view still lacks a change that an
// earlier heartbeat reply reported: the node that was asked for changes does not answer. changed is
// the latest change that the current reply reports.
func (v *clusterView) cancelStalledWatch(changed uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.state.Load().Index >= changed:
		v.missingChange = 0
	case v.missingChange == 0:
		v.missingChange = changed
	case v.state.Load().Index < v.missingChange && v.cancelWatch != nil:
		v.cancelWatch()
		v.missingChange = 0
	}
}

// endWatch cancels the running watch request, if there is one.
func (v *clusterView) endWatch() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.cancelWatch != nil {
		v.cancelWatch()
	}
}

// advance replaces the state by s, unless s is older, and wakes those that wait for a change.
func (v *clusterView) advance(s *meta.State) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if s.Index < v.state.Load().Index {
		return
	}
	v.state.Store(s)
	close(v.changed)
	v.changed = make(chan struct{})
}

// applyDelta applies a delta to the state.
func (v *clusterView) applyDelta(d meta.Delta) error {
	s, err := v.stateAfter(d)
	if err == nil && s != nil {
		v.advance(s)
	}
	return err
}

// stateAfter returns the state after a delta, or nil if it is not later than the current one.
func (v *clusterView) stateAfter(d meta.Delta) (*meta.State, error) {
	from := v.state.Load()
	if d.Index < from.Index || d.Empty() && d.Index == from.Index {
		return nil, nil
	}
	return from.Follow(d)
}

// hurry ends the bystanderDelay, because a caller needs the next change.
func (v *clusterView) hurry() {
	select {
	case v.awaited <- struct{}{}:
	default:
	}
}

// nextChange returns a channel that is closed at the next change.
func (v *clusterView) nextChange() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.changed
}

// View returns the node's view of the cluster, without any communication, and how long ago it was
// known to be the latest. The age is negative if it never was.
func (n *Node) View() (s *meta.State, age time.Duration) {
	at := n.view.confirmedAt.Load() // read first: the state may be later than its age says, but not earlier
	s = n.view.state.Load()
	if at == 0 {
		return s, -1
	}
	return s, time.Since(n.view.origin) - time.Duration(at)
}

// Format returns the cluster's format in the node's View. Unlike View it reads no clock.
func (n *Node) Format() uint64 { return n.view.state.Load().Format }

// Await waits until this node's view satisfies ok, and returns that State. It fails if ctx ends or the node closes first.
func (n *Node) Await(ctx context.Context, ok func(*meta.State) bool) (*meta.State, error) {
	for {
		changed := n.view.nextChange()
		if s := n.view.state.Load(); ok(s) {
			return s, nil
		}
		n.view.hurry()
		waiting := account.Begin(ctx)
		select {
		case <-changed:
			waiting.End(account.OtherNodes)
		case <-n.ctx.Done():
			return nil, fmt.Errorf("cluster: node %d: %w", n.id.Node, consensus.ErrClosed)
		case <-ctx.Done():
			return nil, fmt.Errorf("cluster: node %d: %w", n.id.Node, context.Cause(ctx))
		}
	}
}

// advanceView replaces the node's view. A new format is first stored in the identity, so that an
// older program refuses to start from the folder once the new format is in use.
func (n *Node) advanceView(s *meta.State) error {
	old := n.view.state.Load().Format
	if err := n.updateIdentity(func(id *identity) { id.Format = max(id.Format, s.Format) }); err != nil {
		return err
	}
	if s.Format > old && old != 0 {
		n.logger.Info("cluster: storage format raised; this node can no longer be downgraded", "from", old, "to", s.Format)
	}
	n.view.advance(s)
	return nil
}
