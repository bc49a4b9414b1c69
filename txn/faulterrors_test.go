package txn_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn"
)

// A faultSet has the kinds of fault that a test injects. They determine which errors its clients may get.
type faultSet uint8

const (
	lostNodes      faultSet = 1 << iota // nodes crash, are cut off, or stop with a full disk
	wrongClocks                         // clocks are set by more than the bound, so that their nodes give up leases
	shortRetention                      // versions and outcomes are removed sooner than a fault may last
)

// A failedCall is an error with the state of its caller.
type failedCall struct {
	err     error
	expired bool // the caller's context has ended
	stopped bool // the caller's node has stopped
}

// explains reports whether a concurrent transaction or one of the faults may cause an error.
func (f faultSet) explains(c failedCall) bool {
	var aborted *txn.AbortedError
	switch {
	case errors.As(c.err, &aborted):
		return f.explainsAbort(aborted.Reason)
	case errors.Is(c.err, txn.ErrSkewed), errors.Is(c.err, txn.ErrFuture):
		return f&wrongClocks != 0
	case errors.Is(c.err, txn.ErrSnapshotTooOld), errors.Is(c.err, txn.ErrOutcomeExpired):
		return f&shortRetention != 0
	case errors.Is(c.err, txn.ErrRejected), errors.Is(c.err, txn.ErrUnanswered):
		return f&(lostNodes|wrongClocks) != 0
	case errors.Is(c.err, txn.ErrClosed):
		return f&lostNodes != 0 && c.stopped
	case errors.Is(c.err, context.DeadlineExceeded):
		return f&(lostNodes|wrongClocks) != 0 && c.expired
	}
	return false
}

func (f faultSet) explainsAbort(why txn.Reason) bool {
	switch why {
	case txn.Conflict, txn.Wounded, txn.Died, txn.Deadlock, txn.Recovered, txn.LockLost:
		return true
	case txn.Fenced, txn.Unreached:
		return f&(lostNodes|wrongClocks) != 0
	case txn.Expired:
		return f&shortRetention != 0
	}
	return false
}

// check fails the test unless err, the result of a call with ctx at a client, is nil or explained.
func (f faultSet) check(ctx context.Context, t testing.TB, c *txn.Client, err error) {
	t.Helper()
	if err != nil && !f.explains(failedCall{err: err, expired: ctx.Err() != nil, stopped: c.Stopped()}) {
		t.Errorf("no fault of this test explains the error: %v", err)
	}
}

func TestFaultsExplainOnlyTheirErrors(t *testing.T) {
	const all = lostNodes | wrongClocks | shortRetention
	aborted := func(why txn.Reason) error { return &txn.AbortedError{Refusal: txn.Refusal{Reason: why}} }
	for _, c := range []struct {
		call failedCall
		by   faultSet // each of these explains it, and no other
	}{
		{failedCall{err: errors.New("an internal error"), expired: true, stopped: true}, 0},
		{failedCall{err: aborted(txn.NoCounter)}, 0},
		{failedCall{err: aborted(txn.Conflict)}, all},
		{failedCall{err: aborted(txn.Expired)}, shortRetention},
		{failedCall{err: &txn.UnknownError{}}, lostNodes | wrongClocks},
		{failedCall{err: &txn.SkewedError{}}, wrongClocks},
		{failedCall{err: txn.ErrClosed}, 0},
		{failedCall{err: txn.ErrClosed, stopped: true}, lostNodes},
		{failedCall{err: context.DeadlineExceeded}, 0},
	} {
		for _, f := range []faultSet{lostNodes, wrongClocks, shortRetention} {
			require.Equal(t, c.by&f != 0, f.explains(c.call), "faults %b, %+v", f, c.call)
		}
	}
}
