package server

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// maxExpiredProtections is the number of expired protections that are kept until the GC threshold can rise.
	maxExpiredProtections = 16
	// thresholdSteps is how often the GC threshold is raised within Config.Retention, at most.
	thresholdSteps = 16
)

// A thresholdLimit is how far the retention, open transactions and protections let a shard's GC threshold rise.
type thresholdLimit struct {
	at          hlc.Timestamp
	isProtected bool     // a protection is at it
	expired     []uint64 // protections that must be removed first
}

func (p *Participant) thresholdLimitOf(store *mvcc.Store, span meta.Span, now hlc.Timestamp) (l thresholdLimit) {
	l.at = now.Add(-max(p.o.Retention, p.o.History))
	store.OpenTransactions(span.Start, span.End, func(_ id.Txn, ts hlc.Timestamp) bool {
		l.at = min(l.at, ts)
		return true
	})
	store.State().Protected(func(name uint64, q mvcc.Protection) {
		if q.Until < now {
			l.expired = append(l.expired, name)
		} else if q.TS <= l.at {
			l.at, l.isProtected = q.TS, true
		}
	})
	return l
}

// raiseThreshold raises the GC threshold to its limit at a time, and waits for the result.
func (s *Leaseholder) raiseThreshold(now hlc.Timestamp) error {
	// Replicas accept only a threshold that the log has closed, and that of an idle shard may have closed nothing for days.
	if s.store.State().Closed < s.p.thresholdLimitOf(s.store, s.span, now).at {
		if err := s.proposeClosed(); err != nil {
			return err
		}
	}
	// Before the intents: later ones are above this closed timestamp, so no replica has to look for intents below the GC threshold.
	closed := s.store.State().Closed
	limit := s.p.thresholdLimitOf(s.store, s.span, now)
	if err := s.unprotect(limit.expired); err != nil {
		return err
	}
	h := s.header()
	_, err := s.propose(s.ctx, mvcc.AppendThreshold(mvcc.AppendHeader(nil, &h), min(closed, limit.at))) // a new protection may refuse it
	return err
}

// unprotect removes the named protections, and waits for the result.
func (s *Leaseholder) unprotect(names []uint64) error {
	if len(names) == 0 {
		return nil
	}
	return s.proposeChange(func(b []byte) []byte {
		for _, name := range names {
			b = mvcc.AppendUnprotect(b, name)
		}
		return b
	})
}
