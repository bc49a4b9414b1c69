package consensus

import (
	"fmt"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A Lease guarantees until Until, a time of Clock.Mono, that this node's replica is the only leader
// of its group. Host.Lease adds that the machine has applied every acknowledged command. The leader may
// give the lease up early, for a transfer, so ask again for each use.
type Lease struct {
	Term uint64
	// Start is a time in this term before the leader first held the lease. It is later than the end
	// of every lease of an earlier term.
	Start time.Duration
	Until time.Duration
}

// Lease returns the lease that this node holds for g, if any. A read of the machine that starts
// after Lease returned true is linearizable without a message: it sees the group's state at some
// moment since the call.
//
// Lease returns false while a committed entry is not yet applied here, for instance because the
// local disk is slower than a quorum's. A follower may have applied that entry and shown it to a
// reader. ReadIndex waits for it.
func (h *Host) Lease(g GroupID) (Lease, bool) {
	return h.lease(g, true)
}

// Holds is Lease without the guarantee about the machine: an acknowledged command may not yet be
// applied here. It suits a caller that excludes writes to what it reads.
func (h *Host) Holds(g GroupID) (Lease, bool) {
	return h.lease(g, false)
}

// lease implements Lease and, if caughtUp is false, Holds. It wakes a quiesced group whose lease
// has expired.
func (h *Host) lease(g GroupID, caughtUp bool) (Lease, bool) {
	v, ok := h.replicas.Load(g)
	if !ok {
		return Lease{}, false
	}
	r := v.(*replica)
	support := r.leaseSupport.Load()
	if support == nil {
		return Lease{}, false
	}
	if committed := r.committed.Load(); caughtUp && r.machineApplied.Load() < committed {
		return Lease{}, false
	}
	now := h.opts.Clock.Mono()
	until := min(support.until(), now+h.opts.LeaseDuration)
	if now >= until && r.quiesced.Load() {
		// Only a tick fortifies the leader again, and a quiesced group does not tick. If support
		// expired and returned before any tick saw it, as after a pause of the process, only this
		// wakes the group.
		r.worker.post(input{kind: inputWake, h: h, r: r})
	}
	return Lease{Term: support.term, Start: support.start, Until: until}, now < until
}

// A leaseSupport is the support that a leader has from the voters. It is immutable and replaced as
// a whole, so that readers need no lock.
type leaseSupport struct {
	term  uint64
	start time.Duration
	// configs holds the voters of the configuration, and of the outgoing one while it is joint.
	configs [2][]supporter
}

// A supporter is a voter, and the epoch and generation in which its node supports this one.
type supporter struct {
	replica    ReplicaID
	peer       *peer // nil: this replica
	epoch, gen uint64
}

// until returns until when the voter supports the leader, on this node's clock: 0 if it does not.
func (v *supporter) until() time.Duration {
	if v.peer == nil {
		return math.MaxInt64 // the leader gives up its lease before it votes for another
	}
	if s := v.peer.supportFrom.Load(); s != nil && s.epoch == v.epoch && s.gen == v.gen {
		return s.until
	}
	return 0
}

// until returns when the lease ends: the time until which a quorum supports the leader, in both
// halves of a joint configuration.
func (ls *leaseSupport) until() time.Duration {
	end := time.Duration(math.MaxInt64)
	for _, half := range ls.configs {
		if len(half) == 0 {
			continue
		}
		var space [8]time.Duration
		ends := space[:0]
		for i := range half {
			ends = append(ends, half[i].until())
		}
		slices.Sort(ends)
		end = min(end, ends[(len(ends)-1)/2]) // a majority supports the leader at least until then
	}
	return end
}

// A fortification is the support that a follower gives its leader. While the node's support for the
// leader's node stays in this epoch and generation, the replica neither votes nor campaigns in a
// later term.
type fortification struct {
	term       uint64
	leader     ReplicaID
	peer       *peer
	epoch, gen uint64
	// leaseEndedTerm is the term in which this replica, as leader, gave up its lease. It takes no
	// new lease in that term, because a message that lets another replica campaign may still be in
	// transit.
	leaseEndedTerm uint64
}

// supportsLeader reports whether the replica supports a leader. A higher term alone does not end
// the support: a candidate that cannot win may have raised it while the leader still reads under
// its lease. The election of another leader does end it.
func (r *replica) supportsLeader(now time.Duration) bool {
	f := &r.fortification
	if f.peer == nil {
		return false
	}
	epoch, gen, ok := f.peer.supportFor(now)
	return ok && epoch == f.epoch && gen == f.gen
}

// mayCampaign reports whether the replica is free to campaign or vote: it supports no leader. A
// restarted node does not know what support it gave, and waits until all of it has expired.
func (r *replica) mayCampaign(now time.Duration) bool {
	return now >= r.host.noVotesUntil && !r.supportsLeader(now)
}

// campaignTransfer is the context by which Raft marks vote requests of a leadership transfer.
const campaignTransfer = "CampaignTransfer"

// mustRefuseVote reports whether support for a leader forbids an answer to a vote request. That leader serves reads without a
// message while its lease lasts, so they would miss the writes of a leader elected meanwhile. The request of a leadership
// transfer can prove that the lease has ended, and then withdraws the support.
func (r *replica) mustRefuseVote(m *pb.Message) bool {
	if r.fortification.term > r.term {
		// After a restart, r.term is all that bounds the term of the forgotten support.
		panic(fmt.Sprintf("consensus: group %d: a replica in term %d supports the leader of term %d", r.group, r.term, r.fortification.term))
	}
	now := r.now()

	// A replica campaigns for a transfer only on a MsgTimeoutNow, and a leader ends its lease for the rest of its term before it
	// sends one: see send. So the request proves that all leases of terms below its own have ended.
	isTransfer := m.GetType() == pb.MsgVote && string(m.GetContext()) == campaignTransfer
	hasForgottenSupport := now < r.host.noVotesUntil
	switch {
	case !isTransfer:
		// The candidate has merely not heard from the leader, which may be alive.
	case m.GetTerm() <= r.fortification.term:
		// The request is late. It may be the one that has elected the supported leader, and says nothing about that lease.
	case hasForgottenSupport && m.GetTerm() <= r.term:
		// The same, after a restart: the replica may have supported the leader of any term up to its own.
	default:
		// The support protects no lease any more. It would not expire either, as long as the old leader's node is alive.
		r.withdrawSupport()
		return false
	}
	return !r.mayCampaign(now)
}

// endLease gives up the lease for the rest of the term.
func (r *replica) endLease() {
	r.leaseSupport.Store(nil)
	r.fortification.leaseEndedTerm = r.term
}

// fortify publishes a leaseSupport for the present voters if there is none. It asks a voter to support this leader if its
// node's support is not the one recorded for it. It does nothing unless the replica leads, has applied an entry of its
// term, and has not given up its lease.
func (r *replica) fortify() {
	if r.role != raft.StateLeader || !r.leaderReady || r.fortification.leaseEndedTerm == r.term {
		return
	}
	ls := r.leaseSupport.Load()
	if ls == nil || !ls.matchesVoters(r.config) {
		ls = r.newLeaseSupport(ls)
		r.leaseSupport.Store(ls)
	}
	for _, half := range ls.configs {
		for i := range half {
			v := &half[i]
			if v.peer == nil {
				continue
			}
			if s := v.peer.supportFrom.Load(); s != nil && (s.epoch != v.epoch || s.gen != v.gen) {
				r.sendControl(v.replica, kindFortify, r.term)
			}
		}
	}
}

// matchesVoters reports whether the supporters are exactly the voters of c.
func (ls *leaseSupport) matchesVoters(c *config) bool {
	for i, ids := range [2][]uint64{c.state.GetVoters(), c.state.GetVotersOutgoing()} {
		if !slices.EqualFunc(ls.configs[i], ids, func(v supporter, id uint64) bool { return uint64(v.replica) == id }) {
			return false
		}
	}
	return true
}

// newLeaseSupport returns the support for the present configuration. It keeps what old knows of the
// voters.
func (r *replica) newLeaseSupport(old *leaseSupport) *leaseSupport {
	ls := &leaseSupport{term: r.term, start: r.now()}
	if old != nil && old.term == r.term {
		ls.start = old.start
	} else {
		old = nil
	}
	for i, ids := range [2][]uint64{r.config.state.GetVoters(), r.config.state.GetVotersOutgoing()} {
		for _, v := range ids {
			id := ReplicaID(v)
			e := supporter{replica: id}
			if id != r.id {
				e.peer = r.host.peers.find(r.nodeOf(id))
				e.epoch, e.gen = old.supportOf(id)
			}
			ls.configs[i] = append(ls.configs[i], e)
		}
	}
	return ls
}

// supportOf returns the epoch and generation of a voter's support for the leader, 0 if there is none.
func (ls *leaseSupport) supportOf(id ReplicaID) (epoch, gen uint64) {
	if ls == nil {
		return 0, 0
	}
	for _, half := range ls.configs {
		for _, v := range half {
			if v.replica == id {
				return v.epoch, v.gen
			}
		}
	}
	return 0, 0
}

// onFortify makes this replica support its leader, and answers with the epoch and generation of the
// support. It ignores the request unless the sender is its leader in the present term and this node supports the sender's
// node.
func (r *replica) onFortify(m *controlMessage) {
	term := m.uvarint(0)
	if term != r.term || r.lead != m.fromReplica || r.role != raft.StateFollower {
		return
	}
	p := r.host.peers.find(m.from)
	epoch, gen, ok := p.supportFor(r.now())
	if !ok {
		return // no support to give now; the leader asks again
	}
	r.fortification = fortification{term: term, leader: m.fromReplica, peer: p, epoch: epoch, gen: gen, leaseEndedTerm: r.fortification.leaseEndedTerm}
	r.sendControl(m.fromReplica, kindFortified, term, r.host.opts.Epoch, gen, epoch)
}

// onFortified records a follower's support. It ignores the message unless this replica has a leaseSupport as leader of that
// term, and the support is for this node's present epoch.
func (r *replica) onFortified(m *controlMessage) {
	ls := r.leaseSupport.Load()
	if ls == nil || m.uvarint(0) != ls.term || r.role != raft.StateLeader || m.uvarint(3) != r.host.opts.Epoch {
		return
	}
	next := &leaseSupport{term: ls.term, start: ls.start}
	for i, half := range ls.configs {
		next.configs[i] = slices.Clone(half)
		for j := range next.configs[i] {
			if v := &next.configs[i][j]; v.replica == m.fromReplica {
				v.epoch, v.gen = m.uvarint(1), m.uvarint(2)
			}
		}
	}
	r.leaseSupport.Store(next)
}

// releaseFollowers tells the followers that this replica no longer leads. They need not wait until
// their support for its node expires, which may stay alive.
func (r *replica) releaseFollowers() {
	for _, m := range r.config.members {
		if m.Replica != r.id {
			r.sendControl(m.Replica, kindRelease, r.lastLeaderTerm)
		}
	}
}

// onRelease withdraws the support for a leader that stepped down. It also makes Raft forget that
// leader, because Raft ignores vote requests soon after it heard from one.
func (r *replica) onRelease(m *controlMessage) {
	term := m.uvarint(0)
	if r.fortification.term == term && r.fortification.leader == m.fromReplica {
		r.withdrawSupport()
		r.wake()
	}
	if r.term == term && r.lead == m.fromReplica && r.role == raft.StateFollower {
		r.wake()
		r.releasedTerm = term
		_ = r.rn.ForgetLeader()
	}
}

// forgetReleasedLeader makes Raft forget a leader again whose append arrives after its release. The two
// use different connections, so the release can overtake the append. It handles the pending Ready first, to learn the leader.
func (r *replica) forgetReleasedLeader() {
	if r.releasedTerm == 0 {
		return
	}
	if r.handleReady(); r.releasedTerm == r.term && r.role == raft.StateFollower && r.lead != 0 {
		_ = r.rn.ForgetLeader()
	}
}

// withdrawSupport ends the replica's support for its leader.
func (r *replica) withdrawSupport() {
	r.fortification = fortification{leaseEndedTerm: r.fortification.leaseEndedTerm}
}

// askLeader asks a silent leader, whose node is alive, whether it still leads. It answers with
// heartbeats if it does, else with a release. The request goes to the supported node, because a
// leader that left the configuration has no address there. A replica without a fortification sends nothing.
func (r *replica) askLeader() {
	if r.fortification.peer != nil {
		r.sendControlTo(r.fortification.peer.node, r.fortification.leader, kindAskLeader, r.fortification.term)
	}
}
