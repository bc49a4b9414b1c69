package consensus

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// maybeQuiesce counts an idle tick of the leader. After QuiesceTicks of them it quiesces the group
// if every member is up to date or unreachable. Node heartbeats then replace the group's own.
func (r *replica) maybeQuiesce() {
	r.idleTicks++
	limit := r.host.opts.QuiesceTicks
	if limit < 0 || r.idleTicks < limit && !rarely("quiesce early") || !r.canQuiesce() {
		return
	}
	last, err := r.log.LastIndex()
	if err != nil || r.applied.Load() != last {
		return
	}
	members, absent, ok := r.quiesceMembers(last)
	if !ok {
		return
	}
	r.absentNodes = absent
	r.stopTicking(last)
	for _, m := range members {
		r.sendControl(m.Replica, kindQuiesce, r.term, last)
	}
}

// quiesceMembers returns the members that quiesce with the leader and the nodes of those that are
// left behind, or false if the group must stay awake.
//
// Only node heartbeats watch over a quiesced group. A member that quiesces with it must therefore
// be up to date, with valid support in both directions between its node and this one. A member
// without support in either direction is left behind: Raft heartbeats cannot reach it, and the next
// heartbeat of its node wakes the group, see peerReturned. A quorum must quiesce together, or no
// new leader could be elected.
func (r *replica) quiesceMembers(last uint64) (quiescing []Member, absent []NodeID, ok bool) {
	upToDate := map[ReplicaID]bool{r.id: true}
	r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		upToDate[ReplicaID(id)] = p.Match == last && p.State == tracker.StateReplicate
	})
	now := r.now()
	voters := 0
	if r.config.isVoter(r.id) {
		voters++
	}
	for _, m := range r.config.members {
		if m.Replica == r.id {
			continue
		}
		switch given, received := r.host.peers.supportBetween(m.Node, now); {
		case given && received && upToDate[m.Replica]:
			quiescing = append(quiescing, m)
			if r.config.isVoter(m.Replica) {
				voters++
			}
		case given || received:
			return nil, nil, false
		default:
			absent = append(absent, m.Node)
		}
	}
	// counts one configuration, since canQuiesce rejects joint ones
	return quiescing, absent, voters > len(r.config.state.GetVoters())/2
}

// canQuiesce reports whether the leader is ready and has nothing to do: no proposals, reads, membership change, snapshot, commit message or
// transfer. It also requires hasQuorumSupport.
func (r *replica) canQuiesce() bool {
	r.mu.Lock()
	waiting := len(r.queue) > 0 || r.nextRead != nil
	r.mu.Unlock()
	return !waiting && r.leaderReady && len(r.proposed)+len(r.inflight)+len(r.reads.waitingForApply) == 0 && r.reads.round == nil &&
		r.change == nil && !r.config.joint() && r.installing == nil && r.snapshotsSending == 0 && !r.applying &&
		len(r.deferredCommits.messages) == 0 && r.rn.BasicStatus().LeadTransferee == 0 && r.hasQuorumSupport()
}

// hasQuorumSupport reports whether a quorum supports this leader.
func (r *replica) hasQuorumSupport() bool {
	g := r.leaseSupport.Load()
	return g != nil && g.until() > r.now()
}

// stopTicking quiesces this replica, whose log ends at last. It also frees its read-ahead windows and
// empty slices, and emits EventSleep.
func (r *replica) stopTicking(last uint64) {
	r.dropReadAhead()
	r.releaseEmptySlices()
	r.awake = false
	r.idleTicks = 0
	if !r.quiesced.Swap(true) { // the leader may repeat its message
		r.quiescedAt = quiescePoint{term: r.term, index: last, leading: r.role == raft.StateLeader}
		r.emitQuiesceEvent(EventSleep)
	}
}

// releaseEmptySlices frees the memory of empty slices. Most groups of a node are quiesced.
func (r *replica) releaseEmptySlices() {
	if len(r.proposed) == 0 {
		r.proposed = nil
	}
	if len(r.inflight) == 0 {
		r.inflight = nil
	}
	if len(r.deferredCommits.messages) == 0 {
		r.deferredCommits.messages = nil
	}
}

// onQuiesce quiesces a follower if its state is the one that the leader assumes. Otherwise it wakes
// the leader.
func (r *replica) onQuiesce(m *controlMessage) {
	term, index := m.uvarint(0), m.uvarint(1)
	if term < r.term {
		return
	}
	last, err := r.log.LastIndex()
	if err == nil && term == r.term && r.lead == m.fromReplica && r.role == raft.StateFollower &&
		last == index && r.rn.BasicStatus().GetCommit() == index && r.reads.round == nil {
		r.stopTicking(index)
		return
	}
	r.wake()
	r.sendControl(m.fromReplica, kindWake)
}

// wakesPerTick bounds the groups that a worker wakes per tick after a node has returned.
const wakesPerTick = 64

// peerReturned handles the first heartbeat of a node that was silent. It wakes the groups that
// quiesced without the node's replica, which may lag. Only the leader knows which nodes it left
// behind; if it has stepped down or restarted since, its group is awake.
func (hw *hostWorker) peerReturned(node NodeID) {
	for _, g := range slices.Sorted(maps.Keys(hw.replicas)) { // ordered, so that a replayed test wakes them alike
		if r := hw.replicas[g]; !r.inWakeQueue && slices.Contains(r.absentNodes, node) {
			r.inWakeQueue = true
			hw.wakeQueue = append(hw.wakeQueue, r)
		}
	}
	hw.wakeNext()
}

// wakeNext wakes the next wakesPerTick groups of the wake queue.
func (hw *hostWorker) wakeNext() {
	n := min(wakesPerTick, len(hw.wakeQueue))
	for _, r := range hw.wakeQueue[:n] {
		r.inWakeQueue = false
		if !r.stopped && len(r.absentNodes) > 0 { // else it has woken already
			r.wake()
			r.markDirty()
		}
	}
	clear(hw.wakeQueue[:n])
	if hw.wakeQueue = hw.wakeQueue[n:]; len(hw.wakeQueue) == 0 {
		hw.wakeQueue = nil
	}
	if hw.wakeQueueLen.Store(int32(len(hw.wakeQueue))); hw.wakeQueue != nil {
		hw.host.requestTicks()
	}
}

// supportBetween reports whether the support for a node, and the support from it, are valid at now.
func (t *peerTable) supportBetween(node NodeID, now time.Duration) (given, received bool) {
	p := t.find(node)
	_, _, given = p.supportFor(now)
	s := p.supportFrom.Load()
	return given, s != nil && now < s.until
}

// wake makes a quiesced replica tick again, and emits EventWake. A leader also sends Raft heartbeats at once.
func (r *replica) wake() {
	if r.resumeTicking() && r.role == raft.StateLeader {
		// The sender is the local append thread, because Raft accepts local messages from no other.
		_ = r.rn.Step(&pb.Message{Type: pb.MsgBeat.Enum(), From: new(raft.LocalAppendThread)})
	}
}

// resumeTicking is wake without the heartbeats, and reports whether the replica was quiesced. It suffices before a proposal: its append
// wakes the followers that quiesced with the leader, because these were up to date.
func (r *replica) resumeTicking() bool {
	if r.awake {
		return false
	}
	r.awake, r.idleTicks, r.absentNodes = true, 0, nil
	if r.quiesced.Swap(false) {
		r.emitQuiesceEvent(EventWake)
	}
	r.leaderSilentTicks = 0
	r.skipTicks = 1 // a leader must hear its followers before CheckQuorum counts them
	r.hostWorker.addToBucket(r)
	return true
}

// wakeFor wakes the replica for a message from another one. A follower woken by a replica other
// than its leader wakes the leader too; otherwise it would be awake alone.
func (r *replica) wakeFor(from ReplicaID) {
	wasAsleep := !r.awake
	r.wake()
	if wasAsleep && r.role == raft.StateFollower && r.lead != 0 && r.lead != from {
		r.sendControl(r.lead, kindWake)
	}
}

// isResponseFromBeforeQuiesce reports whether m responds to a message that the leader sent before it
// quiesced. Such a response does not wake it.
func (r *replica) isResponseFromBeforeQuiesce(m *pb.Message) bool {
	return !r.awake && m.GetTerm() <= r.term && (m.GetType() == pb.MsgHeartbeatResp || m.GetType() == pb.MsgAppResp && !m.GetReject())
}
