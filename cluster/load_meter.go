package cluster

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// Each node sends the loads of its replicas to the leader of the meta group, as part of its
// heartbeats. They are neither replicated nor stored. Loads are rounded to a logarithmic scale, so
// that small changes cost no bandwidth.

// A gauge is a load on a logarithmic scale. 0 is none, and each step is 10 % more.
type gauge uint16

const (
	gaugeStep = 1.1
	maxGauge  = 1000
)

// gaugeOf rounds a load to the logarithmic scale.
func gaugeOf(v float64) gauge {
	if v < 1 {
		return 0
	}
	return gauge(min(1+math.Round(math.Log(v)/math.Log(gaugeStep)), maxGauge))
}

// value returns the load that g represents.
func (g gauge) value() float64 {
	if g == 0 {
		return 0
	}
	return math.Pow(gaugeStep, float64(g-1))
}

// A shardLoad is the load of one replica.
type shardLoad struct {
	leads bool
	// stopped is the replica's id if it stopped after an error and must be replaced, else 0.
	stopped consensus.ReplicaID
	ops     gauge // operations per second, on the leader
	cpu     gauge // processor microseconds per second
	bytes   gauge
	// client is the node that sends most of the leader's requests, 0 if none does.
	client consensus.NodeID
}

// almostEquals reports whether a change is too small to be sent: at most one step of each gauge.
func (l shardLoad) almostEquals(o shardLoad) bool {
	same := func(a, b gauge) bool { return a == b || a > 0 && b > 0 && max(a, b)-min(a, b) < 2 }
	return l.leads == o.leads && l.stopped == o.stopped && l.client == o.client && same(l.ops, o.ops) && same(l.cpu, o.cpu) && same(l.bytes, o.bytes)
}

// A loadMeter measures the loads of a node's replicas.
type loadMeter struct {
	n *Node

	mu           sync.Mutex
	measuredAt   time.Time                          // guarded by mu; time of the last measurement
	inspectedAt  time.Time                          // guarded by mu; time of the last measurement that included the sizes of idle replicas
	replicas     map[consensus.GroupID]*replicaLoad // guarded by mu
	changed      bool                               // guarded by mu; since the last frame
	rolesChanged bool                               // guarded by mu; since then a replica has come, gone, stopped, or gained or lost the leadership

	// What the leader of the meta group has confirmed.
	receiver       consensus.NodeID           // guarded by mu
	confirmed      uint64                     // guarded by mu; number of the last confirmed frame, 0 if there is none
	confirmedLoads map[meta.ShardID]shardLoad // guarded by mu
	pending        bool                       // guarded by mu; a frame has no reply yet
}

// A replicaLoad is a replica's load with the counters it was computed from.
type replicaLoad struct {
	commands, ops, generation  uint64
	cpuTime                    time.Duration
	leads, fresh               bool
	stopped                    consensus.ReplicaID
	opsPerSecond, cpuPerSecond float64
	bytes                      int64
	client                     consensus.NodeID
	// history is the weight of the measurements in the averages. It approaches 1.
	history float64

	machine *shard.Machine // nil for the meta group
}

// average adds a measurement to the averages. They are normalized by their history, so that the first one counts in full.
func (r *replicaLoad) average(weight, ops, cpu float64) {
	r.history += weight * (1 - r.history)
	r.opsPerSecond += weight / r.history * (ops - r.opsPerSecond)
	r.cpuPerSecond += weight / r.history * (cpu - r.cpuPerSecond)
}

// isIdle reports whether the replica has done nothing since its last measurement.
func (r *replicaLoad) isIdle(l consensus.Load) bool {
	last := consensus.Load{Leads: r.leads, Commands: r.commands, Worked: r.cpuTime, Stopped: r.stopped}
	return r.machine != nil && l == last && (!r.leads || r.machine.Ops() == r.ops)
}

// maxSizeAge bounds the time between two measurements of an idle replica's size.
const maxSizeAge = 5 * time.Second

// A sizedStore is a store that knows its size.
type sizedStore interface{ SizeBytes() int64 }

// measure samples the size of each replica, and updates the exponentially weighted averages of its operations and
// processor time. It records lost replicas as stopped, and forgets those that the node no longer has.
func (m *loadMeter) measure(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.replicas == nil {
		m.replicas = map[consensus.GroupID]*replicaLoad{}
	}
	elapsed := now.Sub(m.measuredAt).Seconds()
	m.measuredAt, m.changed = now, true
	// Only a recount changes the size of an idle replica.
	inspectsAll := now.Sub(m.inspectedAt) >= min(m.n.o.LoadWindow/2, maxSizeAge)
	if inspectsAll {
		m.inspectedAt = now
	}
	weight := 1 - math.Exp(-elapsed/m.n.o.LoadWindow.Seconds())
	for _, g := range m.replicas {
		g.fresh = false
	}
	m.n.host.Loads(func(id consensus.GroupID, l consensus.Load) {
		r, ok := m.replicas[id]
		if !ok {
			r = &replicaLoad{}
			m.replicas[id] = r
		}
		if !inspectsAll && r.isIdle(l) {
			r.average(weight, 0, 0)
			r.fresh = true
			return
		}
		ops, generation := uint64(0), uint64(0)
		if at, err := m.n.Replica(meta.ShardID(id)); err == nil {
			ops, generation, r.client = at.m.Ops(), at.Header().Generation, at.m.MainClient()
			r.machine = at.m
			if s, ok := at.Store().(sizedStore); ok {
				r.bytes = s.SizeBytes()
			}
		}
		switch {
		case !ok, l.Leads != r.leads, generation != r.generation:
			r.history = 0 // the loads of another role or span would misguide the rebalancer for several windows
		case l.Commands >= r.commands && l.Worked >= r.cpuTime && ops >= r.ops: // the counters of a restarted replica begin at 0
			r.average(weight, float64(ops-r.ops)/elapsed, (l.Worked-r.cpuTime).Seconds()/elapsed*1e6)
		}
		m.rolesChanged = m.rolesChanged || !ok || l.Leads != r.leads || l.Stopped != r.stopped
		r.commands, r.cpuTime, r.ops, r.leads, r.fresh = l.Commands, l.Worked, ops, l.Leads, true
		r.generation, r.stopped = generation, l.Stopped
	})
	for id, replica := range m.n.lostReplicas() {
		if _, ok := m.replicas[id]; !ok {
			m.replicas[id] = &replicaLoad{}
		}
		if r := m.replicas[id]; !r.fresh {
			m.rolesChanged = m.rolesChanged || r.stopped != replica
			r.stopped, r.fresh = replica, true
		}
	}
	before := len(m.replicas)
	maps.DeleteFunc(m.replicas, func(_ consensus.GroupID, r *replicaLoad) bool { return !r.fresh })
	m.rolesChanged = m.rolesChanged || len(m.replicas) < before
}

// hasNewRoles reports whether the leader of the meta group lacks more than the latest rates.
func (m *loadMeter) hasNewRoles() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rolesChanged || m.confirmed == 0
}

// roundedLoads returns the loads of the last measurement as gauges. mu must be held.
func (m *loadMeter) roundedLoads() map[meta.ShardID]shardLoad {
	list := make(map[meta.ShardID]shardLoad, len(m.replicas))
	for id, r := range m.replicas {
		l := shardLoad{leads: r.leads, stopped: r.stopped, cpu: gaugeOf(r.cpuPerSecond), bytes: gaugeOf(float64(r.bytes))}
		if r.leads {
			l.ops, l.client = gaugeOf(r.opsPerSecond), r.client
		}
		list[meta.ShardID(id)] = l
	}
	return list
}

// exactLoads returns the loads of the last measurement without rounding.
func (m *loadMeter) exactLoads() map[meta.ShardID]reportedLoad {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make(map[meta.ShardID]reportedLoad, len(m.replicas))
	for id, r := range m.replicas {
		list[meta.ShardID(id)] = reportedLoad{Stopped: r.stopped, Ops: r.opsPerSecond, CPU: r.cpuPerSecond / 1e6, Bytes: r.bytes}
	}
	return list
}
