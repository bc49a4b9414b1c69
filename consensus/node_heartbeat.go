package consensus

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// MaxHeartbeatPayload bounds the bytes that HeartbeatHooks attach to one node heartbeat.
const MaxHeartbeatPayload = 4 << 10

// HeartbeatHooks let a layer above the Host attach a payload to the node heartbeats, such as the
// state of the node and of quiesced groups, which send nothing else. The Host does not interpret
// it. Heartbeats go to the nodes that share a group with this one, every Options.HeartbeatTicks,
// and may be lost. The methods must not block, nor call Close or Crash of the Host.
//
// # What a payload proves
//
// A payload was true when its heartbeat left, and the heartbeats of one node arrive in order. But a
// heartbeat may overtake earlier messages of a group, such as an append. That a group is quiesced,
// or closed up to a timestamp, therefore does not prove that the receiver has applied what the
// group committed before. Two protocols are safe:
//
//   - The sender includes the term and index of the group's EventSleep. The receiver believes it
//     only if it has applied that index in that term, and its leader is still of that term.
//   - The sender counts how often the group woke, and includes the count in the payload and in a
//     command at each wake. The receiver believes only the count that it applied last.
type HeartbeatHooks interface {
	// Attach appends to buf the payload of the next heartbeat to a node, and returns the result,
	// which the Host copies before the next call. A payload above MaxHeartbeatPayload is dropped,
	// logged and counted in Stats.PayloadsRefused; the heartbeat leaves without it. Calls come from
	// the ticker, or from Tick, and never overlap.
	Attach(to NodeID, buf []byte) []byte
	// Arrived receives the non-empty payload of a heartbeat that a node sent in its given epoch.
	// The bytes are valid during the call only. Calls for one node never overlap and arrive in the
	// order of epochs and heartbeats; calls for different nodes may overlap. They come from the
	// transport, and may start before New has returned.
	Arrived(from NodeID, epoch uint64, payload []byte)
}

// The versions of a nodeHeartbeat. The one with a latency needs Options.HealthChecks.
const (
	nodeHeartbeatVersion = 2
	versionWithLatency   = 3
)

// A nodeHeartbeat is a message between two nodes, see peerTable. It is encoded as a version byte,
// uvarints and the payload. A message of another version, or with missing or extra bytes, is
// rejected.
type nodeHeartbeat struct {
	epoch, sent               uint64 // the sender's epoch and clock
	ackEpoch, ackSent, ackGen uint64 // latest heartbeat of the receiver, and generation of the support for it; 0: none
	supportNanos              uint64 // duration of the sender's support
	references                bool   // a configuration at the sender includes the receiver
	payload                   []byte // from HeartbeatHooks; aliases the decoded message

	// With hasLatency the following come last, in milliseconds.
	hasLatency bool
	latency    latencyRange  // of the sender
	held       time.Duration // since the acknowledged heartbeat arrived
}

func (hb *nodeHeartbeat) encode() []byte {
	b := append(make([]byte, 0, 48+len(hb.payload)), nodeHeartbeatVersion)
	for _, v := range []uint64{hb.epoch, hb.sent, hb.ackEpoch, hb.ackSent, hb.ackGen, hb.supportNanos} {
		b = binary.AppendUvarint(b, v)
	}
	if b = codec.AppendBytes(codec.AppendBool(b, hb.references), hb.payload); hb.hasLatency {
		b[0] = versionWithLatency
		for _, d := range []time.Duration{hb.latency.least, hb.latency.most, hb.held} {
			b = binary.AppendUvarint(b, uint64(d.Milliseconds()))
		}
	}
	return b
}

// decodeNodeHeartbeat decodes what encode wrote. It returns false for another version or malformed bytes.
func decodeNodeHeartbeat(b []byte) (nodeHeartbeat, bool) {
	d := codec.Read(b)
	v := d.Byte()
	hb := nodeHeartbeat{epoch: d.Uvarint(), sent: d.Uvarint(), ackEpoch: d.Uvarint(), ackSent: d.Uvarint(), ackGen: d.Uvarint(), supportNanos: d.Uvarint()}
	references := d.Uvarint()
	hb.references, hb.payload = references == 1, d.Bytes(MaxHeartbeatPayload)
	if hb.hasLatency = v == versionWithLatency; hb.hasLatency {
		milliseconds := func() time.Duration { return time.Duration(min(d.Uvarint(), math.MaxInt32)) * time.Millisecond }
		hb.latency, hb.held = latencyRange{milliseconds(), milliseconds()}, milliseconds()
	}
	return hb, (v == nodeHeartbeatVersion || hb.hasLatency) && references <= 1 && d.End() == nil
}

// receiveHeartbeat records a node heartbeat, tells the workers if its sender has restarted or
// returned, and passes its payload to the hooks. It runs on a goroutine of the transport. It drops a heartbeat that is
// malformed, stale, from this node, or from an unknown node beyond maxUnreferencedPeers.
func (t *peerTable) receiveHeartbeat(from NodeID, payload []byte) {
	hb, ok := decodeNodeHeartbeat(payload)
	if !ok || from == t.h.opts.Node {
		t.h.stats.refused.Add(1)
		return
	}
	p := t.admit(from)
	if p == nil {
		t.h.stats.refused.Add(1)
		return
	}
	p.heartbeatMu.Lock()
	defer p.heartbeatMu.Unlock()
	effect := t.recordHeartbeat(p, hb)
	if effect.restarted {
		t.postToWorkers(inputSupportEnded, from)
	}
	if effect.newSupport {
		t.postToWorkers(inputPeerReturned, from)
	}
	if hooks := t.h.opts.Frames; hooks != nil && !effect.stale && len(hb.payload) > 0 {
		hooks.Arrived(from, hb.epoch, hb.payload)
	}
}

// A heartbeatEffect is what a heartbeat changed beyond extending the support.
type heartbeatEffect struct {
	stale      bool // nothing: a later heartbeat arrived first
	newSupport bool // the support for the sender has a new generation
	restarted  bool // the sender has a new epoch, so its leaders are gone
}

// recordHeartbeat extends this node's support for the sender by Options.LeaseDuration, and records the sender's
// support for this node that the heartbeat acknowledges. It ignores a heartbeat that is older than the last one.
func (t *peerTable) recordHeartbeat(p *peer, hb nodeHeartbeat) (effect heartbeatEffect) {
	o := &t.h.opts
	p.mu.Lock()
	defer p.mu.Unlock()
	// Read the clock under the lock: if another goroutine saw the support expire, this one must see
	// it too.
	now := o.Clock.Mono()
	if hb.epoch < p.epoch || hb.epoch == p.epoch && hb.sent <= p.lastSent && p.lastSent != 0 {
		return heartbeatEffect{stale: true}
	}
	t.h.recordLatency(p, &hb, now)
	if hb.ackEpoch == o.Epoch {
		p.probe.noteAck(hb.ackSent)
	}
	if p.noteContact(o, hb); p.deaf {
		p.lastSent, p.referencesUs = hb.sent, hb.references
		return heartbeatEffect{}
	}
	effect.restarted = p.epoch != 0 && hb.epoch > p.epoch
	if effect.newSupport = hb.epoch > p.epoch || now > p.until; effect.newSupport {
		// A restarted node holds no lease, so the support for its earlier epoch ends. Expired
		// support is not extended.
		p.gen = t.gens.Add(1)
	}
	p.epoch, p.lastSent, p.until, p.supported, p.referencesUs = hb.epoch, hb.sent, now+o.LeaseDuration, true, hb.references
	if hb.ackEpoch != o.Epoch || hb.ackSent == 0 {
		return effect
	}
	length := time.Duration(float64(min(uint64(o.LeaseDuration), hb.supportNanos)) * (1 - o.MaxDrift))
	s := &support{epoch: hb.epoch, gen: hb.ackGen, until: time.Duration(hb.ackSent) + length}
	if old := p.supportFrom.Load(); old == nil || old.epoch < s.epoch ||
		old.epoch == s.epoch && (old.gen < s.gen || old.gen == s.gen && old.until < s.until) {
		p.supportFrom.Store(s)
	}
	return effect
}

// noteContact records that a heartbeat has arrived, and whether the peer still hears this node. A deaf one gets no support: its
// replicas could neither lead nor, unless a single message arrives, release their followers. The caller holds mu.
func (p *peer) noteContact(o *Options, hb nodeHeartbeat) {
	wasAway := time.Duration(p.silentNanos.Swap(0)) > o.LeaseDuration || hb.epoch > p.epoch // so it could acknowledge nothing
	if wasAway || hb.ackSent != p.lastAck {
		p.lastAck = hb.ackSent
		p.unheardNanos.Store(0)
	}
	p.deaf = time.Duration(p.unheardNanos.Load()) > silentLeases*o.LeaseDuration
}

// attachPayload returns the hooks' payload for the next heartbeat to a peer, or nil if it is too
// large. The result is valid until the next call.
func (t *peerTable) attachPayload(p *peer) []byte {
	hooks := t.h.opts.Frames
	if hooks == nil {
		return nil
	}
	b := hooks.Attach(p.node, t.scratch[:0])
	if len(b) <= MaxHeartbeatPayload {
		t.scratch, p.oversized = b, false
		return b
	}
	t.h.stats.payloadsRefused.Add(1)
	if !p.oversized { // log the first of several in a row
		p.oversized = true
		t.h.logger.Error("consensus: heartbeat payload too large, sent the heartbeat without it", "to", uint64(p.node), "bytes", len(b), "max", MaxHeartbeatPayload)
	}
	return nil
}
