package txn

import (
	"bytes"
	"context"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// auditTimeout bounds the request of an audit. The audited read works without the leaseholder.
const auditTimeout = 50 * time.Millisecond

// auditRead asserts that the leaseholder of a key returns what another source has returned for the read timestamp.
func (t *Tx) auditRead(source, key string, value []byte, found bool) {
	if !invariant.Audits() {
		return
	}
	ctx, cancel := context.WithTimeout(t.c.p.ctx, auditTimeout)
	defer cancel()
	b, err := t.c.callRead(ctx, serviceGet, point(key), (&readView{txn: t.id.Key, at: t.at}).append(nil))
	if err != nil {
		return
	}
	read, err := parseKeyRead(b, serviceGet, false)
	invariant.Always(err != nil || (read.found == found && bytes.Equal(read.value, value)),
		"key %q at %v: %s has %q (found: %t), the leaseholder %q (found: %t)", key, t.at, source, value, found, read.value, read.found)
}

// auditUnchanged asserts what the caches of writes have shown: that no other transaction has a version in spans in (after, at].
func (s *leaseholder) auditUnchanged(txn id.Key, spans []meta.Span, after, at hlc.Timestamp) {
	if !invariant.Audits() {
		return
	}
	r, err := s.reader(after)
	if err != nil {
		return
	}
	defer r.Close()
	for _, sp := range spans {
		ts, err := r.Changed(sp.Start, sp.End, after, at, txn)
		// The caches end with the lease.
		invariant.Always(err != nil || ts == 0 || s.checkActive() != nil || s.store.State().Lease != s.lease,
			"shard %d: the caches of writes miss a version at %v in [%q, %q)", s.r.Shard(), ts, sp.Start, sp.End)
	}
}

// assertSoleLease asserts that a lease that has just begun supersedes the lease in an earlier state, and this node's old one, which may be nil.
func (s *leaseholder) assertSoleLease(old *leaseholder, earlier *mvcc.State) {
	invariant.Always(s.lease >= earlier.Lease, "shard %d: lease %d begins after lease %d", s.r.Shard(), s.lease, earlier.Lease)
	invariant.Always(old == nil || old.checkActive() != nil, "shard %d: lease %d begins while the node still serves its last one", s.r.Shard(), s.lease)
}

// assertInheritable asserts that the sorted locks of an earlier lease belong to the shard, and that no two conflict.
func (s *leaseholder) assertInheritable(locks []lock.Lock) {
	for i, l := range locks {
		invariant.Always(s.span.Contains(l.Key), "shard %d inherits a lock on %q, which is outside its span", s.r.Shard(), l.Key)
		for j := i + 1; j < len(locks) && locks[j].Key == l.Key; j++ {
			invariant.Always(!l.Mode.Conflicts(locks[j].Mode), "shard %d inherits conflicting locks %v and %v", s.r.Shard(), l, locks[j])
		}
	}
}
