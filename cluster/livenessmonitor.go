package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/internal/liveness"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A livenessMonitor runs the failure detector for all nodes while its node leads the meta group.
type livenessMonitor struct {
	n       *Node
	started time.Time

	loads loadTable

	mu           sync.Mutex
	detector     *liveness.Detector // guarded by mu; nil unless this node leads the meta group
	term         uint64             // guarded by mu; in which detector was created
	undeclared   []liveness.Action  // guarded by mu; declarations in order, the first one in progress
	watchedIndex uint64             // guarded by mu; index of the State whose nodes detector watches
}

// now returns the time since the monitor started, which is the detector's clock.
func (m *livenessMonitor) now() time.Duration { return time.Since(m.started) }

// run ticks once per interval until the node stops.
func (m *livenessMonitor) run() {
	t := time.NewTimer(consensus.UntilPulse(m.n.o.Interval))
	defer t.Stop()
	for {
		select {
		case <-t.C:
			t.Reset(consensus.UntilPulse(m.n.o.Interval))
			m.tick()
		case <-m.n.ctx.Done():
			return
		}
	}
}

// tick advances the failure detector while this node leads the meta group, and starts the probes
// and declarations that it asks for.
//
// It keeps one detector for as long as the node leads in the same term. An expired lease does not
// matter: received heartbeats stay valid, and declarations take effect only when the group commits
// them. On an overloaded machine leases expire all the time.
func (m *livenessMonitor) tick() {
	var st consensus.Status
	var err error
	if m.n.leadsMetaGroup() { // Status wakes a worker
		st, err = m.n.host.Status(metaGroup)
	}
	machine, ok := m.n.metaMachine()
	m.mu.Lock()
	defer m.mu.Unlock()
	leads := ok && err == nil && st.Role == "leader"
	if !leads || st.Term != m.term {
		m.detector, m.term = nil, st.Term
		m.loads.reset()
	}
	if !leads {
		return
	}
	state := machine.State()
	if m.detector == nil {
		d, err := liveness.New(m.now(), liveness.Options{Interval: m.n.o.Interval, SuspectFor: m.n.o.DeadAfter, Seed: state.Index})
		if err != nil {
			m.n.logger.Error("cluster: cannot start the failure detector; replicas of dead nodes will not be replaced", "err", err)
			return
		}
		m.detector, m.watchedIndex = d, 0
	}
	if state.Changed != m.watchedIndex {
		m.watchNodes(state)
	}
	actions := m.detector.Tick(m.now())
	if self, ok := state.Node(m.n.id.Node); ok && self.Condition == meta.Suspect && len(m.undeclared) == 0 {
		// An earlier leader has suspected this node, which no detector watches now.
		actions = append(actions, liveness.Action{Kind: liveness.DeclareAlive, Node: self.ID, Epoch: self.Epoch})
	}
	for _, a := range actions {
		if a.Kind == liveness.Probe {
			m.n.background.Go(func() { m.probe(a) })
			continue
		}
		if m.undeclared = append(m.undeclared, a); len(m.undeclared) == 1 {
			m.n.background.Go(m.declareAll)
		}
	}
}

// watchNodes makes the detector watch the other started nodes of the State, and forget removed
// ones. m.mu must be held.
func (m *livenessMonitor) watchNodes(state *meta.State) {
	isNew := m.watchedIndex == 0
	m.watchedIndex = state.Changed
	for _, id := range m.detector.Watched() {
		if _, ok := state.Node(id); !ok {
			m.detector.Forget(id)
		}
	}
	for _, node := range state.Nodes() {
		if node.ID != m.n.id.Node && node.Condition != meta.Joining {
			// The declaration of an earlier leader may arrive after this detector was created.
			if c, _ := m.detector.Condition(node.ID, m.now()); c != detectorConditions[node.Condition] && len(m.undeclared) == 0 {
				m.detector.Forget(node.ID)
			}
			m.detector.Watch(node.ID, node.Epoch, detectorConditions[node.Condition], m.now())
			if isNew && node.Condition == meta.Live { // it may be in a pause that it has announced to the last leader
				m.detector.Pause(node.ID, m.n.heartbeatPause(state))
			}
		}
	}
}

var detectorConditions = map[meta.Condition]liveness.Condition{
	meta.Live: liveness.Alive, meta.Suspect: liveness.Suspect, meta.Dead: liveness.Dead,
}

// receive records a heartbeat and the sender's loads if this node runs the failure detector, and
// returns the sender's status. Otherwise the reply names the leader of the meta group, if one is
// known.
func (m *livenessMonitor) receive(from consensus.NodeID, beat heartbeat) heartbeatReply {
	_, confirmed := m.n.host.Lease(metaGroup) // before the state is read
	m.mu.Lock()
	defer m.mu.Unlock()
	machine, ok := m.n.metaMachine()
	if m.detector == nil || !ok {
		return heartbeatReply{leader: m.n.host.Leader(metaGroup).Node, status: heartbeatUnknownNode}
	}
	state := machine.State()
	reply := heartbeatReply{changed: state.Changed}
	if !confirmed {
		reply.status = heartbeatUnconfirmed
	}
	// The State comes first: the detector does not watch this node, and may have missed a declaration of an earlier leader.
	if node, ok := state.Node(from); ok && node.Epoch > beat.epoch || isDeclaredDead(state, from, beat.epoch) {
		reply.status = heartbeatDeadNode
		return reply
	}
	if from == m.n.id.Node || m.detector.Heartbeat(from, beat.epoch, beat.lag, m.now()) {
		m.detector.Pause(from, beat.pause)
		for _, peer := range beat.latePeers {
			m.detector.Doubt(peer)
		}
		if beat.loads != nil {
			reply.frameStatus = m.loads.apply(from, beat.epoch, beat.loads)
		} else if !m.loads.has(from, beat.epoch) {
			reply.frameStatus = frameGap // the table was reset, and the node's loads may never change again
		}
		return reply
	}
	reply.status = heartbeatUnknownNode
	return reply
}

var declaredConditions = map[liveness.ActionKind]meta.Condition{
	liveness.DeclareAlive: meta.Live, liveness.DeclareSuspect: meta.Suspect, liveness.DeclareDead: meta.Dead,
}

// declareAll proposes the detector's declarations one after the other, in their order.
func (m *livenessMonitor) declareAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.undeclared) > 0 {
		a := m.undeclared[0]
		m.mu.Unlock()
		m.declare(a)
		m.mu.Lock()
		m.undeclared = m.undeclared[1:]
	}
	m.undeclared = nil
}

// declare proposes to the meta group that a node is live, suspect or dead, as the detector has decided. It does
// nothing if the node was removed meanwhile. If the outcome is unknown or the node's condition has changed, it drops
// the detector, so that the next tick starts a new one from the State.
func (m *livenessMonitor) declare(a liveness.Action) {
	c := declaredConditions[a.Kind]
	machine, ok := m.n.metaMachine()
	if !ok {
		return
	}
	node, ok := machine.State().Node(a.Node)
	if !ok {
		return
	}
	level := slog.LevelWarn
	if c == meta.Live {
		level = slog.LevelInfo
	}
	m.n.logger.Log(m.n.ctx, level, "cluster: marking a node as "+c.String(), "peer", uint64(a.Node), "epoch", a.Epoch, "condition", c.String())
	ctx, cancel := context.WithTimeout(m.n.ctx, shardRequestTimeout)
	defer cancel()
	_, err := m.n.Propose(ctx, &meta.Declare{Node: a.Node, Epoch: a.Epoch, Condition: c, Turn: node.Told})
	if err == nil {
		return
	}
	m.n.logger.Warn("cluster: cannot record the status of a node", "peer", uint64(a.Node), "condition", c.String(), "err", err)
	var refused *meta.RefusedError
	if !errors.As(err, &refused) || errors.Is(err, meta.ErrChanged) {
		m.mu.Lock()
		m.detector = nil // the detector disagrees with the State: start a new one
		m.mu.Unlock()
	}
}
