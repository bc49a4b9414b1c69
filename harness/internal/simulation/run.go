package simulation

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

// Options says where a run writes.
type Options struct {
	// Timeline receives what happens. A line for a failed check begins with "FAIL", the check's name and a colon.
	Timeline io.Writer
	// Logs adds the messages of the nodes, which do not count for Result.Hash.
	Logs bool
	// Dir is a real directory, for backups.
	Dir string
}

// A Result summarizes a run.
type Result struct {
	Failed bool
	// Faults counts the scenario's faults that took effect, RarePaths how often its points did, and Commits the transactions of clients.
	Faults, RarePaths, Commits int
	// Hash is that of the timeline.
	Hash uint64
}

// Run runs a scenario inside a bubble.
func Run(ctx context.Context, s scenario.Scenario, o Options) Result {
	w := newWorld(s, o)
	var list []workload
	byName := map[scenario.Workload]workload{}
	for _, c := range s.Clients {
		if byName[c.Workload] == nil {
			byName[c.Workload] = workloads[c.Workload](w)
			list = append(list, byName[c.Workload])
		}
	}
	if err := w.boot(ctx, list); err != nil {
		w.fail("boot", "%v", err)
	} else {
		stop := w.startMonitor(ctx)
		w.work(ctx, byName, list)
		w.checkRecovery(ctx, list)
		stop()
		w.repairs.Wait()
	}
	w.close()
	time.Sleep(maxWakeupStall) // a spare goroutine, for which no node waits, may still be in an injected stall
	w.result.Hash = w.hash.Sum64()
	return w.result
}

// boot starts the nodes, and creates the tables of the workloads.
func (w *world) boot(ctx context.Context, list []workload) error {
	for _, m := range w.machines[:w.Nodes] {
		if err := m.start(ctx, m.newProcess()); err != nil {
			return err
		}
	}
	c := connect(w.machines[0].process, 0, nil)
	defer c.close(ctx)
	for _, l := range list {
		if err := l.setup(ctx, c); err != nil {
			return fmt.Errorf("%s: %w", c.statements[len(c.statements)-1], err)
		}
	}
	w.bootShards = map[string]bool{}
	for _, s := range w.view().Shards() {
		w.bootShards[s.Span.Start] = true
	}
	w.outwaitClocks()
	return w.await(w.unreplicated)
}

// outwaitClocks waits until each node sees all commits so far. Only the strict level promises that sooner.
func (w *world) outwaitClocks() { time.Sleep(2 * clockBound) }

// work runs the clients and the faults. If a fault stays, it checks that the other nodes work before it ends that one too.
func (w *world) work(ctx context.Context, byName map[scenario.Workload]workload, list []workload) {
	w.began, w.booted = time.Now(), true
	w.setActive(true)
	w.note("clients begin")
	var faults, rest sync.WaitGroup
	for i, c := range w.Clients {
		rest.Go(func() { w.runClient(ctx, i+1, c, byName[c.Workload]) })
	}
	for _, f := range w.Faults {
		time.Sleep(time.Duration(f.At) - time.Since(w.began))
		faults.Go(func() { w.inject(ctx, f) })
	}
	time.Sleep(w.remaining())
	w.setActive(false)
	if w.victim != nil {
		w.awaitStops()
		w.note("only %v is still broken", w.victim)
		w.checkLiveness(ctx, "liveness of a quorum", w.victim, list)
	}
	close(w.released)
	faults.Wait()
	w.note("all faults have ended")
	w.checkLiveness(ctx, "liveness", nil, list)
	rest.Wait()
	w.repairs.Wait()
}

// awaitStops waits for the faults that have yet to stop a process, except the victim's. The others are not healed before that.
func (w *world) awaitStops() {
	err := w.await(func() error {
		for _, m := range w.machines {
			if m.stopping && m != w.victim {
				return fmt.Errorf("%v has not stopped", m)
			}
		}
		return nil
	})
	if err != nil {
		w.fail("stop", "%v", err)
	}
}

// runClient runs transactions of a workload, each on a random node. Their times and statements do not depend on when the client
// begins, so that shrinking can drop the earlier ones.
func (w *world) runClient(ctx context.Context, id int, spec scenario.Client, l workload) {
	times, at := rand.New(rand.NewPCG(spec.Seed, 0)), scenario.Duration(0)
	for n := uint64(1); ; n++ {
		if at += scenario.Duration(1 + times.Int64N(2*int64(w.Think))); at >= min(spec.Until, w.Length) {
			return
		}
		wait := time.Duration(at) - time.Since(w.began)
		if at < spec.From || wait < -time.Duration(w.Think) { // the last transaction took too long
			continue
		}
		time.Sleep(wait)
		r, members := rand.New(rand.NewPCG(spec.Seed, n)), w.members()
		if p := members[r.IntN(len(members))].process; p != nil {
			c := connect(p, id, r)
			c.report(l, l.step(ctx, c))
			c.close(ctx)
		}
	}
}
