package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveCompute runs a Program on the rows of the request's span, and replies with its result.
func (p *Participant) serveCompute(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	return p.runProgram(ctx, s, q.Span, q.Body, false, nil)
}

// serveComputeLogged is serveCompute whose result ends with what the program has read.
func (p *Participant) serveComputeLogged(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	return p.runProgram(ctx, s, q.Span, q.Body, true, nil)
}

func (p *Participant) runProgram(ctx context.Context, s *Leaseholder, span meta.Span, body []byte, logged bool, own []mvcc.Intent) ([]byte, error) {
	c, err := protocol.ParseCompute(body)
	if err != nil {
		return nil, err
	}
	program := p.o.Programs[string(c.Program)]
	if program == nil {
		return nil, fmt.Errorf("txn: node %d has no program %q", p.node.Load().ID(), c.Program)
	}
	if err := s.PrepareSnapshotRead(ctx, &c.ReadView); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	rows := idleRows.Get().(*Rows) //nolint:forcetypeassert // the pool has no others
	defer func() {
		*rows = Rows{}
		idleRows.Put(rows)
	}()
	if err := s.openRows(ctx, span, &c, rows); err != nil {
		return protocol.ComputeReply{}.Encode(err)
	}
	if rows.unresolved = rows.unresolved.with(own, c.At); logged {
		rows.read = protocol.NewReadLog(span)
		defer rows.read.Release()
	}
	b, err := rows.run(ctx, program, c.Arg)
	if err == nil {
		b = rows.read.AppendTo(b)
		err = s.confirmLease(ctx) // the lease held, so the rows were complete
	}
	return protocol.ComputeReply{Result: b, Above: rows.above}.Encode(err)
}

var idleRows = sync.Pool{New: func() any { return new(Rows) }}

// openRows sets rows to those of a span for a program. It waits up to resolveWait for intents to be resolved, and fails if the
// read timestamp is below the GC threshold. Writers do not wait for the program: openRows records the read in the timestamp
// cache, so that nothing is written at or below the read timestamp.
func (s *Leaseholder) openRows(ctx context.Context, span meta.Span, c *protocol.ComputeRequest, rows *Rows) error {
	guard, left, err := s.latchSpan(ctx, &c.ReadView, span)
	// Programs that cache results need complete versions. Small transactions resolve their intents
	// within moments.
	for began := (time.Time{}); err == nil && len(left) > 0; {
		if began.IsZero() {
			began = time.Now()
		} else if time.Since(began) >= resolveWait {
			break
		}
		guard.Release()
		if err := s.awaitVersions(ctx, left[0].intent.Txn); err != nil {
			return err
		}
		guard, left, err = s.latchSpan(ctx, &c.ReadView, span)
	}
	if err != nil {
		return err
	}
	defer guard.Release()
	if t := s.store.State().Threshold; c.At < t {
		return &protocol.TooOldError{Shard: uint64(s.r.Shard()), At: c.At, Threshold: t}
	}
	s.noteRead(span, c.At, c.Txn)
	var rest *unresolved
	if len(left) > 0 {
		rest = new(left)
	}
	*rows = Rows{replica: s.r, store: s.store, span: span, view: c.ReadView, unresolved: rest}
	return nil
}

// serveComputeOverWrites runs a program on the rows of a span as the transaction sees them.
func (p *Participant) serveComputeOverWrites(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	own, body, err := protocol.CutOwnWrites(q.Body, q.Span)
	if err != nil {
		return nil, err
	}
	return p.runProgram(ctx, s, q.Span, body, true, own)
}

// with returns the list with some writes of the reader in place of others at their keys. At its read timestamp they have precedence
// over each version that it sees.
func (u *unresolved) with(own []mvcc.Intent, at hlc.Timestamp) *unresolved {
	if len(own) == 0 {
		return u
	}
	all := make(unresolved, len(own))
	for i := range own {
		all[i] = unresolvedWrite{&own[i], at}
	}
	if u != nil {
		key := func(w unresolvedWrite) string { return w.intent.Write.Key }
		all = append(all, *u...)
		slices.SortStableFunc(all, func(a, b unresolvedWrite) int { return strings.Compare(key(a), key(b)) })
		all = slices.CompactFunc(all, func(a, b unresolvedWrite) bool { return key(a) == key(b) })
	}
	return &all
}
