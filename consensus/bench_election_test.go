package consensus_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

// lanLease is the lease duration in BenchmarkElection.
const lanLease = 200 * time.Millisecond

// lanTimings sets timings for nodes in one building.
func lanTimings(o *consensus.Options) {
	o.TickInterval, o.HeartbeatTicks, o.LeaseDuration = 50*time.Millisecond, 1, lanLease
}

// BenchmarkElection measures how long a group has no leader: from the last reply of the old one to
// the first of the new one. Its parts are detect-ns, until a replica suspects the leader or
// campaigns; vote-ns, until another replica leads; and ready-ns, until that one has answered a
// command. Heartbeats are 50 ms apart and a lease lasts 200 ms. A transfer starts right after the
// last reply. A partition separates the leader from both other nodes.
//
//	go test -run='^$' -bench=Election -count=10 ./consensus
func BenchmarkElection(b *testing.B) {
	for _, cause := range []string{"crash", "transfer", "partition"} {
		b.Run(harness.Name("cause", cause, "lease", lanLease), func(b *testing.B) {
			log := &electionLog{led: make(chan struct{}, 1)}
			c := newBenchCluster(b, clusterOptions{disk: "none", net: "sim", options: func(o *consensus.Options) {
				lanTimings(o)
				o.Events = log.note
			}})
			// Timeouts decide, so a warm-up has no effect.
			c.events(b, harness.Spec{Warmup: -1}, 30*time.Second, func(ctx context.Context, l *consensus.Host) (harness.Event, error) {
				return c.election(ctx, l, log, cause)
			})
		})
	}
}

// election removes the leader once, and restores the cluster afterwards.
func (c *cluster) election(ctx context.Context, l *consensus.Host, log *electionLog, cause string) (harness.Event, error) {
	data, rest := putOf("k", 128), c.otherNodes(l)
	if _, err := l.Propose(ctx, 1, consensus.Command{Data: data}); err != nil {
		return harness.Event{}, err
	}
	start := time.Now()
	log.begin(l.Node(), start)
	defer log.end()
	transferred := make(chan error, 1)
	transferred <- nil
	switch cause {
	case "crash":
		l.Crash()
	case "partition":
		c.wire.Partition([]consensus.NodeID{l.Node()}, rest)
	case "transfer":
		<-transferred
		to := c.replicaOn(rest[0])
		go func() { transferred <- l.Transfer(ctx, 1, to) }()
	}
	if err := c.firstReply(ctx, log, rest, data); err != nil {
		return harness.Event{}, err
	}
	took := time.Since(start)
	parts, err := log.parts(took)
	if err != nil {
		return harness.Event{}, err
	}
	switch cause {
	case "crash":
		c.reopen(int(l.Node() - 1))
		// A restarted node votes once its earlier support has expired.
		time.Sleep(lanLease)
	case "partition":
		c.wire.Heal()
	}
	return harness.Event{Took: took, Values: parts}, <-transferred
}

// replicaOn returns the replica of group 1 on a node.
func (c *cluster) replicaOn(n consensus.NodeID) consensus.ReplicaID {
	for _, m := range c.members(1) {
		if m.Node == n {
			return m.Replica
		}
	}
	return 0
}

// firstReply waits for the first reply of a new leader.
func (c *cluster) firstReply(ctx context.Context, log *electionLog, nodes []consensus.NodeID, data []byte) error {
	select {
	case <-log.led:
	case <-ctx.Done():
		return fmt.Errorf("no leader among nodes %v: %w", nodes, ctx.Err())
	}
	_, err := c.anyLeader(ctx, nodes, data)
	return err
}

// An electionLog records when each kind of event happened first.
type electionLog struct {
	led chan struct{} // holds a token once another replica leads

	mu    sync.Mutex
	old   consensus.NodeID // guarded by mu; the node whose events are ignored
	start time.Time        // guarded by mu; zero: all events are ignored
	first map[consensus.EventKind]time.Duration
}

// begin starts to record an election without the leader on node old. It removes the token of an
// earlier election whose wait was given up.
func (e *electionLog) begin(old consensus.NodeID, start time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	select {
	case <-e.led:
	default:
	}
	e.old, e.start, e.first = old, start, map[consensus.EventKind]time.Duration{}
}

// end ignores all events until the next begin.
func (e *electionLog) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.start = time.Time{}
}

func (e *electionLog) note(ev consensus.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.start.IsZero() || ev.Node == e.old {
		return
	}
	if _, ok := e.first[ev.Kind]; ok {
		return
	}
	e.first[ev.Kind] = time.Since(e.start)
	if ev.Kind == consensus.EventLeader {
		select {
		case e.led <- struct{}{}:
		default: // the event hook must not block its node
		}
	}
}

// parts divides the time that an election took into its phases.
func (e *electionLog) parts(took time.Duration) (map[string]float64, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	detect, ok := e.first[consensus.EventCampaign]
	if !ok {
		return nil, fmt.Errorf("a leader without a campaign: %v", e.first)
	}
	if d, ok := e.first[consensus.EventSuspect]; ok {
		detect = min(detect, d)
	}
	led := e.first[consensus.EventLeader]
	return map[string]float64{
		"detect-ns": float64(detect),
		"vote-ns":   float64(led - detect),
		"ready-ns":  float64(took - led),
	}, nil
}
