package advisory

import (
	"context"
	"slices"
	"time"
)

// releaseTimeout bounds the release of an advisory lock. If it fails the node repeats it.
const releaseTimeout = 5 * time.Second

// An abandonedClaim is a claim of a lock that its session has given up.
type abandonedClaim struct {
	key string
	Claim
}

// removeClaim releases a lock, or ends the wait for it. If that fails, the node repeats it.
func (a *Manager) removeClaim(ctx context.Context, c abandonedClaim) {
	if err := a.tryRemoveClaim(context.WithoutCancel(ctx), c); err != nil && a.runner.Node.Err() == nil {
		a.removeLater(c)
	}
}

// tryRemoveClaim removes a claim from its lock. It writes the row even if the claim is not there, so that an earlier
// change with an unknown outcome cannot commit afterwards.
func (a *Manager) tryRemoveClaim(ctx context.Context, c abandonedClaim) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	return a.changeLock(ctx, c.key, true, func(l *Lock) { l.Remove(c.Claim) })
}

// removeLater queues a claim for removal by keepLease.
func (a *Manager) removeLater(c abandonedClaim) {
	sometimes("advisory lock is released in the background")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abandoned = append(a.abandoned, c)
}

// abandonedClaims returns the claims whose removal has not succeeded yet.
func (a *Manager) abandonedClaims() []abandonedClaim {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.abandoned)
}

// RemoveAbandonedClaims retries the releases that have failed.
func (a *Manager) RemoveAbandonedClaims(ctx context.Context) {
	for _, c := range a.abandonedClaims() {
		_ = a.finishRemoval(ctx, c) // otherwise in the next round
	}
}

// finishRemoval removes a claim now if it is abandoned. A session calls it before it makes the same claim again, which a
// late removal would take away.
func (a *Manager) finishRemoval(ctx context.Context, c abandonedClaim) error {
	if !slices.Contains(a.abandonedClaims(), c) {
		return nil
	}
	select {
	case a.removing <- struct{}{}:
		defer func() { <-a.removing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if !slices.Contains(a.abandonedClaims(), c) {
		return nil
	}
	if err := a.tryRemoveClaim(ctx, c); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abandoned = slices.DeleteFunc(a.abandoned, func(o abandonedClaim) bool { return o == c })
	a.stopIfIdle()
	return nil
}
