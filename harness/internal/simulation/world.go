package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// spareMachines is how many machines can join.
const spareMachines = 2

// A world has the machines of a run, the network between them, and the timeline.
type world struct {
	scenario.Scenario
	Options
	machines  []*machine
	processes []*process // all that were started; the goroutines of each have its index plus 1 as their owner
	network   *network
	closing   sync.WaitGroup // of dead processes
	repairs   sync.WaitGroup // see afterward

	// degraded says that a fault has used up the redundancy of the cluster, or changes its members. Another such fault would
	// leave shards without a quorum for good.
	degraded bool
	// victim is the machine of a fault that stays, until released is closed.
	victim   *machine
	released chan struct{}
	// firstStop is when the first node stopped during a check of liveness, because it was declared dead.
	firstStop time.Time
	// settingClocks says that a fault changes the clocks of all machines.
	settingClocks bool
	// joinsUntil is when the latest node to join has compared its clock. Before that it has only its wall clock to go by, and rightly
	// refuses clients if the others have another time.
	joinsUntil time.Time
	// committers passes the machine of a client that is about to commit to a fault that waits for one.
	committers chan *machine
	// transferred has the time of each shard's last transfer.
	transferred map[consensus.GroupID]time.Time
	// slowFollower is the only machine that may get that fault. It may lag for a while afterwards.
	slowFollower *machine
	// lastNewLeader is when the monitor last saw a shard with another leaseholder.
	lastNewLeader time.Time
	// bootShards has the starts of the shards that the workloads' tables have asked for.
	bootShards map[string]bool
	// explained are the errors that the faults so far can cause.
	explained []sqlstate.Code

	// polls counts how often contexts are asked for their error, as a measure of work. atPolls has what to call at a count.
	polls   int
	atPolls map[int]func()

	began    time.Time // of the clients
	active   bool      // points of the code take their rare paths
	reached  []string  // see sometimes
	booted   bool
	hash     *xxhash.Digest
	result   Result
	timeline []byte // logs that are not written yet
}

func newWorld(s scenario.Scenario, o Options) *world {
	w := &world{Scenario: s, Options: o, began: time.Now(), hash: xxhash.New(), released: make(chan struct{}), committers: make(chan *machine)}
	w.network = &network{degraded: map[cut]bool{}, Network: transport.NewNetwork(transport.NetworkOptions{Seed: s.Seed, Default: w.healthyLink()})}
	for i := range s.Nodes + spareMachines {
		w.machines = append(w.machines, newMachine(w, i))
	}
	w.atPolls, w.transferred = map[int]func(){}, map[consensus.GroupID]time.Time{}
	setHooks(w.rarely, w.sometimes, w.countPoll, func(owner int32, goroutine uint64) { w.processes[owner-1].beforeLock(goroutine) })
	return w
}

func (w *world) countPoll() {
	if w.polls++; w.atPolls[w.polls] != nil {
		w.atPolls[w.polls]()
	}
}

// withWorkLimit returns a context that ends after about a second of real work. A timeout would not, because work takes no virtual time.
func (w *world) withWorkLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	limit := w.polls + 100_000
	for w.atPolls[limit] != nil {
		limit++
	}
	w.atPolls[limit] = cancel
	return ctx, func() {
		delete(w.atPolls, limit)
		cancel()
	}
}

// close stops all processes and the network.
func (w *world) close() {
	for _, p := range w.running() {
		if err := p.Close(); err != nil {
			w.fail("stop", "%v: %v", p.m, err)
		}
	}
	w.closing.Wait()
	_ = w.network.Close() // it only waits for its goroutine
}

// members returns the machines that belong to the cluster.
func (w *world) members() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !m.member })
}

// running returns the processes that serve.
func (w *world) running() (list []*process) {
	for _, m := range w.machines {
		if m.process != nil {
			list = append(list, m.process)
		}
	}
	return list
}

// remaining returns the time until the clients stop and the faults end.
func (w *world) remaining() time.Duration { return time.Duration(w.Length) - time.Since(w.began) }

// rareEvery says that a point of the scenario takes its rare path once in so many times.
const rareEvery = 16

// hasPoint reports whether a point may take its rare path now.
func (w *world) hasPoint(name string) bool { return w.active && slices.Contains(w.Points, name) }

// setActive begins or ends the effect of the scenario's points.
func (w *world) setActive(active bool) {
	w.active = active
	setShortcuts(w)
}

func (w *world) rarely(name string) bool {
	if !w.hasPoint(name) || rand.N(rareEvery) > 0 {
		return false
	}
	w.result.RarePaths++
	w.explain(outageCodes)
	w.sometimes(name)
	return true
}

// sometimes notes the first time that a run reaches a rare state.
func (w *world) sometimes(name string) {
	if w.booted && !slices.Contains(w.reached, name) {
		w.reached = append(w.reached, name)
		w.note("reached: %s", name)
	}
}

// explain allows errors from now on.
func (w *world) explain(codes []sqlstate.Code) {
	for _, code := range codes {
		if !slices.Contains(w.explained, code) {
			w.explained = append(w.explained, code)
		}
	}
}

// hadOutage reports whether anything but planned operations has happened.
func (w *world) hadOutage() bool { return slices.Contains(w.explained, sqlstate.CannotConnectNow) }

func (w *world) stamp() string { return fmt.Sprintf("%9.4f ", time.Since(w.began).Seconds()) }

// note adds a line to the timeline.
func (w *world) note(format string, args ...any) { w.print(w.stamp() + fmt.Sprintf(format, args...)) }

// fail records that a check has failed. The first time it also shows the state of the cluster.
func (w *world) fail(check, format string, args ...any) {
	first := !w.result.Failed
	w.result.Failed = true
	if w.print("FAIL " + check + ": " + fmt.Sprintf(format, args...)); first {
		w.note("the cluster: %v", w.view())
	}
}

// print writes a line at once, so that a crash does not lose it.
func (w *world) print(line string) {
	_, _ = w.hash.WriteString(line) // it cannot fail
	text := append(append(w.timeline, line...), '\n')
	w.timeline = nil
	_, _ = w.Timeline.Write(text) // the driver misses the trace then
}
