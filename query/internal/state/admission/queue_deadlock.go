package admission

import (
	"context"
	"slices"
	"time"
)

// A WaitGraph knows which sessions wait for locks, and for whom.
type WaitGraph interface {
	// Blocked returns those of some sessions of this node that wait for another session.
	Blocked(ctx context.Context, sessions []uint64) map[uint64]bool
	// Awaited returns the sessions for which a session of any node waits. It includes the advisory locks of some databases.
	Awaited(ctx context.Context, databases []string) map[uint64]bool
}

const (
	// probeInterval is the time between two searches for blocked statements. Only a leaseholder knows whether a request waits, so the
	// queue asks while it needs the memory. That costs the requests nothing.
	probeInterval = 10 * time.Millisecond
	// clientProbes is how many probes a statement may wait for its client and keep its reservation.
	clientProbes = 10
	// stalledProbes is how many probes without a request make a statement count as stalled: see pauseStalled.
	stalledProbes = 100
	// surveyInterval is the time from a new wait to a survey of all nodes. It is repeated after surveyRepeat intervals.
	surveyInterval, surveyRepeat = 100 * time.Millisecond, 5
	// dormantInterval replaces both intervals: see isDormant.
	dormantInterval = 2 * time.Second
)

// watch pauses blocked statements and ends deadlocks, until the result is called.
func (q *Queue) watch(isDormant bool) context.CancelFunc {
	ctx, cancel := context.WithCancel(context.Background())
	if isDormant {
		go func() {
			for sleep(ctx, dormantInterval) {
				q.breakLockCycles(ctx, true)
			}
		}()
		return cancel
	}
	go func() {
		for round := 1; sleep(ctx, probeInterval); round++ {
			q.pauseBlocked(ctx)
			if round%stalledProbes == 0 {
				q.pauseStalled()
			}
		}
	}()
	go func() { // apart, because a survey waits for silent nodes
		for round := 1; sleep(ctx, surveyInterval); round++ {
			q.breakLockCycles(ctx, round%surveyRepeat == 0)
			q.breakMemoryCycle()
		}
	}()
	return cancel
}

// isDormant reports whether all waiters are shut out at the start of their transactions, and no session waited for them at the last survey. Only
// DDL can come to wait for them, so an idle node need not search often. The caller holds mu.
func (q *Queue) isDormant() bool {
	return !slices.ContainsFunc(q.waiters, func(g *Grant) bool { return g.rank() > 0 || g.kept > 0 || !g.isSurveyed || !q.isShutOut(g) })
}

// updateWatch starts or stops the search for deadlocks, as the waiters need it. The caller holds mu.
func (q *Queue) updateWatch() {
	isDormant := q.isDormant()
	if q.stopWatch != nil && (len(q.waiters) == 0 || isDormant != q.wasDormant) {
		q.stopWatch()
		q.stopWatch = nil
	}
	if q.stopWatch == nil && len(q.waiters) > 0 {
		q.stopWatch, q.wasDormant = q.watch(isDormant), isDormant
	}
}

// sleep waits for some time, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// pauseBlocked takes the reservations of the statements that wait for a lock or for their client. Each asks again before its next batch.
func (q *Queue) pauseBlocked(ctx context.Context) {
	var sessions []uint64
	q.mu.Lock()
	for _, g := range q.running {
		g.silentProbes++
		sessions = append(sessions, g.Session)
	}
	q.mu.Unlock()
	var blocked map[uint64]bool
	if len(sessions) > 0 {
		blocked = q.graph.Blocked(ctx, sessions)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, g := range slices.Clone(q.running) {
		if (blocked[g.Session] && g.silentProbes > 0) || (g.awaitsClient && g.silentProbes >= clientProbes) {
			q.reserve(g, 0)
		}
	}
	q.wake() // also because the other users of the budget report no change
}

// pauseStalled pauses a statement in a wait that the graph lacks, as of a read for an intent or of a notice for its client. The statement
// may only be slow. So it pauses one at a time, and a change, which needs most while it commits, only for a session with locks.
func (q *Queue) pauseStalled() {
	q.mu.Lock()
	defer q.mu.Unlock()
	isUrgent := slices.ContainsFunc(q.waiters, func(g *Grant) bool { return g.request.HoldsLocks && !q.isShutOut(g) })
	for _, g := range q.running {
		if g.silentProbes >= stalledProbes && (isUrgent || g.request.Kind == Query) {
			q.reserve(g, 0)
			q.wake()
			return
		}
	}
}

// breakLockCycles ends the waits of the shut-out statements for which other sessions wait. Even if these keep none of the memory, they
// should not queue behind a session that cannot run. Without again it surveys only if there is a new waiter.
func (q *Queue) breakLockCycles(ctx context.Context, again bool) {
	var databases []string
	surveyed := map[chan struct{}]bool{} // by Grant.answer, which identifies a wait
	q.mu.Lock()
	for _, g := range q.waiters {
		if q.isShutOut(g) && (again || !g.isSurveyed) {
			surveyed[g.answer] = true
			databases = append(databases, g.Database)
		}
	}
	q.mu.Unlock()
	if len(databases) == 0 {
		return
	}
	slices.Sort(databases)
	awaited := q.graph.Awaited(ctx, slices.Compact(databases))
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, g := range slices.Clone(q.waiters) {
		g.isSurveyed = g.isSurveyed || surveyed[g.answer] // not earlier: a dormant queue would cancel this survey
		if awaited[g.Session] && q.isShutOut(g) {
			q.overdraw(g)
		}
	}
	q.wake()
}

// breakMemoryCycle ends a deadlock of waiters whose own memory shuts each other out. The largest overdraws, as its end frees the most.
func (q *Queue) breakMemoryCycle() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiters) == 0 || (q.overdraft != nil && q.overdraft.answer == nil) { // the last choice has yet to finish
		return
	}
	largest, stuck := q.waiters[0], int64(0)
	for _, g := range q.waiters {
		stuck += g.kept
		if g.kept > largest.kept {
			largest = g
		}
	}
	if !slices.ContainsFunc(q.waiters, func(g *Grant) bool { return !q.wouldShutOut(g, stuck-g.kept) }) {
		if q.overdraw(largest) {
			q.overdraft = largest
		}
		q.wake()
	}
}

// overdraw lets a waiter use the last part of the budget. If that is full too, it refuses the waiter and returns false. The caller holds mu.
func (q *Queue) overdraw(g *Grant) bool {
	g.overdraws = true
	if q.isShutOut(g) {
		q.refuse(g, "Other sessions wait for this one, and so the statement cannot wait for", "the node's --memory")
		return false
	}
	q.waiters = slices.Insert(without(q.waiters, g), 0, g)
	return true
}
