package clock

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// Intervals and limits of the comparison of clocks.
const (
	compareInterval           = time.Second
	fencedCompareInterval     = 200 * time.Millisecond // while the node is fenced or not in standing, or its clock is in doubt or not confirmed
	compareTimeout            = 300 * time.Millisecond
	membershipTimeout         = time.Second // timeout for the list of nodes at the start
	maxConcurrentMeasurements = 16
	// stepPause precedes the comparison after a change: the clock may be set several times in a row.
	stepPause = 5 * time.Millisecond
	// wallGrace is how long a node serves whose wall clock is not known to agree with a majority. A step that all nodes share does not
	// reach them at the same moment. Cluster time is right meanwhile, but not the time that the node shows to users.
	wallGrace = 1500 * time.Millisecond
)

// A Host is what a Monitor needs of its node. All fields must be set.
type Host struct {
	Context    context.Context               // ends when the node closes
	Node       *atomic.Pointer[cluster.Node] // holds nil until the node has started; requests can arrive sooner
	Logger     *slog.Logger
	Background *tasks.Group
	Parallel   *tasks.Queue
	// MaxIdleTime is for how long a running node can go without storing a time.
	MaxIdleTime time.Duration
	// VisitStoredTimes calls visit for each replica with the time of its last command.
	VisitStoredTimes func(visit func(hlc.Timestamp))
	// EndLeases ends the node's leases, because its clock is wrong.
	EndLeases func(why error)
}

// A Monitor keeps the node's cluster time right, by comparing its clock with those of others. It is safe for concurrent use.
type Monitor struct {
	host       Host
	hybrid     *hlc.Clock // follows clock
	announcer  announcer
	roundTrips roundTrips

	clock clusterClock
	gate  clockGate

	failure   atomic.Pointer[protocol.SkewedError] // why the node is fenced, nil if it serves
	suspicion atomic.Pointer[protocol.SkewedError] // why it will be fenced after wallGrace, nil if its wall clock is in order
	started   atomic.Bool                          // the comparisons of the start are over
	confirmed atomic.Bool                          // enough peers have answered since the start to judge the clock
	anchored  atomic.Bool                          // the node has served with a cluster time that another node shares, if it needs one
	stored    atomic.Uint64                        // the timestamp of the latest command that a replica has applied
	void      atomic.Uint64                        // transactions that began below this timestamp must not read: see CheckBegunInTime
	verdict   atomic.Pointer[hlc.Verdict]          // latest result for the wall clocks
	outlier   atomic.Uint64                        // see findOutlier
	standing  atomic.Pointer[standing]
	slowest   atomic.Uint64 // the peer whose clock is certainly furthest behind, 0 if none is

	readingsMu sync.Mutex
	offsets    *hlc.Offsets                      // of cluster time; changed under readingsMu
	reports    map[uint64]clockReport            // guarded by readingsMu; from the latest reading of each peer in offsets
	tracked    map[consensus.NodeID]*trackedPeer // guarded by readingsMu
	own        ownStanding                       // guarded by readingsMu

	// Only used by Run.
	compared    map[uint64]bool // peers in the last comparison
	tripsDrift  time.Duration   // drift when the oldest round trip in offsets was made
	changes     uint64          // count of the gate at the last comparison
	suspectedAt time.Time       // since when suspicion is set
	fenced      bool            // whether the log says that the node is fenced
	nextSampled uint64          // rotates the sample of peers
	comparedAt  time.Duration   // monotonic time at the end of the last comparison
	nextTarget  int             // rotates the targets of leadership transfers
}

// Init prepares the monitor for the clock c, with no offsets and an empty verdict.
func (k *Monitor) Init(c *hlc.Clock, host Host) {
	k.host, k.hybrid = host, c
	k.announcer.init()
	k.roundTrips.init()
	k.offsets, k.reports = hlc.NewOffsets(c.Bound()), map[uint64]clockReport{}
	k.verdict.Store(&hlc.Verdict{})
	k.tracked = map[consensus.NodeID]*trackedPeer{}
	k.standing.Store(&standing{})
	k.gate.init()
	k.clock.init(c, func(step time.Duration) {
		if step.Abs() <= maxStep(c) { // only the peers' floors are in doubt
			k.gate.noteChange(nil)
			return
		}
		k.gate.noteChange(&protocol.SkewedError{Offset: step.Abs(), Limit: maxStep(c), Bound: c.Bound()})
	})
	k.tripsDrift = k.clock.base.Load().drift
}

// isServing reports whether other nodes may follow this one's cluster time, which then must not go back.
func (k *Monitor) isServing() bool {
	return k.started.Load() && k.confirmed.Load() && k.failure.Load() == nil
}

// IsFenced reports whether the node must serve nothing, because its clock is wrong.
func (k *Monitor) IsFenced() bool { return k.failure.Load() != nil }

// IsConfirmed reports whether enough peers have answered since the start to judge the clock.
func (k *Monitor) IsConfirmed() bool { return k.confirmed.Load() }

// IsAnchored reports whether cluster time is known to agree with that of another node, if there is any.
func (k *Monitor) IsAnchored() bool { return k.anchored.Load() }

// Shift returns how far cluster time is ahead of the wall clock.
func (k *Monitor) Shift() time.Duration { return k.clock.shift() }

// LastVerdict returns the result of the latest comparison of wall clocks.
func (k *Monitor) LastVerdict() hlc.Verdict { return *k.verdict.Load() }

// Run calls compareClocks periodically, and after each change of the clock, until the participant is closed.
func (k *Monitor) Run() {
	for decided := k.startClock(); k.host.Context.Err() == nil; decided = k.compareClocks() {
		if decided {
			k.gate.open(k.changes)
		}
		wait := compareInterval
		if k.failure.Load() != nil || !k.confirmed.Load() || k.suspicion.Load() != nil || !k.IsInStanding(k.PeekClock()) {
			wait = fencedCompareInterval
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-k.gate.changed:
			t.Stop()
			tasks.Sleep(k.host.Context, stepPause)
		case <-k.host.Context.Done():
			t.Stop()
		}
	}
}

// startClock brings the node's clock above all timestamps from before its start. Its result is that of compareClocks.
func (k *Monitor) startClock() (decided bool) {
	began := time.Now()
	known := k.awaitMembership()
	decided = k.compareClocks()
	if !k.hasServingPeer() {
		k.recoverClockFloor(known)
		if k.stored.Load() != 0 {
			decided = k.compareClocks()
			// The floor moves the clock only if it is more than the bound ahead, and a new leaseholder writes ahead by another one.
			latest := hlc.Timestamp(k.stored.Load()).Add(k.hybrid.Bound())
			tasks.Sleep(k.host.Context, min(latest.Sub(k.Wall()), 2*k.hybrid.Bound()))
		}
	}
	k.advancePastAnnouncements(began, known)
	k.started.Store(true)
	return decided
}

// hasServingPeer reports whether a peer has answered that serves.
func (k *Monitor) hasServingPeer() bool {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	return slices.ContainsFunc(k.knownClocks(k.peers()), func(c peerClock) bool { return c.serving })
}

// awaitMembership waits until the cluster's state shows this node as live in its present epoch, and reports
// whether it does. It gives up after membershipTimeout, because the nodes that have the state may be down.
func (k *Monitor) awaitMembership() bool {
	n := k.host.Node.Load()
	ctx, cancel := context.WithTimeout(k.host.Context, membershipTimeout)
	defer cancel()
	_, err := n.Await(ctx, func(s *meta.State) bool {
		self, ok := s.Node(n.ID())
		return ok && self.Epoch == n.Epoch() && self.Condition == meta.Live
	})
	if err != nil {
		k.host.Logger.Debug("txn: no current list of nodes to compare clocks with", "err", err)
	}
	return err == nil
}

// compareClocks measures the offsets to the peers, aligns cluster time with them, and fences the node or lets it serve again. It
// begins anew if the clock changes meanwhile. It reports whether requests that wait at the gate may go on, if only to fail.
func (k *Monitor) compareClocks() (decided bool) {
	for ; k.host.Context.Err() == nil; tasks.Sleep(k.host.Context, stepPause) {
		peers := k.peers()
		set := k.dropStaleReadings(peers)
		k.renewMembership(set)
		isSparse := k.maySampleSparsely(peers)
		sampled := !set && len(k.unawarePeers()) == 0 && k.maySample(peers) && k.measureSample(peers, isSparse)
		if !sampled {
			k.measureOffsets(peers, nil)
		}
		k.alignClock(peers, k.changes)
		if (set || !k.IsFenced()) && k.gate.count() == k.changes {
			k.introduce()
		}
		times, walls := k.judgeClocks(peers)
		if k.host.Context.Err() == nil && k.gate.count() == k.changes {
			k.verdict.Store(&walls)
			k.endComparison(peers, sampled, isSparse)
			wasFenced := k.IsFenced()
			if wasFenced { // peers ignore a clock that they have seen fenced
				k.markAllUnaware()
			}
			decided = k.fenceOrServe(times, walls)
			if wasFenced && !k.IsFenced() {
				k.introduce()
			}
			k.readingsMu.Lock()
			k.publishStanding()
			k.readingsMu.Unlock()
			return decided
		}
	}
	return false
}

// dropStaleReadings begins a comparison. It drops the readings of nodes that are no peers any more. It drops all, and reports so,
// if the clock has changed since the last comparison, or if this is the first.
func (k *Monitor) dropStaleReadings(peers []uint64) (set bool) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	drift := k.clock.rebase().drift // detects a step that no request has noticed
	stepped := (drift - k.tripsDrift).Abs() > maxStep(k.hybrid)/4
	if stepped && !k.anchored.Load() { // the time before the step is no better than the time after it
		k.gate.noteChange(nil)
		k.clock.move(-k.clock.shift())
	}
	select {
	case <-k.gate.changed: // this comparison covers it
	default:
	}
	changes := k.gate.count()
	if set = stepped || changes != k.changes || k.compared == nil; set {
		k.tripsDrift = drift
		k.forgetAll()
	}
	earlier := k.compared
	k.compared, k.changes = map[uint64]bool{}, changes
	for _, peer := range peers {
		k.compared[peer] = true
	}
	for peer := range earlier {
		if !k.compared[peer] {
			k.forget(peer)
		}
	}
	return set
}

// judgeClocks compares this node's cluster time, and its wall clock, with those of the peers.
func (k *Monitor) judgeClocks(peers []uint64) (times, walls hlc.Verdict) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	walls.Peers = len(peers)
	for _, c := range k.knownClocks(peers) {
		offset := c.wallOffset()
		walls.Known++
		if isFar(offset, k.hybrid.Bound()) {
			walls.Far++
		}
		if offset.AtLeast() > walls.Worst {
			walls.Worst, walls.Node = offset.AtLeast(), c.node
		}
	}
	return k.offsets.Judge(peers, k.hybrid.Wall()), walls
}

// majorityAgrees reports whether a majority of all nodes, this one included, is known to have close clocks.
func majorityAgrees(v hlc.Verdict) bool { return 2*(v.Known-v.Far+1) > v.Peers+1 }

// fenceOrServe fences the node or lets it serve, by the verdicts on its cluster time and its wall clock. A fenced node gives up its
// leases and leaderships. The result is that of compareClocks.
func (k *Monitor) fenceOrServe(times, walls hlc.Verdict) (decided bool) {
	n := k.host.Node.Load()
	view, _ := n.View()
	_, listed := view.Node(n.ID()) // else the node does not know its peers
	// A majority agrees, or all have answered.
	if listed && (majorityAgrees(times) || (times.Known == times.Peers && len(k.targets()) == times.Peers+1)) {
		k.confirmed.Store(true)
	}
	k.judgeWallClock(walls)
	why := k.reasonToFence(times, walls)
	k.failure.Store(why)
	if why != nil {
		if k.started.Load() {
			k.gate.open(k.changes) // requests need not wait for the transfers
		}
		k.giveUpLeases(why)
	} else if k.confirmed.Load() || times.Known > times.Far {
		k.anchored.Store(true)
	}
	if serves := why == nil; serves == k.fenced {
		k.fenced = !serves
		if serves {
			k.host.Logger.Warn("txn: clock offset is within its bound again; the node resumes serving", "furthest", walls.Worst, "peer", walls.Node)
		} else {
			k.host.Logger.Warn("txn: clock offset exceeds its bound; the node refuses requests: check its time synchronization", "err", why, "far", walls.Far, "known", walls.Known, "peers", walls.Peers)
		}
	}
	return why != nil || k.gate.why() == nil || majorityAgrees(times)
}

// judgeWallClock suspects the wall clock after a step, or if a majority disagrees with it, until a majority agrees.
func (k *Monitor) judgeWallClock(walls hlc.Verdict) {
	bound := k.hybrid.Bound()
	why := cmp.Or(k.gate.why(), k.suspicion.Load())
	switch {
	case majorityAgrees(walls):
		why = nil
	case walls.Fence(), why != nil && walls.Far > 0:
		why = &protocol.SkewedError{Offset: walls.Worst, Node: walls.Node, Limit: bound * 4 / 5, Bound: bound}
	}
	if k.suspicion.Swap(why) == nil {
		k.suspectedAt = time.Now()
	}
}

// reasonToFence returns why the node must not serve, or nil. Until its clock is confirmed, one distant peer is enough. A fenced
// node serves again when a majority, itself included, is known to be close.
func (k *Monitor) reasonToFence(times, walls hlc.Verdict) *protocol.SkewedError {
	bound := k.hybrid.Bound()
	behind := max(hlc.Timestamp(k.stored.Load()), k.hybrid.Last()).Sub(k.Wall())
	switch before := k.failure.Load(); {
	case times.Fence(), times.Far > 0 && !k.confirmed.Load():
		return &protocol.SkewedError{Offset: times.Worst, Node: times.Node, Limit: bound * 4 / 5, Bound: bound}
	case before != nil && !(majorityAgrees(times) && majorityAgrees(walls)):
		return before
	case behind > bound && (before != nil || k.gate.doubt.Load() != nil):
		return &protocol.SkewedError{Offset: behind, Limit: bound, Bound: bound}
	case time.Since(k.suspectedAt) < wallGrace:
		return nil
	}
	return k.suspicion.Load()
}

// giveUpLeases shuts down all leaseholders and transfers leadership to other replicas. It rotates the targets: one
// of them may have a wrong clock too, or be down. Clients retry until a transfer has succeeded.
func (k *Monitor) giveUpLeases(why *protocol.SkewedError) {
	k.host.EndLeases(why)
	n := k.host.Node.Load()
	s, _ := n.View()
	ctx, cancel := context.WithTimeout(k.host.Context, compareTimeout)
	defer cancel()
	k.nextTarget++
	var work sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentMeasurements)
	for _, sh := range s.Shards() {
		r, err := n.Replica(sh.ID)
		if err != nil || !r.Leads() {
			continue // or it is the shard of the cluster's metadata, which does not depend on clocks
		}
		var others []consensus.ReplicaID
		for _, m := range sh.Members {
			if !m.Learner && m.Node != n.ID() {
				others = append(others, m.Replica)
			}
		}
		if len(others) == 0 {
			continue
		}
		slots <- struct{}{}
		work.Go(func() {
			defer func() { <-slots }()
			if err := n.Host().Transfer(ctx, consensus.GroupID(sh.ID), others[k.nextTarget%len(others)]); err != nil {
				k.host.Logger.Debug("txn: cannot transfer leadership from a node with a wrong clock", "shard", uint64(sh.ID), "err", err) // the next comparison tries again
			}
		})
	}
	work.Wait()
}
