package liveness

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
)

// A Detector decides which nodes are alive, suspect or dead, from their heartbeats and from probes.
type Detector struct {
	o          Options
	rng        *rand.Rand
	nodes      []*watchedNode // sorted by id
	started    time.Duration
	lastTick   time.Duration // time of the last Tick
	multiplier float64
	hasTicked  bool // Tick was called at least once
}

// watchedNode is the state of one node under one epoch.
type watchedNode struct {
	id             consensus.NodeID
	epoch          uint64
	condition      Condition
	lastHeartbeat  time.Duration // initially the time of Watch
	excusedSilence time.Duration // part of the silence since lastHeartbeat that does not count
	pause          time.Duration // by which the node has put off its next heartbeat
	isDoubted      bool          // since lastHeartbeat a peer has missed the node
	isUnrefuted    bool          // an earlier observer has suspected the node, and no heartbeat has come since
	intervals      samplingWindow
	suspectSince   time.Duration // when condition became Suspect

	probing         bool
	probeStart      time.Duration // meaningful while probing
	probersAsked    int           // nodes other than the observer
	probersAnswered int           // those of probersAsked that reported, whatever they found
	reached         bool          // the observer or a prober reached the node in this probe
	lastReached     time.Duration // time of the latest successful probe
}

// New returns a Detector that watches no nodes. now is the driver's monotonic time, as in all
// calls; it must not go back.
func New(now time.Duration, o Options) (*Detector, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Detector{o: o, rng: rand.New(rand.NewPCG(o.Seed, 1)), started: now, lastTick: now, multiplier: 1}, nil
}

// find returns the state of a watched node, and false if the detector does not watch it.
func (d *Detector) find(id consensus.NodeID) (*watchedNode, bool) {
	i, ok := slices.BinarySearchFunc(d.nodes, id, func(w *watchedNode, id consensus.NodeID) int { return cmp.Compare(w.id, id) })
	if !ok {
		return nil, false
	}
	return d.nodes[i], true
}

// Watch starts watching a node under an epoch, with the condition that the cluster has recorded for
// it. It does nothing if the node is watched under this epoch or a higher one.
func (d *Detector) Watch(id consensus.NodeID, epoch uint64, c Condition, now time.Duration) {
	w, ok := d.find(id)
	if ok && w.epoch >= epoch {
		return
	}
	if !ok {
		w = new(watchedNode)
		d.nodes = append(d.nodes, w)
		defer slices.SortFunc(d.nodes, func(a, b *watchedNode) int { return cmp.Compare(a.id, b.id) })
	}
	*w = watchedNode{id: id, epoch: epoch, condition: c, lastHeartbeat: now, suspectSince: now, isUnrefuted: c == Suspect}
}

// Forget stops watching a node.
func (d *Detector) Forget(id consensus.NodeID) {
	d.nodes = slices.DeleteFunc(d.nodes, func(w *watchedNode) bool { return w.id == id })
}

// Watched returns the ids of all watched nodes, dead ones included.
func (d *Detector) Watched() []consensus.NodeID {
	var list []consensus.NodeID
	for _, w := range d.nodes {
		list = append(list, w.id)
	}
	return list
}

// Heartbeat records a heartbeat. lag is how late the node sent it, by the node's own clock; the next
// heartbeat may be as late, so that much silence is excused. It returns false if the node is not
// watched under this epoch or is dead; the driver then tells the node.
func (d *Detector) Heartbeat(id consensus.NodeID, epoch uint64, lag, now time.Duration) bool {
	w, ok := d.find(id)
	if !ok || w.epoch != epoch || w.condition == Dead {
		return false
	}
	// A longer gap is an outage, or a pause of the observer that the next Tick will detect. It does
	// not predict how late the node's heartbeats usually are.
	maxInterval := time.Duration(d.o.MaxMultiplier * float64(d.o.Interval))
	if silence := now - w.lastHeartbeat - w.excusedSilence - w.pause; silence > 0 && w.condition != Suspect {
		w.intervals.add(min(silence, maxInterval), d.o.Window)
	}
	w.excusedSilence = min(max(0, lag), maxInterval) // a node cannot excuse itself for longer
	w.lastHeartbeat, w.probing = now, false
	w.pause, w.isDoubted, w.isUnrefuted = 0, false, false
	return true
}

// Pause records that a node's next heartbeat may come that much later than the interval.
func (d *Detector) Pause(id consensus.NodeID, pause time.Duration) {
	if w, ok := d.find(id); ok {
		w.pause = pause
	}
}

// Doubt makes all silence of a node count until its next heartbeat, despite its pause. A false doubt only costs probes: see invariant 4.
func (d *Detector) Doubt(id consensus.NodeID) {
	if w, ok := d.find(id); ok {
		w.isDoubted = true
	}
}

// ProbeResult records the result of a probe. via is the node that probed, or 0 for the observer itself. The driver does
// not call it for a prober that did not report. It ignores the result unless a probe of the node is under way.
func (d *Detector) ProbeResult(id, via consensus.NodeID, reached bool, now time.Duration) {
	w, ok := d.find(id)
	if !ok || !w.probing {
		return
	}
	if via != 0 {
		w.probersAnswered++
	}
	if reached {
		w.reached, w.lastReached = true, now
	}
}

// Condition returns a node's condition and its current phi. A node that is not watched counts as
// Dead.
func (d *Detector) Condition(id consensus.NodeID, now time.Duration) (Condition, float64) {
	w, ok := d.find(id)
	if !ok {
		return Dead, 0
	}
	return w.condition, d.phi(w, now)
}

// phi returns the suspicion level of a node. The local health multiplier shortens the silence that
// counts.
func (d *Detector) phi(w *watchedNode, now time.Duration) float64 {
	silence := now - w.lastHeartbeat - w.excusedSilence
	if !w.isDoubted {
		silence -= w.pause
	}
	return w.intervals.phi(time.Duration(max(0, float64(silence)/d.multiplier)), d.o.Interval, d.o.MinDeviation)
}

// Tick updates the local health and the conditions of all nodes, and returns the actions that are
// due. The same sequence of calls returns the same actions.
func (d *Detector) Tick(now time.Duration) []Action {
	d.updateLocalHealth(now)
	silentNodes := 0
	for _, w := range d.nodes {
		if d.isSilent(w, now) {
			silentNodes++
		}
	}
	total := 1
	for _, w := range d.nodes {
		if w.condition != Dead {
			total++
		}
	}
	// Invariants 2 and 3.
	mayDeclare := now-d.started >= d.o.Grace && 2*silentNodes < total
	var actions []Action
	for _, w := range d.nodes {
		actions = d.evaluate(actions, w, now, mayDeclare)
	}
	return actions
}

// isSilent reports whether a node that is not dead has reached Options.Phi, and so is silent for invariant 2. A node that a probe
// reaches is not.
func (d *Detector) isSilent(w *watchedNode, now time.Duration) bool {
	return w.condition != Dead && d.phi(w, now) >= d.o.Phi && !(w.condition == Unheard || w.reached && w.probing)
}

// evaluate advances the state of one node and appends the resulting actions. A node below Options.Phi becomes Alive, and
// others are probed. If mayDeclare is set, an unreached node becomes Suspect, and Dead after Options.SuspectFor. A Dead
// node stays Dead.
func (d *Detector) evaluate(actions []Action, w *watchedNode, now time.Duration, mayDeclare bool) []Action {
	if w.condition == Dead {
		return actions
	}
	// A new observer has measured no silence yet, which is no sign of life.
	if d.phi(w, now) < d.o.Phi && !w.isUnrefuted {
		w.probing = false
		if previous := w.condition; previous != Alive {
			w.condition = Alive
			if previous == Suspect {
				actions = append(actions, Action{Kind: DeclareAlive, Node: w.id, Epoch: w.epoch})
			}
		}
		return actions
	}
	if w.probing {
		if actions = d.evaluateProbe(actions, w, now, mayDeclare); w.probing {
			return actions
		}
	}
	if w.condition == Suspect && mayDeclare && now-w.suspectSince >= d.scaledTimeout(d.o.SuspectFor) {
		w.condition = Dead
		return append(actions, Action{Kind: DeclareDead, Node: w.id, Epoch: w.epoch})
	}
	if w.condition == Unheard && now-w.lastReached < d.o.ProbeTimeout {
		return actions // a prober reached it recently
	}
	return append(actions, d.startProbe(w, now))
}

// evaluateProbe ends a probe that succeeded or timed out, and appends the resulting actions. A node that was reached
// becomes Unheard, one that was not becomes Suspect if mayDeclare is set. If probers were asked and none reported, the
// local health degrades, and the node becomes Suspect only once the multiplier is at its maximum.
func (d *Detector) evaluateProbe(actions []Action, w *watchedNode, now time.Duration, mayDeclare bool) []Action {
	switch {
	case w.reached:
		w.probing = false
		if w.condition == Suspect {
			actions = append(actions, Action{Kind: DeclareAlive, Node: w.id, Epoch: w.epoch})
		}
		w.condition = Unheard
	case now-w.probeStart < d.scaledTimeout(d.o.ProbeTimeout):
	case w.probersAsked > 0 && w.probersAnswered == 0:
		// No prober reported either, so the observer's own network may be at fault.
		w.probing = false
		d.degradeHealth(1)
		if d.multiplier < d.o.MaxMultiplier {
			break
		}
		fallthrough
	default:
		w.probing = false
		if w.condition != Suspect && mayDeclare {
			w.condition, w.suspectSince = Suspect, now
			actions = append(actions, Action{Kind: DeclareSuspect, Node: w.id, Epoch: w.epoch})
		}
	}
	return actions
}

// startProbe marks a node as being probed, and returns the action by which the driver probes it: directly, and through randomly
// chosen alive nodes.
func (d *Detector) startProbe(w *watchedNode, now time.Duration) Action {
	var via []consensus.NodeID
	for _, other := range d.nodes {
		if other != w && other.condition == Alive && d.phi(other, now) < d.o.Phi {
			via = append(via, other.id)
		}
	}
	d.rng.Shuffle(len(via), func(i, j int) { via[i], via[j] = via[j], via[i] })
	via = via[:min(len(via), d.o.Probes)]
	w.probing, w.probeStart, w.probersAsked, w.probersAnswered, w.reached = true, now, len(via), 0, false
	return Action{Kind: Probe, Node: w.id, Epoch: w.epoch, Via: via}
}
