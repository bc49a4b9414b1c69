package scale_test

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
)

// A kind classifies the work that nodes are charged for in virtual time, and that is counted in real time.
type kind int

const (
	transactions kind = iota // of the node's clients
	requests                 // to shards that the node leads, its own clients' too
	frames                   // sent or received
	inputs                   // messages, completions and wake-ups of consensus
	replicas                 // that had something to do in a pass of the pool, and to log
	commands                 // that the node's replicas applied: Pebble's, for the most part
	kinds
)

// A machine simulates processors in virtual time. Work queues until a processor is free.
type machine struct {
	mu   sync.Mutex
	free []time.Time   // guarded by mu; when each processor will have done all that it was given
	busy time.Duration // guarded by mu; in all
}

func newMachine(processors int) *machine { return &machine{free: make([]time.Time, processors)} }

// work returns when a processor has done work of the given duration. It sleeps without the mutex, whose waiters would stop the
// time of a bubble.
func (m *machine) work(d time.Duration) {
	m.mu.Lock()
	now, next := time.Now(), 0
	for i, at := range m.free {
		if at.Before(m.free[next]) {
			next = i
		}
	}
	if m.free[next].Before(now) {
		m.free[next] = now
	}
	m.busy += d
	m.free[next] = m.free[next].Add(d)
	until := m.free[next].Sub(now)
	m.mu.Unlock()
	time.Sleep(until)
}

func (m *machine) used() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.busy
}

// A meter counts the work of a node, and charges its duration to the node's machine. In real time there is no machine.
type meter struct {
	machine *machine
	costs   costTable
	did     [kinds]atomic.Int64
	owed    atomic.Int64 // nanoseconds
	node    atomic.Pointer[cluster.Node]
	applied uint64 // of the pool: commands that were paid for
}

// pay returns when the machine has done the work.
func (n *meter) pay(k kind, count int) {
	n.did[k].Add(int64(count))
	if n.machine != nil {
		n.machine.work(time.Duration(count) * n.costs[k])
	}
}

// owe charges work without a wait: the next pass of the node's pool pays for it.
func (n *meter) owe(k kind, count int) {
	n.did[k].Add(int64(count))
	n.owed.Add(int64(count) * int64(n.costs[k]))
}

// pass is what the node's pool is charged for: see consensus.PoolOptions.Charge. It
// sleeps itself.
func (n *meter) pass(w consensus.Work) time.Duration {
	n.owe(inputs, w.Inputs)
	n.owe(replicas, w.Replicas)
	if node := n.node.Load(); node != nil {
		applied := node.Host().Stats().Applied
		n.owe(commands, int(applied-n.applied))
		n.applied = applied
		// A commit in one shard that the client's own node leads is a plain call, which no handler sees.
		n.owe(requests, max(0, int(int64(node.Ops())-n.did[requests].Load())))
	}
	if owed := time.Duration(n.owed.Swap(0)); n.machine != nil {
		n.machine.work(owed)
	}
	return 0
}
