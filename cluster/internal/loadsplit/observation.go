package loadsplit

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// An Observation is the state of a cluster at the end of a load window.
type Observation struct {
	Now    time.Time
	Shards []Shard // by start
	// Nodes are all nodes that can get replicas. It is empty if the window was not sampled on each of them.
	Nodes []Node
}

// A Shard is a shard with its average load.
type Shard struct {
	ID     meta.ShardID
	Span   meta.Span
	Leader consensus.NodeID
	Rate   float64 // requests per second
	CPU    float64 // of its leader, in processors
	Bytes  int64
	Moving bool
}

// A Node has what a node did in the window.
type Node struct {
	Capacity float64 // relative to other nodes; above 0
	// Per second: the transactions of its clients that were not aborted, the requests that it served as a leader, and the
	// commands that its replicas applied.
	Completed, Served, Applied float64
	// Transactions are the sample of its clients, with weights per second. Each key is replaced by the greatest key up to
	// it at which a shard may start, so that a range that must not be split looks like one row.
	Transactions []Transaction
}

// starts returns the first key of each shard.
func (o *Observation) starts() []string {
	list := make([]string, len(o.Shards))
	for i := range o.Shards {
		list[i] = o.Shards[i].Span.Start
	}
	return list
}

// neighbours returns the shards that end and start at key, and false unless both exist.
func (o *Observation) neighbours(key string) (left, right *Shard, ok bool) {
	i, found := slices.BinarySearchFunc(o.Shards, key, func(sh Shard, key string) int { return strings.Compare(sh.Span.Start, key) })
	if !found || i == 0 || o.Shards[i-1].Span.End != key {
		return nil, nil, false
	}
	return &o.Shards[i-1], &o.Shards[i], true
}

func (o *Observation) isBoundary(key string) bool {
	_, _, ok := o.neighbours(key)
	return ok
}

// A window is the nodes of one Observation.
type window []Node

// served returns the requests per second of all nodes.
func (w window) served() (sum float64) {
	for i := range w {
		sum += w[i].Served
	}
	return sum
}

// A Measurement says how well a cluster has served its load. It comes from counters and not from the cost model, so that
// it can refute the model.
type Measurement struct {
	Throughput float64       // completed transactions per second
	Latency    time.Duration // geometric mean, which neither a few long transactions nor a mix of two kinds upsets
	Work       float64       // of the busiest node per transaction, for the requests and commands that it has counted
}

// measure returns the Measurement over some windows.
func measure(windows ...window) (m Measurement) {
	var logs, weight float64
	for _, w := range windows {
		busiest := 0.0
		for i := range w {
			n := &w[i]
			m.Throughput += n.Completed
			busiest = max(busiest, (n.Served*(serveCost+remoteCost)+n.Applied*followCost)/n.Capacity)
			for _, t := range n.Transactions {
				logs += t.Weight * math.Log(float64(max(t.Duration, time.Microsecond)))
				weight += t.Weight
			}
		}
		m.Work += busiest
	}
	if m.Throughput == 0 || weight == 0 {
		return Measurement{}
	}
	m.Work /= m.Throughput
	m.Throughput /= float64(len(windows))
	m.Latency = time.Duration(math.Exp(logs / weight))
	return m
}
