package clock

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A clockGate holds requests back while cluster time is in doubt, until a comparison has confirmed or corrected it. A node
// cannot tell a step of its wall clock from a suspension, during which the monotonic clock stands still. Requests wait instead of
// failing, because leases and locks must outlast a step that does no harm.
type clockGate struct {
	doubt   atomic.Pointer[clockDoubt] // nil while the gate is open
	changed chan struct{}              // asks Run for a comparison

	mu      sync.Mutex
	changes atomic.Uint64 // changed under mu; counts the events that invalidate earlier readings of clocks
}

// A clockDoubt is the reason why a clockGate is closed.
type clockDoubt struct {
	why    *protocol.SkewedError // nil if the node has only started
	opened chan struct{}
}

// init closes the gate for the node's start.
func (g *clockGate) init() {
	g.changed = make(chan struct{}, 1)
	g.doubt.Store(&clockDoubt{opened: make(chan struct{})})
}

// noteChange invalidates the comparison in progress and asks for another one. Unless why is nil, it also closes the gate.
func (g *clockGate) noteChange(why *protocol.SkewedError) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.changes.Add(1)
	if old := g.doubt.Load(); why != nil && old != nil {
		g.doubt.Store(&clockDoubt{why, old.opened})
	} else if why != nil {
		g.doubt.Store(&clockDoubt{why, make(chan struct{})})
	}
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// count returns the number of changes so far.
func (g *clockGate) count() uint64 { return g.changes.Load() }

// open opens the gate, unless there were more changes than the caller has seen.
func (g *clockGate) open(seen uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.doubt.Load(); d != nil && g.count() == seen {
		g.doubt.Store(nil)
		close(d.opened)
	}
}

// why returns the reason for a doubt, or nil if there is none.
func (g *clockGate) why() *protocol.SkewedError {
	if d := g.doubt.Load(); d != nil {
		return d.why
	}
	return nil
}

// Check returns a *SkewedError while the node is fenced, or its clock is in doubt or suspected.
func (k *Monitor) Check() error {
	k.clock.read() // detects a step
	if why := cmp.Or(k.gate.why(), k.failure.Load(), k.suspicion.Load()); why != nil {
		return cmp.Or(k.failure.Load(), why)
	}
	return nil
}

// IsTimeChecked reports whether cluster time is neither in doubt nor wrong, as of its latest reading.
func (k *Monitor) IsTimeChecked() bool {
	return k.gate.doubt.Load() == nil && k.failure.Load() == nil
}

// AwaitClockCheck waits until cluster time is not in doubt. It returns a *SkewedError if the node is fenced.
func (k *Monitor) AwaitClockCheck(ctx context.Context) error {
	for {
		k.clock.read()               // detects a step
		doubt := k.gate.doubt.Load() // first, because a comparison fences the node before it opens the gate
		if why := k.failure.Load(); why != nil {
			return why
		}
		if doubt == nil {
			return nil
		}
		wait := account.Begin(ctx)
		select {
		case <-doubt.opened:
			wait.End(account.Clock)
		case <-k.host.Context.Done():
			return protocol.ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("txn: the node's clock is not yet compared with others: %w: %w", consensus.ErrRejected, context.Cause(ctx))
		}
	}
}

// CheckedTime returns a reading of cluster time that was not in doubt, or the error of AwaitClockCheck.
func (k *Monitor) CheckedTime(ctx context.Context) (hlc.Timestamp, error) {
	for {
		if err := k.AwaitClockCheck(ctx); err != nil {
			return 0, err
		}
		now := k.Wall()
		if k.IsTimeChecked() {
			return now, nil
		}
	}
}
