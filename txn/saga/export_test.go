package saga

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/txn"
)

var errCrashed = errors.New("saga: crashed")

// A Runner is the part of a client that an orchestrator uses.
type Runner func(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error

// Run runs a transaction.
func (r Runner) Run(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error {
	return r(ctx, o, fn)
}

// OpenIdle opens an orchestrator without background work: it neither renews its lease nor looks
// for sagas.
func OpenIdle(ctx context.Context, client Runner, o Options) (*Orchestrator, error) {
	return open(ctx, client, o)
}

// Crash stops all activity of the orchestrator, like the end of its process. It must still be
// closed.
func (o *Orchestrator) Crash() {
	o.stopSteps(errCrashed)
	o.cancel()
}

// Crashed reports whether Crash was called.
func (o *Orchestrator) Crashed() bool { return o.ctx.Err() != nil }

// WrapClient replaces the client of an orchestrator.
func (o *Orchestrator) WrapClient(by func(Runner) Runner) { o.client = by(o.client.Run) }

// RunAction runs an action on rows.
func RunAction(ctx context.Context, a Action, c *Context) ([]byte, error) { return a.data(ctx, c) }

// CallKey returns the idempotency key of a step's call or of its compensation.
var CallKey = callKey

// Running returns the number of running sagas.
func (o *Orchestrator) Running() int { return len(o.slots) }

// FailWhile returns an action on rows that fails while it is held.
func FailWhile(a Action, held *atomic.Bool) Action {
	return Data(func(ctx context.Context, c *Context) ([]byte, error) {
		if held.Load() {
			return nil, errors.New("held")
		}
		return a.data(ctx, c)
	})
}

// MaySweep reports whether an orchestrator may look for finished sagas now.
func (o *Orchestrator) MaySweep(ctx context.Context, home string, pause time.Duration) (bool, error) {
	return o.claimSweep(ctx, home, pause)
}

// A Watch decides when to look for sagas without an orchestrator.
type Watch struct{ w abandonedScanPacer }

// ScanOnce makes an orchestrator look for sagas like its background work, and reports whether it did.
func (w *Watch) ScanOnce(ctx context.Context, o *Orchestrator) (bool, error) {
	if !w.w.due(ctx, o) {
		return false, nil
	}
	_, err := o.Resume(ctx)
	w.w.recordScan(err)
	return true, err
}
