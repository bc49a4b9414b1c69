package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// An Outcome is the final state of a transaction.
type Outcome struct {
	// Committed is true if the transaction was committed, at TS. Otherwise it was aborted, and has
	// no effect.
	Committed bool
	TS        hlc.Timestamp
}

// Outcome returns the outcome of a transaction. It aborts a transaction that has not committed, so
// that the result is final. The error wraps ErrOutcomeExpired if the transaction is too old for its
// outcome to be known.
func (c *Client) Outcome(ctx context.Context, txn id.Txn) (Outcome, error) {
	if txn.Anchor == "" {
		return Outcome{}, fmt.Errorf("txn: outcome of %v: it has written nothing, so it has no anchor", txn.Key)
	}
	switch o, err := c.p.Outcome(ctx, txn); {
	case err != nil:
		return Outcome{}, err
	case o.Status == commit.Expired: // the version that would prove a commit may be gone, so its absence proves nothing
		return Outcome{}, fmt.Errorf("txn: outcome of %v: %w", txn, ErrOutcomeExpired)
	case o.Status == commit.Committed:
		return Outcome{Committed: true, TS: o.TS}, nil
	case invariant.Enabled:
		invariant.Always(o.Status == commit.Aborted, "the recovery of %v ends as %v", txn, o.Status)
	}
	return Outcome{}, nil // recovery has prevented a later commit
}

// resolveUnknown recovers a transaction whose commit request got no response, and returns its commit timestamp. It
// returns a Refusal if the transaction is aborted, and an error that wraps why if the outcome stays unknown.
func (c *Client) resolveUnknown(ctx context.Context, txn id.Txn, why error) (hlc.Timestamp, error) {
	o, err := c.Outcome(ctx, txn)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w: %w", why, err)
	case !o.Committed:
		return 0, &Refusal{Reason: Recovered}
	}
	return o.TS, nil
}
