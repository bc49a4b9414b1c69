package consensus

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A commit waits for the leader's own disk, for a round trip to a quorum, and for the leader's apply. So one slow node delays all commits
// of its leaders, although the followers are a quorum. Each node measures the three, whether it leads or not, and tells its peers their
// sum in one heartbeat per window.

const (
	// latencyWindow is the time over which a latency is averaged, and latencyWindows the number of windows with samples that are kept.
	latencyWindow  = time.Second
	latencyWindows = 5
	// slowMemory is how long an idle node keeps its latencies, and how long a node that was slow is not trusted to be fast.
	slowMemory = time.Minute
	// fastCommit is the latency below which differences do not matter, and slowFactor how much slower than another a slow node is.
	fastCommit = 10 * time.Millisecond
	slowFactor = 4
)

// A CommitLatency has the parts of a commit's latency if a node leads. Each is the least mean of the last five seconds with samples.
type CommitLatency struct {
	Sync  time.Duration // of the log
	Link  time.Duration // the round trip in which the node reaches half of its peers
	Apply time.Duration // of a batch of entries
}

// A latencyRange bounds the commit latency of a node in the latest windows. A node is judged by the least and compared with the highest
// of another one, so that noise makes neither of two equal nodes slow.
type latencyRange struct{ least, most time.Duration }

func (r latencyRange) isMuchSlowerThan(other latencyRange) bool {
	return r.least >= slowFactor*max(fastCommit, other.most)
}

// A latencySeries has the mean latencies of the latest windows with samples.
type latencySeries struct {
	means      [latencyWindows]time.Duration // the latest first
	samples    int64                         // the totals at the end of the last window
	sum        time.Duration
	lastSample time.Duration
}

// endWindow adds the mean since the last call, given the totals so far.
func (s *latencySeries) endWindow(now time.Duration, samples int64, sum time.Duration) {
	if n := samples - s.samples; n > 0 {
		copy(s.means[1:], s.means[:])
		s.means[0], s.lastSample = (sum-s.sum)/time.Duration(n), now
	} else if now-s.lastSample > slowMemory {
		clear(s.means[:])
	}
	s.samples, s.sum = samples, sum
}

func (s *latencySeries) least() time.Duration { return slices.Min(s.means[:]) }
func (s *latencySeries) most() time.Duration  { return slices.Max(s.means[:]) }

// A latencyMeter measures the commit latency of this node.
type latencyMeter struct {
	applies, applyNanos atomic.Int64

	// Owned by the ticker.
	windowBegan       time.Duration
	sync, link, apply latencySeries
	roundTrips        []time.Duration // scratch space

	mu    sync.Mutex
	parts CommitLatency // guarded by mu
	total latencyRange  // guarded by mu
}

func (m *latencyMeter) recordApply(took time.Duration) {
	m.applyNanos.Add(int64(took))
	m.applies.Add(1)
}

func (m *latencyMeter) current() latencyRange {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// A peerLatency is what this node knows about the speed of a peer. It is guarded by peer.mu.
type peerLatency struct {
	reported      latencyRange
	roundTrip     time.Duration // the latest; 0 once a window has used it
	heardAt       time.Duration // Clock.Mono at the arrival of its latest heartbeat
	distrustUntil time.Duration // it was much slower than this node slowMemory before
	isReportDue   bool
}

// measureLatency ends a window when that is due. It runs on every tick.
func (h *Host) measureLatency() {
	m, now := &h.latency, h.opts.Clock.Mono()
	if now-m.windowBegan < latencyWindow || !h.opts.HealthChecks {
		return
	}
	m.windowBegan, m.roundTrips = now, m.roundTrips[:0]
	expected := 0
	for _, p := range h.peers.all() {
		p.mu.Lock()
		if p.supported {
			expected++
		}
		if p.latency.roundTrip > 0 {
			m.roundTrips = append(m.roundTrips, p.latency.roundTrip)
		}
		p.latency.roundTrip, p.latency.isReportDue = 0, true
		p.mu.Unlock()
	}
	// With samples of a minority, one slow peer would make this node seem slow.
	if n := len(m.roundTrips); n > expected/2 {
		slices.Sort(m.roundTrips)
		m.link.endWindow(now, m.link.samples+1, m.link.sum+m.roundTrips[(n-1)/2])
	}
	disk := h.log.Disk().Stats()
	m.sync.endWindow(now, disk.Syncs, disk.SyncTime)
	m.apply.endWindow(now, m.applies.Load(), time.Duration(m.applyNanos.Load()))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.parts = CommitLatency{m.sync.least(), m.link.least(), m.apply.least()}
	m.total = latencyRange{m.parts.Sync + m.parts.Link + m.parts.Apply, m.sync.most() + m.link.most() + m.apply.most()}
}

// attachLatency adds this node's report to a heartbeat if one is due. The caller holds p.mu.
func (h *Host) attachLatency(p *peer, hb *nodeHeartbeat) {
	if p.latency.isReportDue {
		p.latency.isReportDue = false
		hb.hasLatency, hb.latency, hb.held = true, h.latency.current(), max(0, h.opts.Clock.Mono()-p.latency.heardAt)
	}
}

// recordLatency records the arrival of a heartbeat, and its report if it has one. The caller holds p.mu.
func (h *Host) recordLatency(p *peer, hb *nodeHeartbeat, now time.Duration) {
	l := &p.latency
	if l.heardAt = now; !hb.hasLatency {
		return
	}
	if l.reported = hb.latency; l.reported.isMuchSlowerThan(h.latency.current()) {
		l.distrustUntil = now + slowMemory
	}
	if hb.ackEpoch == h.opts.Epoch && hb.ackSent != 0 {
		l.roundTrip = max(1, now-time.Duration(hb.ackSent)-hb.held)
	}
}

// CommitLatency returns what a commit takes if this node leads. It needs Options.HealthChecks.
func (h *Host) CommitLatency() CommitLatency {
	h.latency.mu.Lock()
	defer h.latency.mu.Unlock()
	return h.latency.parts
}

// IsSlowerThan reports whether this node's commit latency has been four times that of a peer, and 40 ms or more, for some seconds. The
// peer may be 0, for a fast one.
func (h *Host) IsSlowerThan(node NodeID) bool {
	p := h.peers.find(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	return h.latency.current().isMuchSlowerThan(p.latency.reported)
}

// WasSlow reports whether a peer has been much slower than this node within the last minute. It should not become a leader then: if
// leading is what makes a node slow, leaderships would go round for ever.
func (h *Host) WasSlow(node NodeID) bool {
	p := h.peers.find(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	return h.opts.Clock.Mono() < p.latency.distrustUntil
}
