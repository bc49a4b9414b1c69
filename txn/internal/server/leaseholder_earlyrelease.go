package server

import (
	"slices"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// If each transaction waited for the commit of the one before, a hot row could change only once per
// commit latency. So a transaction in one shard releases its locks as soon as its command has a
// position in the log (controlled lock violation; Graefe et al., 2013). The next lock holder reads
// the version that is about to be committed. Its own command names that version as a dependency,
// and is rejected if the version does not exist when the command is applied.

// An earlyRelease is the uncommitted version of a key whose lock was released early.
type earlyRelease struct {
	key     string
	version *mvcc.Version
}

// keysWithWaiters returns the keys whose locks can be released early to a waiter. Deleted keys are excluded: the
// dependency on a tombstone cannot be checked, because the tombstone may be removed. It returns none if the request adds
// to a counter.
func (s *Leaseholder) keysWithWaiters(w *protocol.WriteRequest) (list []string) {
	for i := range w.Writes {
		switch wr := &w.Writes[i]; {
		case wr.Kind == mvcc.Add:
			return nil // the commit timestamp may still rise
		case wr.Kind == mvcc.Put && s.locks.HasWaiters(wr.Key):
			list = append(list, wr.Key)
		}
	}
	return list
}

// releaseEarly releases the locks of keys, and publishes their new versions to the next holders. It keeps them if a
// split, a merge or a transfer may reject the command: the transaction needs them to commit at the next leaseholder.
func (h *requestLocks) releaseEarly(w *protocol.WriteRequest, at hlc.Timestamp, keys []string) {
	s := h.s
	if !shortcut.EarlyRelease.Take(len(keys) > 0 && s.r.Node().Host().Steady(consensus.GroupID(s.r.Shard())) && s.r.Header().Generation == s.generation) {
		return
	}
	s.mu.Lock()
	for i := range w.Writes {
		if wr := &w.Writes[i]; slices.Contains(keys, wr.Key) {
			v := &mvcc.Version{TS: at, Writer: h.txn, Value: wr.Value}
			s.pendingVersions[wr.Key] = v
			h.released = append(h.released, earlyRelease{wr.Key, v})
		}
	}
	s.mu.Unlock()
	h.guard.AdmitNext(keys)
	s.locks.Release(h.txn, keys...)
}

// removePendingVersions removes the published versions after the outcome of the request is known, and those
// that it depended on.
func (h *requestLocks) removePendingVersions() {
	w := h.request
	if len(h.released) == 0 && (w == nil || len(w.Dependencies) == 0) {
		return
	}
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	for i := 0; w != nil && i < len(w.Dependencies); i++ {
		from := w.Dependencies[i]
		key := w.Writes[from.Write].Key
		if v := h.s.pendingVersions[key]; v != nil && v.TS == from.TS && v.Writer == from.Writer {
			delete(h.s.pendingVersions, key)
		}
	}
	for _, on := range h.released {
		if h.s.pendingVersions[on.key] == on.version {
			delete(h.s.pendingVersions, on.key)
		}
	}
}

// pendingVersion returns the version that is about to be committed at a key, or nil.
func (s *Leaseholder) pendingVersion(key string) *mvcc.Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pendingVersions[key]
}

// pendingDependencies returns, by index of the request's writes, the uncommitted versions that they
// depend on. An entry is nil if the version was committed or aborted since.
func (s *Leaseholder) pendingDependencies(w *protocol.WriteRequest) (list []*mvcc.Version) {
	if len(w.Dependencies) == 0 {
		return nil
	}
	list = make([]*mvcc.Version, len(w.Writes))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range w.Dependencies {
		list[a.Write] = s.pendingVersions[w.Writes[a.Write].Key]
	}
	return list
}

// checkDependencies returns a Refusal if a write depends on a version that is not the latest of its
// key.
func (l *evaluation) checkDependencies(w *protocol.WriteRequest) error {
	for _, a := range w.Dependencies {
		if v := &l.latest[a.Write]; v.TS != a.TS || v.Writer != a.Writer {
			return &protocol.Refusal{Reason: protocol.Conflict, Key: w.Writes[a.Write].Key, By: v.Writer, TS: v.TS}
		}
	}
	return nil
}
