package txn

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// openSnapshots has the open transactions of a node's clients, so that shards keep the versions
// that they read: see Options.MaxSnapshotAge. Every transaction is added, so there are several
// lists with a mutex each.
type openSnapshots [16]struct {
	mu    sync.Mutex
	first *Tx // guarded by mu, like the links of its transactions
}

// A snapshotLink links a transaction into its list.
type snapshotLink struct {
	oldest     hlc.Timestamp // the highest GC threshold at which the transaction can read and write
	next, prev *Tx
}

// add registers a transaction, so that garbage collection keeps the versions that it can read.
func (s *openSnapshots) add(t *Tx) {
	// Shards refuse the writes of a transaction that began at or below their GC threshold.
	t.link.oldest = min(t.at, t.id.Start.Prev())
	if w := t.forwardedWork(); w != nil { // likewise its receipt
		t.link.oldest = min(t.link.oldest, w.TicketKey().Start.Prev())
	}
	l := &s[t.id.Seq%uint64(len(s))]
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.link.next = l.first; l.first != nil {
		l.first.link.prev = t
	}
	l.first = t
}

// remove removes a transaction from the list of open snapshots.
func (s *openSnapshots) remove(t *Tx) {
	l := &s[t.id.Seq%uint64(len(s))]
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case t.link.prev != nil:
		t.link.prev.link.next = t.link.next
	case l.first == t:
		l.first = t.link.next
	default:
		return // it was removed before
	}
	if t.link.next != nil {
		t.link.next.link.prev = t.link.prev
	}
	t.link.next, t.link.prev = nil, nil
}

// all returns the open transactions.
func (s *openSnapshots) all() (list []*Tx) {
	for i := range s {
		s[i].mu.Lock()
		for t := s[i].first; t != nil; t = t.link.next {
			list = append(list, t)
		}
		s[i].mu.Unlock()
	}
	return list
}

// oldest returns the lowest snapshotLink.oldest in [from, to] among the open transactions, or 0 if there is none.
func (s *openSnapshots) oldest(from, to hlc.Timestamp) (oldest hlc.Timestamp) {
	for i := range s {
		s[i].mu.Lock()
		for t := s[i].first; t != nil; t = t.link.next {
			if at := t.link.oldest; at >= from && at <= to && (oldest == 0 || at < oldest) {
				oldest = at
			}
		}
		s[i].mu.Unlock()
	}
	return oldest
}

// openLogInterval is the interval of log messages about transactions that delay garbage collection.
const openLogInterval = 5 * time.Minute

// protect is a loop that runs until the participant stops. It makes all shards keep the snapshot of this
// node's oldest open transaction, and renews that protection for as long as there is one. It ignores transactions
// older than MaxSnapshotAge, and those younger than a quarter of Retention, which most never reach.
func (s *openSnapshots) protect(p *server.Participant) {
	every, lasts := max(p.Config().Retention/8, time.Millisecond), 4*p.Config().Retention // renewed after half of its duration
	g := protocol.ProtectRequest{Name: rand.Uint64()}
	failed, logged := false, time.Time{}
	for ; p.Context().Err() == nil; tasks.Sleep(p.Context(), every) {
		now := p.Monitor().Wall()
		at := s.oldest(now.Add(-p.Config().MaxSnapshotAge), now.Add(-p.Config().Retention/4))
		if at != 0 && now.Sub(at) > p.Config().Retention && (logged.IsZero() || time.Since(logged) > openLogInterval) {
			p.Config().Logger.Info("txn: garbage collection waits for an open transaction", "since", at.Time(), "at-most", p.Config().MaxSnapshotAge)
			logged = time.Now()
		}
		switch {
		case !failed && at == g.At && (at == 0 || g.Until.Sub(now) > lasts/2):
			continue
		case at == 0:
			g.At, g.Until = 0, 0 // ends the protection
		default:
			g.At, g.Until = at, now.Add(lasts)
		}
		failed = !keepSnapshot(p, &g, max(every, time.Second))
	}
}

// keepSnapshot sends a protection to all shards, and reports whether each has accepted it or has a GC threshold above it
// already. within is its timeout, so that a shard that hangs does not delay the renewal at the others.
func keepSnapshot(p *server.Participant, g *protocol.ProtectRequest, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(p.Context(), within)
	defer cancel()
	_, errs := sendProtection(ctx, p, meta.Span{}, g)
	// A shard that is newer than the transaction rejects it, and has nothing to keep for it.
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, ErrSnapshotTooOld) })
	if len(errs) > 0 && p.Context().Err() == nil {
		p.Config().Logger.Debug("txn: cannot protect the snapshot of an open transaction", "at", g.At, "err", errors.Join(errs...))
	}
	return len(errs) == 0
}
