package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveTimestamps allocates the requested number of timestamps from the leaseholder's oracle, and
// replies with the first.
func (p *Participant) serveTimestamps(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	count, err := protocol.ParseTimestamps(q.Body)
	if err != nil {
		return nil, err
	}
	o, err := s.oracle()
	if err != nil {
		return nil, err
	}
	first, err := o.Allocate(ctx, count)
	if err != nil {
		return nil, err
	}
	return protocol.TimestampReply(first).Encode(), nil
}

// newOracle creates the oracle of this leaseholder. It reserves a window by recording a read at its
// end; the next leaseholder begins above that.
func (s *Leaseholder) newOracle() (*hlc.Oracle, error) {
	return hlc.NewOracle(hlc.OracleOptions{
		Floor: s.store.State().Reads,
		Lease: s.confirmLease,
		Wall:  s.p.clock.Wall,
		Reserve: func(_ context.Context, upTo hlc.Timestamp) error {
			h := s.header()
			h.Reads = upTo
			a, err := s.propose(s.ctx, mvcc.AppendHeader(nil, &h))
			if err == nil {
				err = verdictError(a, nil)
			}
			return err
		},
	})
}
