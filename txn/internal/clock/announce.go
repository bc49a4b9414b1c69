package clock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// A strict commit relies on no measurement of other clocks, unlike those in floors.go. It waits until
// the clock bound has passed, or announces its timestamp to all nodes, which advance their clocks to it.
// If all nodes answer, that takes a round trip.
//
// No node may miss an announcement. A starting node asks all others for their clocks, and advances
// to the latest. The answers cover earlier announcements; later ones reach the node, because its
// request has made it known to the others. If a node does not answer, the starting one waits for
// maxNodeListAge and the clock bound. That covers all announcements: they use a list of nodes that is at
// most maxNodeListAge old, and their timestamps have passed at the sender's clock.

// maxNodeListAge is the maximum age of the list of nodes for an announcement. The list comes with every
// heartbeat.
const maxNodeListAge = 200 * time.Millisecond

// An announcer holds the state of a participant's announcements.
type announcer struct {
	token     chan struct{} // holds a token while a goroutine announces
	announced hlc.Timestamp // guarded by token; the latest timestamp that all nodes have confirmed
	lastSent  time.Time     // guarded by token

	mu            sync.Mutex
	startingNodes map[uint64]time.Time // guarded by mu; time of the last announcement from nodes that may not be in the list yet
	callbacks     []announceCallback   // guarded by mu
}

type announceCallback = func(subject string, at hlc.Timestamp) (until hlc.Timestamp)

func (t *announcer) init() { t.token, t.startingNodes = make(chan struct{}, 1), map[uint64]time.Time{} }

// noteStarting makes later announcements reach a node, even if the list of nodes does not have it yet.
func (t *announcer) noteStarting(node uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.startingNodes[node] = time.Now()
}

// OnAnnounce registers fn to run on this node for each call of AnnounceSubject on any node.
func (k *Monitor) OnAnnounce(fn announceCallback) {
	k.announcer.mu.Lock()
	defer k.announcer.mu.Unlock()
	k.announcer.callbacks = append(k.announcer.callbacks, fn)
}

// AnnounceSubject advances the clocks of all nodes to at, runs their callbacks, and returns the highest result.
func (k *Monitor) AnnounceSubject(ctx context.Context, subject string, at hlc.Timestamp) (until hlc.Timestamp, err error) {
	if err := k.checkNodeList(ctx); err != nil { // a starting node waits only for the announcements with a recent list
		return 0, err
	}
	return k.announce(ctx, k.targets(), protocol.AnnounceRequest{At: at, Notify: true, Subject: subject})
}

// checkNodeList returns an error if the list of nodes is too old for an announcement.
func (k *Monitor) checkNodeList(ctx context.Context) error {
	k.host.Node.Load().ConfirmView(ctx, maxNodeListAge*3/4)
	if _, age := k.host.Node.Load().View(); age < 0 || age > maxNodeListAge {
		return fmt.Errorf("txn: node %d has a list of nodes that is %v old, expected at most %v", k.host.Node.Load().ID(), age, maxNodeListAge)
	}
	return nil
}

// AwaitStrict returns when all nodes have confirmed the announcement of a commit, or else when the clock bound has passed.
func (k *Monitor) AwaitStrict(ctx context.Context, ts hlc.Timestamp) error {
	if err := k.AwaitClock(ctx, ts); err != nil {
		return err
	}
	everywhere := ts.Add(k.hybrid.Bound())
	short, cancel := context.WithTimeout(ctx, everywhere.Sub(k.Wall()))
	defer cancel()
	if k.announceCommit(short, ts) == nil {
		return nil
	}
	return k.AwaitClock(ctx, everywhere)
}

// announcePausePerNode is the pause between announcements per receiver. It bounds the number of messages
// that concurrent commits cost each node.
const announcePausePerNode = 100 * time.Microsecond

// announceCommit announces a commit timestamp to all nodes, unless an earlier announcement covers it. It fails if the list of nodes is too old.
func (k *Monitor) announceCommit(ctx context.Context, ts hlc.Timestamp) error {
	defer account.Begin(ctx).End(account.Clock)
	t := &k.announcer
	select {
	case t.token <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-t.token }()
	if ts <= t.announced {
		return nil
	}
	if err := k.checkNodeList(ctx); err != nil {
		return err
	}
	list := k.targets()
	if len(list) > maxNodesWithoutPause {
		tasks.Sleep(ctx, time.Until(t.lastSent.Add(announcePausePerNode*time.Duration(len(list)))))
		t.lastSent = time.Now()
	}
	if why := k.failure.Load(); why != nil {
		return why // before the wrong clock advances
	}
	at := max(ts, k.Wall()) // the commits that wait for the token have waited for this clock
	_, err := k.announce(ctx, list, protocol.AnnounceRequest{At: at})
	if err == nil {
		t.announced = at
	}
	return err
}

// maxNodesWithoutPause is the number of nodes up to which announcements need no pause.
const maxNodesWithoutPause = 8

// IsClusterLarge reports whether an announcement has so many receivers that it is worth a wait to avoid it.
func (k *Monitor) IsClusterLarge() bool {
	s, _ := k.host.Node.Load().View()
	return s.NodeCount() > maxNodesWithoutPause
}

// announce sends q to the nodes in parallel, and advances this node's clock to its timestamp and to
// their clocks. It returns the highest result of their callbacks.
func (k *Monitor) announce(ctx context.Context, list []consensus.NodeID, q protocol.AnnounceRequest) (until hlc.Timestamp, err error) {
	if err := k.ObserveAnnounced(ctx, q.At); err != nil {
		return 0, err
	}
	req := q.Encode()
	untils, errs := make([]hlc.Timestamp, len(list)), make([]error, len(list))
	k.host.Parallel.ForEach(len(list), func(i int) {
		b, err := k.host.Node.Load().CallNode(ctx, list[i], protocol.ServiceAnnounce, req)
		var reply protocol.AnnounceReply
		if err == nil {
			reply, err = protocol.ParseAnnounceReply(b)
		}
		untils[i] = reply.Until
		// Not this node's own clock, which is unchecked at its start: observe would accept any time from that.
		if err == nil && list[i] != k.host.Node.Load().ID() {
			err = k.Observe(reply.Now)
		}
		if err != nil {
			errs[i] = fmt.Errorf("txn: node %d: %w", list[i], err)
		}
	})
	for _, u := range untils {
		until = max(until, u)
	}
	return until, errors.Join(errs...)
}

// ServeAnnounce advances this node's clock to an announced timestamp, and runs the callbacks if the request asks for it.
// It replies with its own clock and the highest result of the callbacks. It records the sender in startingNodes, so that
// later announcements reach it.
func (k *Monitor) ServeAnnounce(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseAnnounce(req)
	if err != nil {
		return nil, err
	}
	t := &k.announcer
	t.noteStarting(uint64(from))
	t.mu.Lock()
	callbacks := t.callbacks
	t.mu.Unlock()
	if err := k.ObserveAnnounced(ctx, q.At); err != nil {
		return nil, err
	}
	var until hlc.Timestamp
	if q.Notify {
		for _, fn := range callbacks {
			until = max(until, fn(q.Subject, q.At))
		}
	}
	return protocol.AnnounceReply{Now: k.PeekClock(), Until: until}.Encode(), nil
}

// ObserveAnnounced is observe for an announced timestamp. A new leaseholder writes ahead of its own clock by the bound, so
// a node whose clock is behind that one must wait for the difference before it may advance its clock that far.
func (k *Monitor) ObserveAnnounced(ctx context.Context, at hlc.Timestamp) error {
	err := k.Observe(at)
	// AwaitClock ignores the logical counter, which takes another microsecond.
	if errors.Is(err, consensus.ErrRejected) && k.AwaitClock(ctx, at.Add(time.Microsecond-k.hybrid.Bound())) == nil {
		return k.Observe(at)
	}
	return err
}

// targets returns the nodes on which transactions may begin, including this one.
// They include the startingNodes, from which it removes those that have joined or left since.
func (k *Monitor) targets() (list []consensus.NodeID) {
	now := time.Now()
	s, age := k.host.Node.Load().View()
	asOf := now.Add(-age)
	for _, n := range s.Nodes() {
		if n.Condition != meta.Joining {
			list = append(list, n.ID)
		}
	}
	k.announcer.mu.Lock()
	defer k.announcer.mu.Unlock()
	for node, at := range k.announcer.startingNodes {
		n, there := s.Node(consensus.NodeID(node))
		if there && n.Condition != meta.Joining || !there && age >= 0 && at.Before(asOf) { // or the node was removed
			delete(k.announcer.startingNodes, node)
			continue
		}
		list = append(list, consensus.NodeID(node))
	}
	return list
}

// advancePastAnnouncements advances the clock above all timestamps announced before this node began, by asking all
// nodes for their clocks. known is set if the list of nodes is complete as of began. If it is not, or a node does not
// answer, the call sleeps until the clock bound and maxNodeListAge have passed since began.
func (k *Monitor) advancePastAnnouncements(began time.Time, known bool) {
	ctx, cancel := context.WithTimeout(k.host.Context, compareTimeout)
	defer cancel()
	_, err := k.announce(ctx, k.targets(), protocol.AnnounceRequest{At: k.hybrid.Last()})
	if err != nil {
		k.host.Logger.Debug("txn: some nodes did not answer with their clocks", "err", err)
	}
	if err != nil || !known {
		tasks.Sleep(k.host.Context, k.hybrid.Bound()+maxNodeListAge-time.Since(began))
	}
}

// ObserveFrom moves the clock past a timestamp of another node, unless that is too far ahead.
func (k *Monitor) ObserveFrom(ctx context.Context, node consensus.NodeID, at hlc.Timestamp) error {
	// Other nodes can call between the start of this one and Serve.
	if n := k.host.Node.Load(); n != nil && n.ID() == node {
		return nil
	}
	return k.ObserveAnnounced(ctx, at)
}
