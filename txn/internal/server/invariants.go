package server

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// auditUnchanged asserts what the caches of writes have shown: that no other transaction has a version in spans in (after, at].
func (s *Leaseholder) auditUnchanged(ctx context.Context, txn id.Key, spans []meta.Span, after, at hlc.Timestamp) {
	if !invariant.Audits() {
		return
	}
	r, err := s.reader(ctx, after)
	if err != nil {
		return
	}
	defer r.Close()
	for _, sp := range spans {
		ts, err := r.Changed(sp.Start, sp.End, after, at, txn)
		// The caches end with the lease.
		invariant.Always(err != nil || ts == 0 || s.CheckActive() != nil || s.store.State().Lease != s.lease,
			"shard %d: the caches of writes miss a version at %v in [%q, %q)", s.r.Shard(), ts, sp.Start, sp.End)
	}
}

// assertSoleLease asserts that a lease that has just begun supersedes the lease in an earlier state, and this node's old one, which may be nil.
func (s *Leaseholder) assertSoleLease(old *Leaseholder, earlier *mvcc.State) {
	invariant.Always(s.lease >= earlier.Lease, "shard %d: lease %d begins after lease %d", s.r.Shard(), s.lease, earlier.Lease)
	invariant.Always(old == nil || old.CheckActive() != nil, "shard %d: lease %d begins while the node still serves its last one", s.r.Shard(), s.lease)
}

// assertInheritable asserts that the sorted locks of an earlier lease belong to the shard, and that no two conflict.
func (s *Leaseholder) assertInheritable(locks []lock.Lock) {
	for i, l := range locks {
		invariant.Always(s.span.Contains(l.Key), "shard %d inherits a lock on %q, which is outside its span", s.r.Shard(), l.Key)
		for j := i + 1; j < len(locks) && locks[j].Key == l.Key; j++ {
			invariant.Always(!l.Mode.Conflicts(locks[j].Mode), "shard %d inherits conflicting locks %v and %v", s.r.Shard(), l, locks[j])
		}
	}
}

// assertAboveClosed asserts that a write is above all that this node knows to be closed for its key outside the log, under any earlier
// lease or in any earlier shard. A deposed leaseholder may know a later lease's timestamp, but its command is refused.
func (s *Leaseholder) assertAboveClosed(key string, at hlc.Timestamp) {
	s.p.closed.mu.RLock()
	defer s.p.closed.mu.RUnlock()
	for _, c := range s.p.closed.byShard {
		if at <= c.At && c.Generation <= s.generation && c.Span.Contains(key) {
			invariant.Always(s.CheckActive() != nil || s.store.State().Lease != s.lease,
				"shard %d writes %q at %v, but shard %d has closed %v", s.r.Shard(), key, at, c.Shard, c.At)
		}
	}
}

// assertAboveVersions asserts that a commit at a timestamp is above each version that the evaluation has read and the commit replaces.
// Otherwise the older version would hide the write. The store orders additions itself.
func (l *evaluation) assertAboveVersions(w *protocol.WriteRequest, at hlc.Timestamp) {
	for i := range w.Writes {
		wr, v := &w.Writes[i], &l.latest[i]
		replaces := wr.Kind != mvcc.Add && !v.Writer.Zero() // without a writer, v.TS is only an upper bound
		if replaces && at <= v.TS {                         // the arguments cost more than the check
			invariant.Always(false, "%v writes %q at %v, but %v has written it at %v", w.Txn.Key, wr.Key, at, v.Writer, v.TS)
		}
	}
}
