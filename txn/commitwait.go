package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// commitWait waits after a commit until all later transactions, on any node, see it. If ctx ends before, commitWait marks the
// outcome as unknown, and returns an *UnknownError.
func (t *Tx) commitWait(ctx context.Context, ts hlc.Timestamp) error {
	t.c.observe(ts)
	t.unknown = false
	if err := t.c.source.commitWait(ctx, t.level, ts); err != nil {
		t.unknown = true
		return &UnknownError{t.id, fmt.Errorf("it is committed, and may not be visible on all nodes yet: %w", err)}
	}
	t.forwardedWork().NoteCommitted()
	return nil
}

// commitWait relies on the measured clocks of the other nodes, except for a strict commit.
func (s *clockSource) commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error {
	if level == Strict {
		return s.p.Monitor().AwaitStrict(ctx, ts)
	}
	return s.p.Monitor().AwaitVisible(ctx, ts)
}

// commitWait waits for the nodes' clocks. For a strict commit it does nothing: no wait orders the timestamps of an unknown source.
func (s *externalSource) commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error {
	if level == Strict {
		return nil
	}
	return s.p.Monitor().AwaitVisible(ctx, ts)
}
