package simulation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const (
	// recoveryLimit is how soon each node of a quorum must commit in each shard.
	recoveryLimit = 10 * time.Second
	// settleLimit bounds the start of a node, and the time until a healed cluster has cleaned up.
	settleLimit = time.Minute
)

// checkLiveness checks that each member, except for one, soon commits to all tables.
func (w *world) checkLiveness(ctx context.Context, check string, except *machine, list []workload) {
	healed := time.Now()
	w.firstStop = time.Time{}
	deadline := func() time.Time {
		// A node learns that it was declared dead only once there is a quorum, which its restart breaks again.
		if except != nil && !w.firstStop.IsZero() {
			return w.firstStop.Add(recoveryLimit)
		}
		return healed.Add(recoveryLimit)
	}
	var all sync.WaitGroup
	for _, l := range list {
		all.Go(func() {
			for _, m := range w.members() { // one after the other, because they would conflict
				if m != except && !w.result.Failed {
					w.retryUntil(ctx, deadline, check, m, l, l.touch)
				}
			}
		})
	}
	all.Wait()
}

// retryUntil calls try with a new client of a member until it succeeds. The check fails at the deadline.
func (w *world) retryUntil(ctx context.Context, deadline func() time.Time, check string, m *machine, l workload, try func(context.Context, *client) error) {
	for err := errDead; m.member; time.Sleep(100 * time.Millisecond) {
		if p := m.process; p != nil {
			c := connect(p, 0, nil)
			err = try(ctx, c)
			if c.close(ctx); err != nil && !slices.Contains(conflictCodes, sqlstate.Of(err)) {
				c.report(l, err)
			}
		}
		if late := time.Since(deadline()); late > 0 {
			w.fail(check, "%v, %v after the limit: %v", m, late, err)
			return
		}
		if err == nil {
			return
		}
	}
}

// checkRecovery checks the invariants of the workloads on each node, and that the cluster cleans up.
func (w *world) checkRecovery(ctx context.Context, list []workload) {
	w.outwaitClocks()
	for _, m := range w.members() {
		for _, l := range list {
			if !w.result.Failed {
				deadline := time.Now().Add(2 * recoveryLimit)
				w.retryUntil(ctx, func() time.Time { return deadline }, "liveness", m, l, l.check)
			}
		}
	}
	w.checkRest()
	for _, c := range []struct {
		name     string
		obstacle func() error
	}{
		{"missing replicas", w.unreplicated}, {"leftover moves", w.leftoverMoves}, {"leftover replicas", w.leftoverReplicas},
		{"leftover transactions", w.leftoverTransactions}, {"leftover locks", w.leftoverLocks}, {"replicas differ", w.replicaDifference},
		{"views differ", w.viewDifference},
		{"durable index", w.excessiveDurableIndex},
	} {
		if w.result.Failed {
			return
		}
		if err := w.await(c.obstacle); err != nil {
			w.fail(c.name, "%v", err)
		}
	}
}

// await waits until obstacle returns nil. It returns the last error after settleLimit.
func (w *world) await(obstacle func() error) error {
	for deadline := time.Now().Add(settleLimit); ; time.Sleep(100 * time.Millisecond) {
		if err := obstacle(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// view returns the latest state of the cluster that a node knows.
func (w *world) view() *meta.State {
	latest := new(meta.State)
	for _, p := range w.running() {
		if view, _ := p.Cluster().View(); view.Index > latest.Index {
			latest = view
		}
	}
	return latest
}

// viewDifference returns an error unless all nodes, with or without a replica of the meta group, have the same state of the cluster.
func (w *world) viewDifference() error {
	latest := w.view().String()
	for _, p := range w.running() {
		if view, _ := p.Cluster().View(); view.String() != latest {
			return fmt.Errorf("%v has %v", p.m, view)
		}
	}
	return nil
}

// unreplicated returns an error unless each shard has all its replicas as voters.
func (w *world) unreplicated() error {
	for _, s := range w.view().Shards() {
		if s.Version == 0 || len(s.Members) != min(s.Want, len(w.members())) || slices.ContainsFunc(s.Members, func(m meta.Member) bool { return m.Learner }) {
			return fmt.Errorf("%v", s)
		}
	}
	return nil
}

func (w *world) leftoverMoves() error {
	if moves := w.view().Moves(); len(moves) > 0 {
		return fmt.Errorf("%+v", *moves[0])
	}
	return nil
}

// leftoverReplicas returns an error if a node has a replica that is no member of its shard.
func (w *world) leftoverReplicas() error {
	view := w.view()
	for _, p := range w.running() {
		for _, g := range p.Cluster().Host().Groups() {
			s, exists := view.Shard(meta.ShardID(g))
			if exists {
				_, exists = s.On(p.m.id)
			}
			if !exists {
				status, _ := p.Cluster().Host().Status(g)
				r, err := p.Cluster().Replica(meta.ShardID(g))
				if err == nil {
					err = fmt.Errorf("%v: %+v", r.Header(), status)
				}
				return fmt.Errorf("%v has a replica of shard %d: %w", p.m, g, err)
			}
		}
	}
	return nil
}

func (w *world) leftoverLocks() error {
	for _, p := range w.running() {
		if n := countLocks(p.Participant()); n > 0 {
			return fmt.Errorf("%v has %d locks and waiters", p.m, n)
		}
	}
	return nil
}
