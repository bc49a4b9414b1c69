package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

const serviceWatch = "cluster.watch"

// watchTimeout is how long a watch request waits for a change, watchRetryDelay the delay after an
// error.
const (
	watchTimeout = time.Second
	// longWatchTimeout applies while heartbeats pause. These end a watch whose node has failed.
	longWatchTimeout = 20 * time.Second
	watchRetryDelay  = 20 * time.Millisecond
	// batchDelay collects several changes into one round.
	batchDelay = 2 * time.Millisecond
	// bystanderDelay replaces it in a large cluster for a node that waits for no change. A split or a join is a series of changes, and
	// each round of each node is a call.
	bystanderDelay = 200 * time.Millisecond
)

// longWatch follows the index in a request that may wait for longWatchTimeout.
const longWatch = 1

// followMetaGroup keeps the node's view up to date, from the local replica of the meta group or
// another node, and saves it once a second or when the meta group moves. It stops the node if that was removed,
// superseded or declared dead. After a removal it first saves the view.
func (n *Node) followMetaGroup() {
	var saved time.Time
	var watch watchAttempts
	stored := new(meta.State)
	for i := 0; n.ctx.Err() == nil; i++ {
		var err error
		isRemote := false
		// A replica without a leader may be cut off because the other members have new addresses,
		// which other nodes may know.
		led := n.reachesMetaLeader()
		if m, ok := n.metaMachine(); ok && n.view.isCurrent(m.State()) && (led || i%2 == 0) {
			err = n.followLocalReplica(m)
		} else {
			err, isRemote = watch.next(n), true
		}
		if n.view.state.Load().Removed(n.id.Node) {
			n.saveView() // so that the next start fails at once
			n.fail(n.removedError())
			return
		}
		if n.isSuperseded(n.view.state.Load()) {
			n.failSuperseded()
			return
		}
		// The reply to a heartbeat says so too, but the link to the leader may be broken.
		if isDeclaredDead(n.view.state.Load(), n.id.Node, n.host.Epoch()) {
			n.failDead()
			return
		}
		if err != nil {
			n.logger.Debug("cluster: changes of the meta group not received; retrying", "err", err)
			sleep(n.ctx, watchRetryDelay)
		}
		// After a restart the node finds the meta group by the stored addresses, also if it has lost its own replica meanwhile.
		// Other changes can wait: otherwise each join would cost every node a copy of the state, and a sync.
		s := n.view.state.Load()
		if s.Index != stored.Index && (time.Since(saved) > time.Second || !locatesMetaGroup(stored, s)) {
			saved, stored = time.Now(), s
			n.saveView()
		}
		sleep(n.ctx, batchDelay)
		if isRemote && err == nil && n.isBystander(s) {
			wait(n.ctx, n.view.awaited, bystanderDelay)
		}
	}
}

// isBystander reports whether the node's view may lag: it is one of many, and has no part in a move. A request that meets a changed shard
// is refused, and then hurries the view, as Await does. But nothing refuses a scan that skips a gap between shards, where one may be new.
func (n *Node) isBystander(s *meta.State) bool {
	if n.heartbeatPause(s) == 0 {
		return false
	}
	for _, m := range s.Moves() {
		if sh, ok := s.Shard(m.Shard); ok {
			if _, isMember := sh.On(n.id.Node); isMember || m.To == n.id.Node {
				return false
			}
		}
	}
	shards := s.In(meta.Span{})
	for i := 1; i < len(shards); i++ {
		if shards[i-1].Span.End != shards[i].Span.Start {
			return false
		}
	}
	return len(shards) > 0 && shards[len(shards)-1].Span.End == ""
}

// enoughAddresses is the number of nodes from which on a stored State does not need the address of another one at once.
const enoughAddresses = 5

// locatesMetaGroup reports whether a stored State is as good as s to find the meta group. It has that group's members with their
// addresses, the address of a node that is becoming a member, and enough other nodes to ask.
func locatesMetaGroup(stored, s *meta.State) bool {
	knows := func(id consensus.NodeID) bool {
		is, exists := s.Node(id)
		was, known := stored.Node(id)
		return !exists || is.Address == "" || known && was.Address == is.Address
	}
	if m, moving := s.Move(meta.MetaShard); moving && !knows(m.To) {
		return false
	}
	if len(stored.Nodes()) < enoughAddresses && slices.ContainsFunc(s.Nodes(), func(n *meta.Node) bool { return !knows(n.ID) }) {
		return false
	}
	is, exists := s.Shard(meta.MetaShard)
	was, known := stored.Shard(meta.MetaShard)
	return !exists || known && slices.EqualFunc(was.Members, is.Members, func(a, b meta.Member) bool { return a.Node == b.Node && knows(b.Node) })
}

// saveView stores the node's view of the cluster, and logs a failure.
func (n *Node) saveView() {
	if err := n.view.save(); err != nil {
		n.logger.Warn("cluster: cannot store the cluster state; check the disk", "dir", n.o.Dir, "err", err)
	}
}

// followLocalReplica copies the State of the local replica and waits for the next change.
func (n *Node) followLocalReplica(m *meta.Machine) error {
	changed := m.Changed()
	if s := m.State(); s.Index > n.view.state.Load().Index {
		if err := n.advanceView(s); err != nil {
			return err
		}
	}
	wait(n.ctx, changed, consensus.UntilPulse(n.o.Interval)) // with a timeout, because a removed replica never changes
	return nil
}

// watchAttempts chooses the nodes that are asked for changes.
type watchAttempts struct {
	count  int
	draws  int              // of other nodes; with one counter for both, a leader that always fails would lead to the same ones
	failed consensus.NodeID // the node of the last attempt, if that has failed
}

// next asks the leader of the meta group, or another node if that has just failed or is silent. If only the link to the leader is broken,
// the others keep naming it, and have the changes too.
func (w *watchAttempts) next(n *Node) error {
	const maxDraws = 8 // this node may know no other
	w.count++
	to, _ := n.metaGroupTarget(w.count)
	for i := 0; i < maxDraws && (to == w.failed || to == n.id.Node || n.isLinkSilent(to)); i++ {
		w.draws++
		to, _ = n.metaGroupCandidate(w.draws)
	}
	err := n.followOtherNode(to)
	if w.failed = 0; err != nil {
		w.failed = to
	}
	return err
}

// followOtherNode asks a node for the changes since the view, waits for them, and applies them.
func (n *Node) followOtherNode(to consensus.NodeID) error {
	if to == 0 || to == n.id.Node {
		return errors.New("no other member of the meta group is known")
	}
	state, timeout := n.view.state.Load(), watchTimeout
	req := binary.AppendUvarint(nil, state.Index)
	if n.pacer.confirmedBy.Load() != 0 && n.heartbeatPause(state) > 0 {
		req, timeout = append(req, longWatch), longWatchTimeout
	}
	ctx, cancel := context.WithTimeout(n.ctx, timeout+watchTimeout)
	defer cancel()
	n.view.setCancelWatch(cancel)
	defer n.view.setCancelWatch(nil)
	answer, err := n.net.Call(ctx, to, serviceWatch, req)
	if err != nil {
		n.metaLeader.CompareAndSwap(uint64(to), 0)
		return err
	}
	d, err := meta.ParseDelta(answer)
	if err != nil {
		return err
	}
	s, err := n.view.stateAfter(d)
	if err != nil || s == nil {
		return err
	}
	return n.advanceView(s)
}

// setCancelWatch stores the function with which cancelStalledWatch cancels the running watch request. nil means that
// no request is running.
func (v *clusterView) setCancelWatch(stop context.CancelFunc) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cancelWatch = stop
}

// serveWatch returns the changes since an index, as soon as there are any or after its timeout. If this node has no
// replica of the meta group, or one that is behind the index, it returns its whole view at once, or an error if the view
// is not later than the index.
func (n *Node) serveWatch(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	since, k := binary.Uvarint(req)
	timeout, poll := watchTimeout, n.o.Interval
	if k > 0 && k == len(req)-1 && req[k] == longWatch {
		timeout, poll = longWatchTimeout, watchTimeout
	} else if k != len(req) || k <= 0 {
		return nil, fmt.Errorf("cluster: %s: malformed request of %d bytes", serviceWatch, len(req))
	}
	for began := time.Now(); ; {
		m, ok := n.metaMachine()
		if !ok || m.State().Index < since {
			d := n.view.state.Load().Whole()
			if d.Index <= since {
				return nil, fmt.Errorf("cluster: %s: node %d has no replica of the meta group", serviceWatch, n.id.Node)
			}
			return d.Append(nil), nil
		}
		changed := m.Changed()
		d := m.Since(since)
		if m.State().Index > since { // by entries that change nothing, but a caller of Latest may wait for their index
			timeout = watchTimeout
		}
		left := timeout - time.Since(began)
		if m.State().Index >= since && !d.Empty() || left <= 0 {
			return d.Append(nil), nil
		}
		wait(ctx, changed, min(left, consensus.UntilPulse(poll))) // with a timeout, because a removed replica never changes
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}
