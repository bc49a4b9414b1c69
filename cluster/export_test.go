package cluster

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// PlanInterval is how often the rebalancer plans while nothing changes.
const PlanInterval = planInterval

// SendHeartbeat sends a heartbeat and returns after the reply.
func (n *Node) SendHeartbeat(ctx context.Context, to consensus.NodeID) error {
	b, err := n.net.Call(ctx, to, serviceHeartbeat, heartbeat{epoch: n.host.Epoch()}.encode())
	if err == nil {
		_, err = decodeHeartbeatReply(b)
	}
	return err
}

// HasLogMarkOf reports whether n knows the current durable end of the other node's log.
func (n *Node) HasLogMarkOf(other *Node) bool {
	n.logMarks.mu.Lock()
	defer n.logMarks.mu.Unlock()
	return n.logMarks.reported[other.id.Node] == other.logMarks.disk.Durable()
}

// LogEnd returns the durable end of the node's log.
func (n *Node) LogEnd() raftlog.Mark { return n.logMarks.disk.Durable() }

// PlacementOf converts a State to the input of a plan.
func PlacementOf(s *meta.State) placement.State { return placementOf(s) }

// MayStartEmpty reports whether the node may create its replica of a shard without data. pending
// simulates a split in progress.
func (n *Node) MayStartEmpty(sh *meta.Shard, pending bool) bool {
	if pending {
		n.splitReplicas.adjust(sh.ID, 1)
		defer n.splitReplicas.adjust(sh.ID, -1)
	}
	return n.mayStartEmpty(sh)
}

// ConfirmsHeartbeat reports whether the reply to a heartbeat confirms the sender's view, and
// whether the heartbeat was accepted.
func (n *Node) ConfirmsHeartbeat() (latest, taken bool) {
	reply := n.monitor.receive(n.id.Node, heartbeat{epoch: n.host.Epoch()})
	return reply.status == heartbeatConfirmed, reply.leader == 0 && reply.status != heartbeatUnknownNode
}

// ChangeTerm simulates a new term of the meta group's leader and reports whether it starts a new
// failure detector.
func (n *Node) ChangeTerm() bool {
	m := n.monitor
	m.mu.Lock()
	before := m.detector
	m.term--
	m.mu.Unlock()
	m.tick()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.detector != before
}

// ReconcileReplicas matches the node's replicas to its view.
func (n *Node) ReconcileReplicas() {
	r := replicaReconciler{n: n, pending: map[meta.ShardID]bool{}}
	r.reconcile(n.view.state.Load())
}

// ProposeControl proposes a Control to a shard that this node leads.
func (n *Node) ProposeControl(ctx context.Context, id meta.ShardID, c *shard.Control) (*shard.Header, error) {
	return n.proposeControl(ctx, consensus.GroupID(id), c)
}

// MetaGroupTarget returns the node to ask for the meta group if its leader is unknown.
func (n *Node) MetaGroupTarget(i int) (consensus.NodeID, bool) {
	n.metaLeader.Store(0)
	return n.metaGroupTarget(i)
}

// AlternateTarget returns the i-th choice among members of the meta group and other nodes.
func AlternateTarget(i int, members, others []consensus.NodeID) (consensus.NodeID, bool) {
	return alternateTarget(i, members, others)
}

// The encoding of requests to shards.
var (
	EncodeRequest = encodeRequest
	DecodeRequest = decodeRequest
)

// LostReplica reports whether a node that rejoined at state s considers a replica lost.
func LostReplica(s *meta.State, node consensus.NodeID, sh *meta.Shard, id consensus.ReplicaID) bool {
	return newLostFolder(s, node).includesReplica(sh, id)
}

// OpenTransports returns the number of open transports.
func (w *TCP) OpenTransports() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.transports)
}

// LearnRoute adds a header to the node's routeCache.
func (n *Node) LearnRoute(h *shard.Header) bool { return n.routeCache.recordHeader(h) }

// HasAllLoads reports whether this node, as the leader of the meta group, has the loads of all live nodes.
func (n *Node) HasAllLoads() bool { return n.monitor.loads.isComplete(n.view.state.Load()) }

// ChangeMember takes a step of a move, without a move.
func (n *Node) ChangeMember(ctx context.Context, id meta.ShardID, kind consensus.ChangeKind, m consensus.Member) error {
	_, err := n.requestLeader(ctx, shardRequest{Shard: id, Steps: []consensus.ChangeStep{{Kind: kind, Member: m}}})
	return err
}

// CampaignForNewShard is campaignForNewShard.
func (n *Node) CampaignForNewShard(g consensus.GroupID) { n.campaignForNewShard(g) }

// HasBreaker reports whether the node has a circuit breaker for another one.
func (n *Node) HasBreaker(id consensus.NodeID) bool {
	_, ok := n.breakers.all.Load(id)
	return ok
}

// BalanceLeader asks for a transfer of leadership as the rebalancer does.
func (n *Node) BalanceLeader(ctx context.Context, id meta.ShardID, to consensus.NodeID) error {
	_, err := n.requestLeader(ctx, shardRequest{Shard: id, Transfer: to, Balances: true})
	return err
}

// ServicePing is the service that a probe calls at a silent node.
const ServicePing = servicePing

// ServiceHeartbeat is the service that receives the heartbeats for the leader of the meta group.
const ServiceHeartbeat = serviceHeartbeat
