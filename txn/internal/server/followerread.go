package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// FollowerReadTimestamp returns the default read timestamp of follower reads, which replicas have
// usually closed. A command closes the timestamp ClosedLag ago, and is applied everywhere a moment
// later. A shard without writes closes a timestamp on request, at most once in half a ClosedLag:
// the additional half lets one request serve all reads until the next. The result must stay above
// the GC threshold. It is based on the wall clock, like closed timestamps, because the hybrid clock
// may be far ahead.
func (p *Participant) FollowerReadTimestamp() hlc.Timestamp {
	lag := p.o.ClosedLag
	return p.monitor.Wall().Add(-lag - min(lag, p.o.Retention-lag)/2)
}

// A LocalRead is the result of a read from this node's own replica.
type LocalRead byte

// The results of ReadLocal.
const (
	ReadLocally LocalRead = iota
	NotClosed             // the replica may still receive writes at or below the timestamp
	NotLocal              // the leaseholder must be asked for another reason
)

// ReadLocal calls fn to read a span of one shard from this node's own replica at a timestamp,
// without a message.
//
// At or below its closed timestamp, a replica returns the same results as all others, for good. The
// closed timestamp came with a command in the log, and no later command writes at or below it: each
// replica rejects such writes. Shards that result from a split or merge inherit the closed
// timestamp. So a follower needs no timestamp cache, and a replica that lags can answer too. Only
// intents that exist already can still become versions below the closed timestamp. They are left to
// the leaseholder, which can push them. A barrier, if there is one, stands in for the closed timestamp.
// So does a timestamp that was closed outside the log: see closedts.go.
func (p *Participant) ReadLocal(v *protocol.ReadView, barrier *protocol.ReadBarrier, span meta.Span, fn func(*cluster.Replica, *mvcc.Store) error) (LocalRead, error) {
	n, ts := p.node.Load(), v.At
	at, ok := n.Locate(span.Start)
	if !ok || (barrier == nil && !shortcut.FollowerRead.On()) {
		return NotLocal, nil
	}
	r, err := n.Replica(at.Shard)
	if err != nil {
		return NotLocal, nil //nolint:nilerr // there is no local replica
	}
	store, ok := r.Store().(*mvcc.Store)
	h := r.Header()
	if !ok || !h.Covers(span) {
		return NotLocal, nil
	}
	if closed := max(store.State().Closed, p.closed.highest()); (closed > v.Txn.Start && p.monitor.NoteStoredTime(closed)) || p.monitor.CheckBegunInTime(v) != nil {
		return NotLocal, nil // the timestamp is older than the transaction has asked for
	}
	f, err := p.checkClosed(r, store, ts, barrier)
	if barrier == nil {
		shortcut.FollowerRead.Count(f == ReadLocally)
	}
	if f != ReadLocally || err != nil {
		return f, err
	}
	// Check for intents before the read: one that is resolved in between would be missed. This also
	// waits until observers have received the changes of the command that closed ts.
	met := false
	// ProvisionalsIn comes first because it does not wait for observers.
	store.ProvisionalsIn(span.Start, span.End, func(p *mvcc.Provisional) bool {
		met = p.First <= ts
		return !met
	})
	store.IntentsIn(span.Start, span.End, func(i *mvcc.Intent) bool {
		met = met || i.TS <= ts
		return !met
	})
	if met {
		return NotLocal, nil
	}
	if err := fn(r, store); err != nil {
		return NotLocal, err
	}
	// During the read, garbage collection may have removed versions, and the replica may have been
	// destroyed, restored from a snapshot, split or merged.
	f, err = p.checkClosed(r, store, ts, barrier)
	if f == ReadLocally && r.Header() != h {
		f = NotLocal
	}
	return f, err
}

// checkClosed returns ReadLocally if a replica has closed the timestamp at or reached its barrier, and otherwise NotClosed. It returns a
// *TooOldError if at is below the GC threshold.
func (p *Participant) checkClosed(r *cluster.Replica, store *mvcc.Store, at hlc.Timestamp, barrier *protocol.ReadBarrier) (LocalRead, error) {
	st := store.State()
	switch {
	case at < st.Threshold:
		return NotLocal, &protocol.TooOldError{Shard: uint64(r.Shard()), At: at, Threshold: st.Threshold}
	case st.Closed < at && !isBarrierReached(barrier, r, store) && p.ClosedTimestamp(r, store) < at:
		return NotClosed, nil
	}
	return ReadLocally, nil
}

// A closeLimiter limits how often a shard without writes closes a timestamp.
type closeLimiter struct {
	inProgress sync.Mutex // held while it does
	last       time.Time  // guarded by inProgress; when it last began to
}

// closeThen returns a handler that starts to close the request's read timestamp in the background, and then calls
// h.
func (p *Participant) closeThen(h shardHandler) shardHandler {
	return func(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
		if l, ok := protocol.PeekReadView(q.Body); ok {
			s.closeTimestamp(l.At, (*Leaseholder).publishClosed)
		}
		return h(ctx, s, q)
	}
}

// closeTimestamp closes a timestamp for follower reads if it is at least ClosedLag old. Writes close timestamps anyway;
// without any, followers could not serve newer timestamps. It works in the background, because the leaseholder answers the
// present request itself. It does nothing if an earlier call is in progress, or began less than half a ClosedLag ago.
func (s *Leaseholder) closeTimestamp(at hlc.Timestamp, how func(*Leaseholder) error) {
	lag := s.p.o.ClosedLag
	if s.store.State().Closed >= at || s.p.monitor.Wall().Add(-lag) < at || !s.closer.inProgress.TryLock() {
		return
	}
	now := time.Now()
	if now.Sub(s.closer.last) < lag/2 {
		s.closer.inProgress.Unlock()
		return
	}
	s.closer.last = now
	s.p.background.Go(func() {
		defer s.closer.inProgress.Unlock()
		if err := how(s); err != nil {
			s.p.o.Logger.Debug("txn: cannot advance the closed timestamp", "shard", uint64(s.r.Shard()), "err", err)
		}
	})
}

// proposeClosed closes a timestamp by a command that does nothing else.
func (s *Leaseholder) proposeClosed() error {
	return s.proposeChange(func(header []byte) []byte { return header })
}

// serveComputeOnNode runs the requested calls on this node's replicas: see ComputeLocally.
func (p *Participant) serveComputeOnNode(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseNodeCompute(req)
	if err != nil {
		return nil, err
	}
	if p.node.Load() == nil {
		return nil, protocol.ErrClosed
	}
	return protocol.NodeResults(p.ComputeLocally(ctx, &q)).Encode(), nil
}

// ComputeLocally runs calls on this node's replicas. The result is nil where a replica cannot serve
// the call or the program fails; the leaseholder then reports the error.
func (p *Participant) ComputeLocally(ctx context.Context, q *protocol.NodeComputeRequest) [][]byte {
	answers := make([][]byte, len(q.Calls))
	program := p.o.Programs[q.Program]
	if program == nil {
		return answers
	}
	p.parallel.ForEach(len(answers), func(i int) {
		span := meta.Span{Start: q.Calls[i].Start, End: q.Calls[i].End}
		var b []byte
		f, err := p.ReadLocal(&q.ReadView, nil, span, func(r *cluster.Replica, store *mvcc.Store) (err error) {
			b, err = (&Rows{replica: r, store: store, span: span, view: q.ReadView}).run(ctx, program, q.Calls[i].Arg)
			return err
		})
		if f == ReadLocally && err == nil {
			answers[i] = b
			if b == nil {
				answers[i] = []byte{}
			}
		}
	})
	return answers
}

// GetFromReplica returns a copy of the value of a key at a timestamp. Only the function of ReadLocal may call it.
func GetFromReplica(ctx context.Context, r *cluster.Replica, store *mvcc.Store, key string, at hlc.Timestamp) (value []byte, found bool, err error) {
	rows := Rows{ctx: ctx, replica: r, store: store, view: protocol.ReadView{At: at}}
	v, _, err := rows.versionAt(key)
	if v.Exists() {
		value = v.Value
		if rows.r != nil || value == nil { // a reader's value ends with it
			value = append([]byte{}, value...)
		}
	}
	return value, v.Exists(), errors.Join(err, rows.close())
}
