package consensus

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// When a node is lost, its groups elect new leaders without waiting for Raft's election timeout:
// one replica of each group campaigns at once, and the others follow by rank if it is not elected.

// maxCampaigns is how many ticks in a row a replica campaigns for a lost leader. After that Raft's
// election timeout, which is random, decides.
const maxCampaigns = 3

// campaign starts an election unless a leader is known. It schedules another one for the next tick, up to maxCampaigns:
// voters whose support for the lost leader has not expired, or that have a longer log, refuse the first. A candidate does
// not restart its own election, except once when campaigns is 0, because the votes of an earlier election may have been
// lost.
func (r *replica) campaign() {
	r.handleReady() // role must be current: a pre-vote in this pass may have made the replica a candidate
	if r.lead != 0 || r.role == raft.StateLeader || r.role == raft.StateCandidate && r.campaigns > 0 {
		return
	}
	_ = r.rn.Campaign() // refused for learners and while a change is unapplied
	if r.campaigns++; r.campaigns < maxCampaigns {
		r.campaignIn = 1
	}
}

// afterVoteRequest reacts to a vote request that Raft has handled. If the candidate cannot win,
// because its log is behind this replica's or the vote is split, it schedules a campaign; the
// replica with the lowest id campaigns first. A replica that granted its vote postpones its own
// campaign. A replica that knows a leader or is no voter schedules none.
func (r *replica) afterVoteRequest(m *pb.Message) {
	r.handleReady()
	if m.GetType() == pb.MsgVote && r.campaignIn > 0 && r.rn.BasicStatus().GetVote() == m.GetFrom() {
		r.campaignIn = max(r.campaignIn, 1+rankTicks)
		return
	}
	if r.lead != 0 || r.role == raft.StateLeader || !r.config.isVoter(r.id) {
		return
	}
	if r.role == raft.StateCandidate {
		// Its votes may be in transit. After a split vote only the lowest id restarts: with round
		// trips above a tick, two candidates would split again and again. Raft's election timeout
		// covers the rest.
		if m.GetType() == pb.MsgVote && m.GetTerm() == r.term {
			r.campaignIn, r.campaigns = 0, 0
			if r.votersBelow(0) == 0 {
				r.campaignIn = 1
			}
		}
		return
	}
	index, _ := r.log.LastIndex() // never fails
	term, err := r.log.Term(index)
	if err != nil || term < m.GetLogTerm() || term == m.GetLogTerm() && index <= m.GetIndex() {
		return
	}
	if in := 1 + r.votersBelow(ReplicaID(m.GetFrom())); r.campaignIn == 0 || in <= r.campaignIn {
		r.campaignIn, r.campaigns = in, 0
	}
}

// votersBelow counts the voters whose id is lower than this replica's, on nodes that this node supports
// because their heartbeats arrive. It skips the replica except.
func (r *replica) votersBelow(except ReplicaID) (n int) {
	for _, m := range r.config.members {
		if m.Replica < r.id && m.Replica != except && r.config.isVoter(m.Replica) && r.host.peers.find(m.Node).isSupported() {
			n++
		}
	}
	return n
}

// rankTicks is the head start of each rank over the next.
const rankTicks = 2

// campaignsPerTick bounds the groups of a lost node that campaign within one tick.
const campaignsPerTick = 64

// supportEnded handles the end of the support for a node. The replicas whose leader was there
// forget it, so that they answer vote requests at once, and campaign by rank, a few groups per
// tick. So do replicas without a known leader: those that restarted while the group was quiesced,
// or forgot the leader for a vote request.
func (hw *hostWorker) supportEnded(node NodeID) {
	now := hw.host.opts.Clock.Mono()
	paced := 0
	for _, g := range slices.Sorted(maps.Keys(hw.replicas)) { // ordered, so that a replayed test campaigns alike
		r := hw.replicas[g]
		if r.stopped || r.role == raft.StateLeader || r.lead != 0 && r.nodeOf(r.lead) != node || r.supportsLeader(now) {
			continue
		}
		rank, votes := r.campaignRank(func(m Member) bool { return m.Node != node && r.host.peers.find(m.Node).isSupported() })
		if r.lead != 0 {
			r.emitEvent(EventSuspect)
		} else if !votes || r.campaignIn > 0 {
			continue
		}
		r.withdrawSupport()
		r.wake()
		r.skipTicks = 0
		if votes {
			r.campaignIn, r.campaigns = 1+rank*rankTicks+paced/campaignsPerTick, 0 // not at once: the support of the other voters expires a moment later
			if rank == 0 {
				paced++
			}
		}
		if r.lead != 0 {
			_ = r.rn.ForgetLeader()
		}
		r.handleReady() // or a tick in this pass would still assume a leader, and no replica would campaign
		r.markDirty()
	}
}

// forgetUnsupportedLeader makes Raft forget a leader whose node this node no longer supports, if a
// vote request arrives before the tick that would notice. Raft ignores vote requests while it knows
// a leader.
func (r *replica) forgetUnsupportedLeader(now time.Duration) {
	node := r.nodeOf(r.lead)
	if r.lead == 0 || r.role != raft.StateFollower || node == r.host.opts.Node || node == 0 {
		return
	}
	if epoch, _, ok := r.host.peers.find(node).supportFor(now); epoch != 0 && !ok {
		_ = r.rn.ForgetLeader()
	}
}

// campaignRank returns the position of this replica among the voters for which alive returns true,
// and false if it is no voter. The order rotates by group to spread the leaders.
func (r *replica) campaignRank(alive func(Member) bool) (int, bool) {
	var voters []ReplicaID
	for _, m := range r.config.members {
		if r.config.isVoter(m.Replica) && (m.Replica == r.id || alive(m)) {
			voters = append(voters, m.Replica)
		}
	}
	at := slices.Index(voters, r.id)
	if at < 0 {
		return 0, false
	}
	first := int(uint64(r.group) % uint64(len(voters)))
	return (at - first + len(voters)) % len(voters), true
}

// campaignAfterRestart schedules a campaign for a replica of a restarted node, in case all nodes
// were down. A leader's heartbeat cancels it. n is the number of replicas opened before, which
// paces the campaigns.
func (r *replica) campaignAfterRestart(n int) {
	if rank, votes := r.campaignRank(func(Member) bool { return true }); votes {
		r.campaignIn = 2 + rank*rankTicks + n/campaignsPerTick
	}
}

// Campaign makes this node's replica of g campaign now instead of after an election timeout, to
// spread the first leaders of new groups. It does nothing if a leader is known or if support for
// one forbids it. A replica that must first read committed entries back from disk campaigns
// afterwards. The error wraps ErrRejected if there is no such replica.
func (h *Host) Campaign(g GroupID) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	if !h.runOn(r.worker, func() {
		if err = r.checkRunning(); err != nil {
			return
		}
		r.handleReady()
		if r.lead == 0 && r.mayCampaign(r.now()) {
			r.wake()
			if r.replaying() {
				r.campaignIn = 1 // with the first tick after the replay
			} else {
				_ = r.rn.Campaign() // ignored for learners and while a change is unapplied
			}
		}
		r.markDirty()
	}) {
		return rejected(g, ErrClosed)
	}
	return err
}
