package server

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveProtect adds, renews or removes a protection. It refuses a new one beyond protocol.MaxProtections, and one below the GC
// threshold.
func (p *Participant) serveProtect(_ context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := protocol.ParseProtect(q.Body)
	if err != nil {
		return nil, err
	}
	held, again := 0, false
	s.store.State().Protected(func(name uint64, _ mvcc.Protection) {
		held++
		again = again || name == g.Name
	})
	if g.Until != 0 && held >= protocol.MaxProtections && !again {
		return protocol.ProtectFull.Encode(), nil
	}
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	if g.Until == 0 {
		b = mvcc.AppendUnprotect(b, g.Name)
	} else {
		b = mvcc.AppendProtect(b, g.Name, g.At, g.Until)
	}
	a, err := s.propose(s.ctx, b)
	switch {
	case err != nil:
		return nil, err
	case a.Verdict == mvcc.Expired:
		return protocol.ProtectTooOld.Encode(), nil
	case a.Verdict != mvcc.Done:
		return nil, fmt.Errorf("txn: protection of shard %d at %v was %v", s.r.Shard(), g.At, a.Verdict)
	}
	return protocol.ProtectAccepted.Encode(), nil
}
