package clock

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
)

// The bounds of the time that a node has for a request that it answers at once.
const (
	StatusTimeout    = 100 * time.Millisecond
	maxStatusTimeout = 3 * time.Second
)

// roundTrips estimates how long other nodes take to answer. On overloaded machines that is long. A
// fixed timeout would then treat live coordinators as dead and recover their transactions, which
// increases the load.
//
// Timeouts do not count; otherwise requests to a dead node would wait longer each time.
type roundTrips struct {
	mu        sync.Mutex
	byNode    map[uint64]time.Duration // guarded by mu; by node
	measuring map[uint64]bool          // guarded by mu; nodes with a running measurement
	// latest has the durations of the latest answered readings of any clocks, and next the index of the oldest. Both are guarded by mu.
	latest [8]time.Duration
	next   int
}

func (t *roundTrips) init() { t.byNode, t.measuring = map[uint64]time.Duration{}, map[uint64]bool{} }

// timeout returns the timeout of a request to a node: twice its estimated round trip, but at least StatusTimeout and
// at most maxStatusTimeout.
func (t *roundTrips) timeout(node uint64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return min(max(StatusTimeout, 2*t.byNode[node]), maxStatusTimeout)
}

// record updates a node's estimate, a decaying maximum, with the duration of a request.
func (t *roundTrips) record(node uint64, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byNode[node] = max(took, t.byNode[node]*7/8)
}

// recordReading is record for a reading of a clock, which also counts for RoundTrip.
func (t *roundTrips) recordReading(node uint64, took time.Duration) {
	t.record(node, took)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest[t.next] = took
	t.next = (t.next + 1) % len(t.latest)
}

// RoundTrip returns the median of the latest round trips to other nodes. Under overload it includes the time in their queues.
func (k *Monitor) RoundTrip() time.Duration {
	t := &k.roundTrips
	t.mu.Lock()
	defer t.mu.Unlock()
	sorted := t.latest
	slices.Sort(sorted[:])
	return sorted[(len(sorted)-1)/2]
}

// measureRoundTrip measures in the background how long a node takes that has not answered in time. If it
// does not answer within maxStatusTimeout, its timeout returns to the default.
func (k *Monitor) measureRoundTrip(node uint64) {
	t := &k.roundTrips
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.measuring[node] {
		return
	}
	t.measuring[node] = true
	k.host.Background.Go(func() {
		ctx, cancel := context.WithTimeout(k.host.Context, maxStatusTimeout)
		defer cancel()
		began := time.Now()
		_, _, err := k.readClock(ctx, consensus.NodeID(node), nil)
		if err == nil {
			t.recordReading(node, time.Since(began))
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.measuring, node)
		if err != nil {
			delete(t.byNode, node)
		}
	})
}

// Timeout returns the time that a node has for a request that it answers at once.
func (k *Monitor) Timeout(node uint64) time.Duration { return k.roundTrips.timeout(node) }

// CallTimed sends a request that a node answers at once, with a timeout that follows its recent round trips.
func (k *Monitor) CallTimed(ctx context.Context, node uint64, service string, request []byte) ([]byte, error) {
	began := time.Now()
	short, cancel := context.WithTimeout(ctx, k.roundTrips.timeout(node))
	defer cancel()
	b, err := k.host.Node.Load().CallNode(short, consensus.NodeID(node), service, request)
	if err == nil {
		k.roundTrips.record(node, time.Since(began))
	} else if short.Err() != nil && ctx.Err() == nil {
		k.measureRoundTrip(node)
	}
	return b, err
}
