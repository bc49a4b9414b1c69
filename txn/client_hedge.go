package txn

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// All replicas that have closed a timestamp return the same results. So if a node takes much longer
// than the others, other nodes repeat its work; the first result counts, and the other request is
// cancelled (hedged requests: Dean and Barroso, 2013).
const (
	maxHedgeDelay = time.Second           // upper bound of the time before a request is hedged
	minHedgeDelay = 10 * time.Millisecond // lower bound
	hedgeFactor   = 4                     // between them, the multiple of the median latency
	// At most one in hedgeRatio requests is hedged, beside the first hedgeBurst ones: if all nodes
	// are slow, more work does not help.
	hedgeRatio, hedgeBurst = 20, 8
)

// hedges counts requests to nodes, and hedged ones.
type hedges struct{ requests, hedged atomic.Int64 }

// allow reports whether another request may be hedged, and counts it.
func (h *hedges) allow() bool {
	if h.hedged.Add(1) <= hedgeBurst+h.requests.Load()/hedgeRatio {
		return true
	}
	h.hedged.Add(-1)
	return false
}

// A stragglerTimer detects which of several concurrent requests take much longer than the others.
type stragglerTimer struct {
	began time.Time
	late  chan struct{} // closed when the remaining requests are late

	mu    sync.Mutex
	left  int         // number of requests until half of them are done
	timer *time.Timer // guarded by mu; closes late
}

// hedgeDelay returns the time after its start at which a request is hedged, for the median latency of its peers.
func hedgeDelay(median time.Duration) time.Duration {
	return min(max(minHedgeDelay, hedgeFactor*median), maxHedgeDelay)
}

// newStragglerTimer starts a timer for that many requests. It closes late after maxHedgeDelay at the latest.
func newStragglerTimer(requests int) *stragglerTimer {
	p := &stragglerTimer{began: time.Now(), late: make(chan struct{}), left: (requests + 1) / 2}
	p.timer = time.AfterFunc(maxHedgeDelay, func() { close(p.late) })
	return p
}

// done records that a request is done. When half of them are, it sets the timer to their hedgeDelay.
func (p *stragglerTimer) done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.left--; p.left == 0 && p.timer.Stop() {
		took := time.Since(p.began)
		p.timer.Reset(hedgeDelay(took) - took)
	}
}

// stop stops the timer.
func (p *stragglerTimer) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
}

// callNodeHedged runs a program's calls on v.node. If stragglers fires first and the hedge budget allows, it repeats
// them on other replicas. It returns the first result, and cancels the other request.
func (t *Tx) callNodeHedged(ctx context.Context, program string, v *nodeCalls, stragglers *stragglerTimer) callResults {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t.c.hedges.requests.Add(1)
	first := make(chan callResults, 2)
	go func() { first <- t.callNode(ctx, program, v) }()
	select {
	case c := <-first:
		shortcut.Hedge.Count(false)
		return c
	case <-stragglers.late:
	}
	if shortcut.Hedge.Take(t.c.hedges.allow()) {
		go func() { first <- t.computeOnReplicas(ctx, program, v.calls, v.node) }()
	}
	return <-first
}
