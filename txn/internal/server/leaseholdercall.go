package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// A LeaseholderFunc is a txn.LeaseholderFunc.
type LeaseholderFunc func(ctx context.Context, request []byte, newest func() ([]byte, error)) ([]byte, error)

// OnLeaseholderCall replaces the node's LeaseholderFunc.
func (p *Participant) OnLeaseholderCall(fn LeaseholderFunc) { p.leaseholderFunc.Store(&fn) }

// serveLeaseholderCall runs the node's LeaseholderFunc.
func (p *Participant) serveLeaseholderCall(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	fn := p.leaseholderFunc.Load()
	if fn == nil { // a node holds leases before its clients exist
		return nil, nil
	}
	return (*fn)(ctx, q.Body, func() ([]byte, error) { return s.settledValue(ctx, q.Span.Start) })
}

// settledValue returns the newest value of a key, or nil if a write of it may have committed without being a version yet.
func (s *Leaseholder) settledValue(ctx context.Context, key string) (value []byte, err error) {
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Keys([]string{key}, latch.Read)}) // waits for the commands in flight
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if len(s.store.Intents(key)) == 0 {
		v, ok, err := s.store.NewestFor(ctx, key, nil)
		if err != nil {
			return nil, err
		}
		if ok && v.Exists() {
			value = v.Value
		}
	}
	return value, s.confirmLease(ctx) // the lease held, so no other node has committed a later value
}
