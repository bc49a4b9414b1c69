package advisory

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// The functions of this file are for tests of whole clusters and for the simulator, which bring the lease into states that are otherwise rare.

// FreezeLease keeps the node from renewing the lease of its advisory locks and from noticing its end, until thaw.
func (a *Manager) FreezeLease() (thaw func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stop()
	ctx, stop := context.WithCancel(context.Background())
	a.stop = stop
	return func() { go a.keepLease(ctx) }
}

// StallRenewals makes renewals of the node's lease time out, until resume. The node must have had a lease.
func (a *Manager) StallRenewals() (resume func()) {
	a.renewing <- struct{}{}
	return func() { <-a.renewing }
}

// LeaseLeft returns how long the node's lease of advisory locks lasts, according to its row.
func (a *Manager) LeaseLeft(ctx context.Context) (left time.Duration, err error) {
	err = a.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		l, err := readLease(ctx, tx, catalog.AdvisoryLease(uint64(a.runner.Node.ID())))
		left = l.expiry.Sub(tx.At())
		return err
	})
	return left, err
}

// ClaimFor claims a lock for the node of another manager. In the first try it calls meanwhile, and then makes the commit
// later. It returns the number of tries.
func (a *Manager) ClaimFor(ctx context.Context, other *Manager, meanwhile func() error) (tries int, err error) {
	key := catalog.AdvisoryLease(0)
	var failure error
	err = a.changeLock(ctx, key, true, func(l *Lock) {
		l.Acquire(Claim{Owner: Owner{Node: uint64(other.runner.Node.ID()), Epoch: other.runner.Node.Epoch()}}, true)
		if tries++; tries > 1 {
			return
		}
		failure = meanwhile()
		time.Sleep(10 * time.Millisecond) // so that the read, and with it the commit, is later than what meanwhile wrote
		failure = errors.Join(failure, a.runner.Client.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			_, _, err := tx.Get(ctx, key)
			return err
		}))
	})
	return tries, errors.Join(err, failure)
}

// SetLeaseDuration sets how long the node keeps its locks without a renewal. It must precede the first request.
func (a *Manager) SetLeaseDuration(d time.Duration) { a.leaseDuration = d }

// Abandon gives up the session's locks as if each release had failed.
func (l *Locks) Abandon() {
	for name := range l.held {
		delete(l.held, name)
		l.manager.removeLater(abandonedClaim{name.key, l.claim(name)})
	}
}
