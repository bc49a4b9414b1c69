package advisory

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A node whose sessions have advisory locks renews a lease, a row of the catalog. Other nodes remove its sessions from
// the locks only at timestamps after the expiry, and the next holder reads above those. A holder commits only at
// timestamps up to the expiry: see txn.Lease. So the next holder sees each commit of the last one, however late it arrives.

// defaultLeaseDuration is how long a node keeps its advisory locks without a renewal. It renews five times as often.
const defaultLeaseDuration = 5 * time.Second

// A leaseTerm is a period during which a node has had its lease without interruption. Locks last only as long as the term in which
// they were acquired.
type leaseTerm struct {
	epoch  uint64
	expiry atomic.Uint64 // an hlc.Timestamp; hlc.Max on a single node
}

// Expiry implements txn.Lease.
func (t *leaseTerm) Expiry() hlc.Timestamp { return hlc.Timestamp(t.expiry.Load()) }

// Expiry implements txn.Lease for the session's transactions. The lock of temporary tables does not count: no other session waits for it.
func (l *Locks) Expiry() hlc.Timestamp {
	for _, n := range l.held {
		if n.session+n.transaction > 0 {
			return l.term.Expiry()
		}
	}
	return hlc.Max
}

// WithLease returns a context in which runner.Runner.Run commits only while the session still has its locks. DDL and COPY run
// transactions of their own.
func (l *Locks) WithLease(ctx context.Context) context.Context {
	if l.Expiry() != hlc.Max {
		return runner.WithLease(ctx, l.term)
	}
	return ctx
}

// runOnLocks runs a transaction that changes advisory locks or leases. It does not depend on the caller's locks, and is not in
// the wait graph: a session that is queued for a lock keeps no other from changing its row.
func (a *Manager) runOnLocks(ctx context.Context, lease txn.Lease, fn func(tx *txn.Tx) error) error {
	return a.runner.Run(runner.WithSession(runner.WithLease(ctx, nil), 0), txn.TxOptions{Level: txn.Serializable, Set: true, Lease: lease}, fn)
}

// RenewLease renews the node's lease. If that has expired meanwhile, it ends the sessions with locks, and begins
// another term.
func (a *Manager) RenewLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.leaseDuration/2)
	defer cancel()
	select {
	case a.renewing <- struct{}{}:
		defer func() { <-a.renewing }()
	case <-ctx.Done():
		return errors.Join(txn.ErrRejected, context.Cause(ctx))
	}
	began, term := time.Now(), a.currentTerm()
	if term != nil && term.epoch != a.runner.Node.Epoch() {
		term = nil
	}
	expiry, err := a.writeLease(ctx, term)
	if errors.Is(err, errLeaseLapsed) {
		term = nil
		expiry, err = a.writeLease(ctx, nil)
	}
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if term == nil {
		a.endHolders()
		a.term = &leaseTerm{epoch: a.runner.Node.Epoch()}
	}
	a.term.expiry.Store(uint64(expiry))
	a.leaseExpiry = began.Add(a.leaseDuration)
	return nil
}

var errLeaseLapsed = errors.New("query: the lease of advisory locks has expired")

// writeLease writes the node's lease, and returns its expiry. term is the one to extend, or nil. A single node needs no lease, but
// keeps one that it has: nodes that join later would rely on its row.
func (a *Manager) writeLease(ctx context.Context, term *leaseTerm) (expiry hlc.Timestamp, err error) {
	if a.runner.IsSingleNode() && !a.isLeased.Load() {
		return hlc.Max, nil
	}
	a.isLeased.Store(true)
	var before txn.Lease
	if term != nil {
		before = term
	}
	node, epoch := uint64(a.runner.Node.ID()), a.runner.Node.Epoch()
	err = a.runOnLocks(ctx, before, func(tx *txn.Tx) error {
		if term != nil && tx.At() > term.Expiry() {
			return errLeaseLapsed
		}
		if term == nil { // commits of an earlier epoch may still be in flight
			if old, err := readLease(ctx, tx, catalog.AdvisoryLease(node)); err != nil {
				return err
			} else if old.epoch != 0 && old.epoch != epoch {
				if err := tx.Put(formerLeaseKey(node), old.encode()); err != nil {
					return err
				}
			}
		}
		expiry = tx.At().Add(a.leaseDuration)
		return tx.Put(catalog.AdvisoryLease(node), storedLease{epoch, expiry}.encode())
	})
	return expiry, err
}

// formerLeaseKey returns the key of the last lease that a node had in an earlier epoch.
func formerLeaseKey(node uint64) string { return catalog.AdvisoryLease(node) + "/former" }

// A storedLease is the row of a lease. It is zero if there is none.
type storedLease struct {
	epoch  uint64
	expiry hlc.Timestamp
}

func (l storedLease) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.epoch), uint64(l.expiry))
}

func readLease(ctx context.Context, tx *txn.Tx, key string) (storedLease, error) {
	b, _, err := tx.Get(ctx, key)
	if len(b) != 16 {
		return storedLease{}, err
	}
	return storedLease{binary.BigEndian.Uint64(b), hlc.Timestamp(binary.BigEndian.Uint64(b[8:]))}, nil
}

// currentTerm returns the latest term of the node's lease, nil before the first.
func (a *Manager) currentTerm() *leaseTerm {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.term
}

// freshTerm returns the term of the node's lease if more than half of the lease remains, which is enough to acquire a lock.
func (a *Manager) freshTerm() *leaseTerm {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Until(a.leaseExpiry) > a.leaseDuration/2 {
		return a.term
	}
	return nil
}

// endExpiredSessions ends the sessions with advisory locks if the node's lease has nearly expired.
func (a *Manager) endExpiredSessions() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Until(a.leaseExpiry) <= a.leaseDuration/5 {
		a.endHolders()
	}
}

// endHolders ends the sessions that have advisory locks. The caller holds mu.
func (a *Manager) endHolders() {
	for s, holds := range a.sessions {
		if holds {
			s.Lose()
		}
	}
}

// IsDead reports whether the sessions of a node in an epoch have ended: the node has started again or is not live, and
// the lease of that epoch has expired by all clocks.
func (a *Manager) IsDead(ctx context.Context, tx *txn.Tx, view *meta.State, o Owner) (bool, error) {
	if isLive(view, o) || a.isOwn(o) {
		return false, nil
	}
	l, err := readLease(ctx, tx, catalog.AdvisoryLease(o.Node))
	if err == nil && l.epoch > o.Epoch {
		l, err = readLease(ctx, tx, formerLeaseKey(o.Node))
	}
	return err == nil && tx.At() > l.expiry.Add(a.runner.Client.MaxUncertainty()), err
}

func isLive(view *meta.State, o Owner) bool {
	return slices.ContainsFunc(view.Nodes(), func(n *meta.Node) bool {
		return uint64(n.ID) == o.Node && n.Epoch <= o.Epoch && n.Condition == meta.Live
	})
}

func (a *Manager) isOwn(o Owner) bool {
	return o.Node == uint64(a.runner.Node.ID()) && o.Epoch == a.runner.Node.Epoch()
}

// hasLostLocks is IsDead for the owner of a claim. That also holds for a live node whose lease has expired: it may send heartbeats,
// and receive nothing.
func (a *Manager) hasLostLocks(ctx context.Context, tx *txn.Tx, view *meta.State, o Owner) (bool, error) {
	if !isLive(view, o) || a.isOwn(o) {
		return a.IsDead(ctx, tx, view, o)
	}
	if seen, ok := a.seenExpiries.Load(o.Node); ok && tx.At() <= seen.(hlc.Timestamp) {
		return false, nil
	}
	l, err := readLease(ctx, tx, catalog.AdvisoryLease(o.Node))
	if err != nil || l.epoch != o.Epoch { // it was a single node until a moment ago, and has no lease yet
		return false, err
	}
	a.seenExpiries.Store(o.Node, l.expiry)
	return tx.At() > l.expiry.Add(a.runner.Client.MaxUncertainty()), nil
}
