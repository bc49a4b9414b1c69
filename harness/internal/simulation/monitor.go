package simulation

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// monitorInterval is far below the shortest lease.
const monitorInterval = 20 * time.Millisecond

// startMonitor checks the nodes periodically, and adds changes of leaseholders to the timeline.
func (w *world) startMonitor(ctx context.Context) (stop func()) {
	stopped := false
	var monitor sync.WaitGroup
	monitor.Go(func() {
		holders := map[meta.ShardID]*process{}
		for ; !stopped && !w.result.Failed; time.Sleep(monitorInterval) {
			// Also those that are being drained.
			running := slices.DeleteFunc(slices.Clone(w.processes), func(p *process) bool { return p.Node == nil || p.dead || p.endpoint.closed })
			for _, s := range w.view().Shards() {
				if p := w.leaseholder(running, consensus.GroupID(s.ID)); p != nil && p != holders[s.ID] {
					holders[s.ID], w.lastNewLeader = p, time.Now()
					w.note("%v leads shard %d", p.m, s.ID)
				}
				if m := w.slowFollower; m != nil && m.leads(s.ID) && !w.hadOutage() {
					w.note("%v is slow and leads shard %d", m, s.ID)
					w.explain(outageCodes)
				}
			}
			for _, p := range w.running() {
				if err := p.Err(); err != nil && !p.dead && !p.m.busy && p.m.process == p {
					w.supervise(ctx, p, err)
				}
			}
		}
	})
	return func() {
		stopped = true
		monitor.Wait()
	}
}

// supervise restarts a node that has stopped because the others have declared it dead. Other errors fail the check.
func (w *world) supervise(ctx context.Context, p *process, err error) {
	if !errors.Is(err, meta.ErrEpoch) || !w.hadOutage() {
		w.fail("node stops", "%v: %v", p.m, err)
		return
	}
	w.sometimes("node is declared dead and stops")
	if w.firstStop.IsZero() {
		w.firstStop = time.Now()
	}
	p.m.busy, p.m.process = true, nil
	w.repairs.Go(func() {
		w.note("%v has stopped: %v", p.m, err)
		p.run(func() { _ = p.Close() }) // it has crashed
		p.m.release(p.m.start(ctx, p.m.newProcess()))
	})
}

// leaseholder returns the process with the lease of a shard, or nil. The check fails if there are two.
func (w *world) leaseholder(running []*process, g consensus.GroupID) (holder *process) {
	var term uint64
	for _, p := range running {
		lease, held := p.Cluster().Host().Lease(g)
		if !held || p.dead {
			continue
		}
		if holder != nil { // the first must have held its lease all the time
			if again, still := holder.Cluster().Host().Lease(g); still && again.Term == term && !holder.dead {
				w.fail("two leases", "shard %d: %v in term %d and %v in term %d", g, holder.m, term, p.m, lease.Term)
			}
		}
		holder, term = p, lease.Term
	}
	return holder
}
