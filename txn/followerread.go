package txn

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Services of a leaseholder for a node whose own replica has not closed the read timestamp. They
// read, and close the timestamp for later requests.
const (
	serviceGetClosing     = "txn.get.closing"
	serviceScanClosing    = "txn.scan.closing"
	serviceComputeClosing = "txn.compute.closing"
)

// followerReadTimestamp returns the default read timestamp of follower reads, which replicas have
// usually closed. A command closes the timestamp ClosedLag ago, and is applied everywhere a moment
// later. A shard without writes closes a timestamp on request, at most once in half a ClosedLag:
// the additional half lets one request serve all reads until the next. The result must stay above
// the GC threshold. It is based on the wall clock, like closed timestamps, because the hybrid clock
// may be far ahead.
func (p *participant) followerReadTimestamp() hlc.Timestamp {
	lag := p.o.ClosedLag
	return p.clockMonitor.wall().Add(-lag - min(lag, p.o.Retention-lag)/2)
}

// A localRead is the result of a read from this node's own replica.
type localRead byte

const (
	readLocally localRead = iota
	notClosed             // the replica may still receive writes at or below the timestamp
	notLocal              // the leaseholder must be asked for another reason
)

// readLocal calls fn to read a span of one shard from this node's own replica at a timestamp,
// without a message.
//
// At or below its closed timestamp, a replica returns the same results as all others, for good. The
// closed timestamp came with a command in the log, and no later command writes at or below it: each
// replica rejects such writes. Shards that result from a split or merge inherit the closed
// timestamp. So a follower needs no timestamp cache, and a replica that lags can answer too. Only
// intents that exist already can still become versions below the closed timestamp. They are left to
// the leaseholder, which can push them. A barrier, if there is one, stands in for the closed timestamp.
func (p *participant) readLocal(v *readView, barrier *readBarrier, span meta.Span, fn func(*cluster.Replica, *mvcc.Store) error) (localRead, error) {
	n, ts := p.node.Load(), v.at
	at, ok := n.Locate(span.Start)
	if !ok || (barrier == nil && !shortcut.FollowerRead.On()) {
		return notLocal, nil
	}
	r, err := n.Replica(at.Shard)
	if err != nil {
		return notLocal, nil //nolint:nilerr // there is no local replica
	}
	store, ok := r.Store().(*mvcc.Store)
	h := r.Header()
	if !ok || !h.Covers(span) {
		return notLocal, nil
	}
	if closed := store.State().Closed; closed > v.txn.Start && p.clockMonitor.noteStoredTime(closed) || p.clockMonitor.checkBegunInTime(v) != nil {
		return notLocal, nil // the timestamp is older than the transaction has asked for
	}
	f, err := checkClosed(r, store, ts, barrier)
	if barrier == nil {
		shortcut.FollowerRead.Count(f == readLocally)
	}
	if f != readLocally || err != nil {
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
		return notLocal, nil
	}
	if err := fn(r, store); err != nil {
		return notLocal, err
	}
	// During the read, garbage collection may have removed versions, and the replica may have been
	// destroyed, restored from a snapshot, split or merged.
	f, err = checkClosed(r, store, ts, barrier)
	if f == readLocally && r.Header() != h {
		f = notLocal
	}
	return f, err
}

// readLocal calls fn to read a span from this node's own replica, if that has closed the
// transaction's read timestamp, and counts the follower read. See Participant.readLocal.
func (t *Tx) readLocal(span meta.Span, fn func(*cluster.Replica, *mvcc.Store) error) (localRead, error) {
	f, err := t.c.p.readLocal(&readView{txn: t.id.Key, at: t.at}, t.barrierOf(span.Start), span, fn)
	if f == readLocally && err == nil {
		t.followerReads++
	}
	return f, err
}

// checkClosed returns readLocally if a replica has closed the timestamp at or reached its barrier, and otherwise notClosed. It returns a
// *TooOldError if at is below the GC threshold.
func checkClosed(r *cluster.Replica, store *mvcc.Store, at hlc.Timestamp, barrier *readBarrier) (localRead, error) {
	st := store.State()
	switch {
	case at < st.Threshold:
		return notLocal, &TooOldError{Shard: uint64(r.Shard()), At: at, Threshold: st.Threshold}
	case st.Closed < at && !isBarrierReached(barrier, r, store):
		return notClosed, nil
	}
	return readLocally, nil
}

// getFromReplica returns a copy of the value of a key at a timestamp. Only the function of readLocal may call it.
func getFromReplica(r *cluster.Replica, store *mvcc.Store, key string, at hlc.Timestamp) (value []byte, found bool, err error) {
	rows := Rows{replica: r, store: store, view: readView{at: at}}
	v, _, err := rows.versionAt(key)
	if v.Exists() {
		value = v.Value
		if rows.r != nil || value == nil { // a reader's value ends with it
			value = append([]byte{}, value...)
		}
	}
	return value, v.Exists(), errors.Join(err, rows.close())
}

// getLocal reads a key from this node's own replica. If it cannot, ask is the leaseholder's service
// to use instead.
func (t *Tx) getLocal(key string) (value []byte, there bool, ask string, err error) {
	f, err := t.readLocal(point(key), func(r *cluster.Replica, store *mvcc.Store) (err error) {
		value, there, err = getFromReplica(r, store, key, t.at)
		return err
	})
	switch f {
	case notClosed:
		return nil, false, serviceGetClosing, err
	case notLocal:
		return nil, false, serviceGet, err
	}
	if invariant.Enabled && err == nil {
		t.auditRead("this node's replica", key, value, there)
	}
	return value, there, "", err
}

// scanLocal reads a span like getLocal. next is the key to continue at if there are more rows than
// limit; a limit of 0 means no limit.
func (t *Tx) scanLocal(span meta.Span, limit int) (rows []Row, next, ask string, err error) {
	f, err := t.readLocal(span, func(_ *cluster.Replica, store *mvcc.Store) error {
		r, err := store.Reader()
		if err != nil {
			return err
		}
		_, err = r.Scan(span.Start, span.End, t.at, 0, func(key string, v *mvcc.Version) bool {
			if limit > 0 && len(rows) == limit {
				next = key
				return false
			}
			rows = append(rows, Row{Key: key, Value: append([]byte{}, v.Value...), TS: v.TS})
			return true
		})
		return errors.Join(err, r.Close())
	})
	switch f {
	case notClosed:
		return nil, "", serviceScanClosing, err
	case notLocal:
		return nil, "", serviceScan, err
	}
	return rows, next, "", err
}

// A closeLimiter limits the commands that close timestamps of a shard without writes.
type closeLimiter struct {
	inProgress sync.Mutex // held while a command is in progress
	last       time.Time  // guarded by inProgress; time of the latest command
}

// closeThen returns a handler that starts to close the request's read timestamp in the background, and then calls
// h.
func (p *participant) closeThen(h func(context.Context, *leaseholder, *cluster.Request) ([]byte, error)) func(context.Context, *leaseholder, *cluster.Request) ([]byte, error) {
	return func(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
		if l, ok := peekReadView(q.Body); ok {
			s.closeTimestamp(l.at)
		}
		return h(ctx, s, q)
	}
}

// closeTimestamp closes a timestamp for follower reads if it is at least ClosedLag old. Writes close timestamps anyway;
// without any, followers could not serve newer timestamps. It works in the background, because the leaseholder answers the
// present request itself. It does nothing if an earlier call is in progress, or began less than half a ClosedLag ago.
func (s *leaseholder) closeTimestamp(at hlc.Timestamp) {
	lag := s.p.o.ClosedLag
	if s.store.State().Closed >= at || s.p.clockMonitor.wall().Add(-lag) < at || !s.closer.inProgress.TryLock() {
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
		h := s.header()
		if _, err := s.propose(mvcc.AppendHeader(nil, &h)); err != nil {
			s.p.o.Logger.Debug("txn: cannot advance the closed timestamp", "shard", uint64(s.r.Shard()), "err", err)
		}
	})
}
