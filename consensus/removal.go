package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// replyIfRemoved reports whether replica id, the sender of a message, was removed from the group,
// and if so tells it. Replica ids are never reused, so one that was in use and is not in the
// applied configuration is removed for good.
func (r *replica) replyIfRemoved(id ReplicaID, node NodeID) bool {
	if len(r.config.members) == 0 || id > r.config.highest || r.config.contains(id) {
		return false
	}
	r.learnAddress(id, node)
	r.sendRemoved(id, r.config)
	return true
}

// sendRemoved tells a replica that the applied configuration c does not include it, and lists the
// voters of c.
func (r *replica) sendRemoved(id ReplicaID, c *config) {
	var voters []Member
	for _, m := range c.members {
		if slices.Contains(c.state.GetVoters(), uint64(m.Replica)) {
			voters = append(voters, m)
		}
	}
	r.hostWorker.send(r.nodeOf(id), transport.Control, transport.Message{
		Group: r.group, From: r.id, To: id, Kind: kindRemoved,
		Payload: appendMembers(appendUvarints(nil, uint64(id)), voters),
	})
}

// removal is what a replica has learned about its own removal.
type removal struct {
	notices []removalNotice // the latest of each voter
	asked   bool            // the unconfirmed voters were asked since the last tick
}

// A removalNotice says that a voter has applied a configuration without this replica.
type removalNotice struct {
	from   ReplicaID
	voters []Member // of that configuration
}

// maxRemovalNotices bounds the stored notices. No group has as many voters.
const maxRemovalNotices = 32

// record stores a voter's notice in place of its earlier one. Beyond maxRemovalNotices it drops the oldest.
func (rm *removal) record(from ReplicaID, voters []Member) {
	rm.notices = slices.DeleteFunc(rm.notices, func(notice removalNotice) bool { return notice.from == from })
	if len(rm.notices) == maxRemovalNotices {
		rm.notices = slices.Delete(rm.notices, 0, 1)
	}
	rm.notices = append(rm.notices, removalNotice{from, voters})
}

// unconfirmed returns the voters whose latest notice does not list exactly these voters.
func (rm *removal) unconfirmed(voters []Member) []Member {
	var list []Member
	for _, v := range voters {
		if !slices.ContainsFunc(rm.notices, func(notice removalNotice) bool {
			return notice.from == v.Replica && slices.Equal(notice.voters, voters)
		}) {
			list = append(list, v)
		}
	}
	return list
}

// checkRemoval asks the members whether this replica was removed, if it applied its own removal, or
// if it has no vote and hears from no leader. Such a replica sends nothing else that a member would
// answer. It must not leave as soon as it has applied its removal: the others may need its vote to
// learn that the removal committed. After the first notice it asks the other voters on each tick,
// as they learn of the commit a moment later.
func (r *replica) checkRemoval() {
	if n := len(r.removal.notices); n > 0 {
		r.askUnconfirmed(r.removal.notices[n-1].voters)
		return
	}
	removed := len(r.config.members) > 0 && r.id <= r.config.highest && !r.config.contains(r.id)
	lost := r.role != raft.StateLeader && !r.config.isVoter(r.id) && r.leaderSilentTicks > r.host.opts.ElectionTicks
	if !removed && !lost || r.leaderSilentTicks%max(1, r.host.opts.ElectionTicks/2) != 0 {
		return
	}
	for _, list := range [][]Member{r.config.members, r.addressHints} {
		for _, m := range list {
			if m.Replica != r.id {
				r.sendControl(m.Replica, kindAskLeader, r.term)
			}
		}
	}
}

// AskRemoved makes this node's replica of g ask the given members whether it was removed. The
// members that it knows may all have left while its node was down. It acts on the members' answers
// only, not on this call.
func (h *Host) AskRemoved(g GroupID, members []Member) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	if !h.runOn(r.worker, func() {
		if r.stopped {
			return
		}
		for _, m := range members {
			if m.Replica != r.id {
				r.learnAddress(m.Replica, m.Node)
				r.sendControlTo(m.Node, m.Replica, kindAskLeader, r.term)
			}
		}
	}) {
		return rejected(g, ErrClosed)
	}
	return nil
}

// onRemoved handles a notice that this replica was removed. The replica destroys itself once a
// majority of the voters have sent one, because they no longer need it. Until then it asks the
// others, at most once per tick: each answer is another notice, and while the voters disagree about
// the configuration each notice would cause another request.
func (r *replica) onRemoved(m *controlMessage) {
	d := codec.Read(m.payload)
	id, voters := ReplicaID(d.Uvarint()), decodeMembers(&d)
	if d.End() != nil || id != r.id || len(voters) == 0 {
		return
	}
	for _, v := range voters {
		r.learnAddress(v.Replica, v.Node)
		if v.Replica == m.fromReplica {
			r.removal.record(m.fromReplica, voters)
		}
	}
	if silent := r.removal.unconfirmed(voters); len(voters)-len(silent) > len(voters)/2 {
		r.destroy(ignoreWritten{})
		return
	}
	r.wake() // without ticks it would not ask again
	r.askUnconfirmed(voters)
}

// askUnconfirmed asks the voters that have not confirmed the removal, at most once per tick.
func (r *replica) askUnconfirmed(voters []Member) {
	if r.removal.asked {
		return
	}
	r.removal.asked = true
	for _, v := range r.removal.unconfirmed(voters) {
		r.sendControl(v.Replica, kindAskLeader, r.term)
	}
}
