package txn

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/server"
)

// A Participant is a node's part in the transactions of all clients: it stores the rows of the
// node's shards, and evaluates requests to those that the node leads. It is safe for concurrent
// use.
type Participant struct {
	server  *server.Participant
	clients sharedState
}

// sharedState is what the clients of a node share.
type sharedState struct {
	snapshots openSnapshots
	barriers  barrierRounds
	deferrals deferralCredit
	recent    recentCommits
	commits   chan struct{} // a slot for each transaction of several shards that is being committed or resolved

	// See Stats.
	commitCount, commitRounds                atomic.Uint64
	forwards, forwardsWasted, forwardLookups atomic.Uint64
}

// NewParticipant returns a participant for a node that is not started yet. See Join.
func NewParticipant(o Options) (*Participant, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Participant{server: server.New(o.serverConfig()), clients: sharedState{commits: make(chan struct{}, maxUnresolvedCommits)}}, nil
}

// Join sets the options of a node so that it uses the participant's storage and services.
func (p *Participant) Join(o *cluster.Options) { p.server.Join(o) }

// Serve starts the participant's background work on a node that was started with the options of
// Join. That work is cancelled when the node stops; Close waits for it.
func (p *Participant) Serve(n *cluster.Node) {
	p.server.Serve(n)
	p.server.Go(func() { p.clients.snapshots.protect(p.server) })
}

// Clock returns the node's hybrid logical clock.
func (p *Participant) Clock() *hlc.Clock { return p.server.Clock() }

// CheckClock returns a *SkewedError if the node's clock is wrong, so that it must serve nothing. It also does so from a step of
// the wall clock until a majority of the nodes agrees with that. Requests still succeed for a moment then.
func (p *Participant) CheckClock() error { return p.server.Monitor().Check() }

// ClockOffsets returns the result of the latest comparison of wall clocks.
func (p *Participant) ClockOffsets() hlc.Verdict { return p.server.Monitor().LastVerdict() }

// LockWaiters returns the number of requests that wait for a lock in the shards whose leases the node holds.
func (p *Participant) LockWaiters() (n int) { return p.server.LockWaiters() }

// HandOverLocks waits until the new leaseholders of the shards that the node no longer leads have taken over their locks. A
// node that stops calls it after it has transferred its leaderships. Otherwise transactions with locks there are aborted.
func (p *Participant) HandOverLocks(ctx context.Context) error { return p.server.HandOverLocks(ctx) }

// DrainForwardedWork declines further work of other nodes, and waits until the running work has committed or has gone back to its origin,
// and holds no lock. A node calls it before it stops.
func (p *Participant) DrainForwardedWork(ctx context.Context) error {
	return p.server.DrainForwardedWork(ctx)
}

// Close stops the participant, and returns when its background work has ended.
func (p *Participant) Close() { p.server.Close() }

// Stats counts what a participant did.
type Stats struct {
	// Commits counts the transactions of several shards whose outcome clients on this node have received.
	Commits uint64
	// Rounds is the number of consecutive rounds of consensus that their clients waited for.
	// Concurrent rounds count once.
	Rounds uint64
	// Flushes and Compactions count the background work of the node's storage.
	Flushes, Compactions uint64
	// Sublevels is the present depth of L0 in that storage, and Throttled how long writes have waited because it was too deep.
	Sublevels int
	Throttled time.Duration
	// Forwards counts the calls of Client.Forward on this node. ForwardsWasted counts those without a reply, and ForwardLookups those that
	// had to look their outcome up.
	Forwards, ForwardsWasted, ForwardLookups uint64
}

// Stats returns the counts since the participant was created.
func (p *Participant) Stats() Stats {
	s := Stats{Commits: p.clients.commitCount.Load(), Rounds: p.clients.commitRounds.Load()}
	s.Forwards, s.ForwardsWasted, s.ForwardLookups = p.clients.forwards.Load(), p.clients.forwardsWasted.Load(), p.clients.forwardLookups.Load()
	if e := p.server.Engine(); e != nil {
		s.Flushes, s.Compactions = e.Background()
		s.Sublevels, s.Throttled = e.Backlog()
	}
	return s
}
