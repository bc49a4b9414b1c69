package consensus

import (
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A link with a wrong MTU passes heartbeats and drops the packets of entries, requests and replies. Its nodes would keep their leases and
// serve nothing. So when work on a link is overdue, both nodes pad their heartbeats until one is acknowledged. A link that drops them is
// then cut like any other: leases expire, calls end, and a third node relays. A healthy link costs a few large messages.

const (
	// probePaddingBytes exceeds a jumbo frame.
	probePaddingBytes = 10 << 10
	// overdueAfter is how long a follower may lack an entry before its link is probed.
	overdueAfter = time.Second
	// probeInterval is the least time between the beginnings of two probes of a link.
	probeInterval = 3 * time.Second
)

// A linkProbe is the state of the probes of one peer. It is guarded by peer.mu.
type linkProbe struct {
	wanted     bool
	isResponse bool          // the peer has begun it, and so need not respond
	firstSent  uint64        // nodeHeartbeat.sent of the first padded heartbeat; 0 without a probe
	notBefore  time.Duration // Clock.Mono from which the next one may begin
}

// ProbeLink finds out whether large messages reach a node and come back. If not, the node becomes silent: see Silence. It does nothing
// without Options.HealthChecks, or for a node whose heartbeats do not arrive anyway.
func (h *Host) ProbeLink(node NodeID) {
	if p := h.peers.find(node); p.isSupported() && h.opts.HealthChecks {
		p.requestProbe(h.opts.Clock.Mono(), false)
	}
}

// requestProbe makes the next heartbeat begin a probe, unless one runs or has just run.
func (p *peer) requestProbe(now time.Duration, isResponse bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if q := &p.probe; q.firstSent == 0 && (isResponse || now >= q.notBefore) {
		q.wanted, q.isResponse, q.notBefore = true, isResponse, now+probeInterval
	}
}

// heartbeatMessage returns the message for a heartbeat, which is padded during a probe.
func (p *peer) heartbeatMessage(hb *nodeHeartbeat) transport.Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := &p.probe
	if q.wanted {
		q.wanted, q.firstSent = false, hb.sent
	}
	if q.firstSent == 0 {
		return transport.Message{Kind: kindNodeHeartbeat, Payload: hb.encode()}
	}
	b := codec.AppendBytes(codec.AppendBool(nil, q.isResponse), hb.encode())
	return transport.Message{Kind: kindPaddedHeartbeat, Payload: append(b, make([]byte, probePaddingBytes)...)}
}

// noteAck ends the probe once the peer has acknowledged a padded heartbeat.
func (q *linkProbe) noteAck(sent uint64) {
	if sent >= q.firstSent {
		q.firstSent = 0
	}
}

// receivePaddedHeartbeat records the heartbeat in a probe, and probes the other direction.
func (t *peerTable) receivePaddedHeartbeat(from NodeID, payload []byte) {
	d := codec.Read(payload)
	isResponse := d.Bool()
	t.receiveHeartbeat(from, d.Bytes(len(payload)))
	if p := t.find(from); p != t.unknown && !isResponse {
		p.requestProbe(t.h.opts.Clock.Mono(), true)
	}
}

// An overdueCheck is the end of a leader's log at a time.
type overdueCheck struct {
	at   time.Duration
	last uint64
}

// probeOverdueFollowers probes the links to the followers that still lack entries of the last check.
func (r *replica) probeOverdueFollowers(now time.Duration) {
	before := r.overdueCheck
	if now-before.at < overdueAfter {
		return
	}
	r.overdueCheck.at = now
	r.overdueCheck.last, _ = r.log.LastIndex()
	r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if ReplicaID(id) != r.id && p.Match < before.last {
			r.host.ProbeLink(r.nodeOf(ReplicaID(id)))
		}
	})
}

// isCutOff reports whether a node counts as unreachable, although some of its messages arrive.
func (h *Host) isCutOff(node NodeID) bool {
	_, _, silent := h.Silence(node)
	return silent && h.opts.HealthChecks
}

// claimsLeadership reports whether a message can get or keep its sender a leadership. A node that is cut off could not serve as a
// leader, so these are dropped, as a stalled node does not send them.
func claimsLeadership(m *pb.Message) bool {
	t := m.GetType()
	return t == pb.MsgApp || t == pb.MsgHeartbeat || t == pb.MsgPreVote || t == pb.MsgVote
}
