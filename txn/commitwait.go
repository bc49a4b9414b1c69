package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// commitWait waits after a strict commit until all later transactions, on any node, begin above ts.
// With a timestamp oracle it does so for each level; otherwise it only announces commits of other
// levels. If ctx ends before, a later transaction may not see the commit: commitWait then marks the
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

// commitWait announces a commit to the live nodes. For a strict commit it waits until all nodes
// have received the announcement, or else until the clock bound has passed.
func (s *clockSource) commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error {
	p := s.p
	if level != Strict {
		p.Monitor().AnnounceToLive(ctx, ts)
		return nil
	}
	if err := p.Monitor().AwaitClock(ctx, ts); err != nil {
		return err
	}
	every := ts.Add(p.Clock().Bound())
	short, cancel := context.WithTimeout(ctx, every.Sub(p.Monitor().Wall()))
	defer cancel()
	if p.Monitor().AnnounceCommit(short, ts, true) == nil {
		return nil
	}
	return p.Monitor().AwaitClock(ctx, every)
}

// commitWait announces a commit to the live nodes, unless it is strict. For a strict commit it does nothing: no wait
// orders the timestamps of an unknown source.
func (s *externalSource) commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error {
	if level != Strict {
		s.p.Monitor().AnnounceToLive(ctx, ts)
	}
	return nil
}
