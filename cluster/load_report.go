package cluster

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

const serviceLoads = "cluster.loads"

// A loadReport has the loads of a node's replicas, for Status.
type loadReport struct {
	Shards []reportedLoad
	Health Health `json:",omitzero"`
}

// A reportedLoad is the load of one replica. Its field names are those of the JSON that nodes
// exchange.
type reportedLoad struct {
	Shard meta.ShardID
	Leads bool `json:",omitempty"`
	// NotServing is why the leader cannot serve.
	NotServing string `json:",omitempty"`
	// Stopped is the replica's id if it stopped after an error.
	Stopped consensus.ReplicaID `json:",omitempty"`

	Ops   float64 `json:",omitempty"`
	CPU   float64 `json:",omitempty"`
	Bytes int64   `json:",omitempty"`
	Lag   uint64  `json:",omitempty"`
	// Lagging is the result of laggingVoters.
	Lagging []consensus.NodeID `json:",omitempty"`
}

// loadReport returns the report of this node. It takes up to servingTimeout if a leader here cannot serve, or its followers lag.
func (n *Node) loadReport(ctx context.Context) loadReport {
	rates := n.loadMeter.exactLoads()
	for id, replica := range n.lostReplicas() { // the loadMeter has them only after its first measurement
		if _, ok := rates[meta.ShardID(id)]; !ok {
			rates[meta.ShardID(id)] = reportedLoad{Stopped: replica}
		}
	}
	for _, g := range n.host.Groups() { // likewise
		if _, ok := rates[meta.ShardID(g)]; !ok {
			rates[meta.ShardID(g)] = reportedLoad{}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	r := loadReport{Shards: make([]reportedLoad, 0, len(rates)), Health: n.Health()}
	var work sync.WaitGroup
	for id, l := range rates {
		l.Shard, l.Leads = id, n.host.Leader(consensus.GroupID(id)).Node == n.id.Node
		r.Shards = append(r.Shards, l)
		if added := &r.Shards[len(r.Shards)-1]; l.Leads {
			work.Go(func() { n.reportLeader(ctx, added) })
		}
	}
	work.Wait()
	return r
}

// reportLeader adds to a report whether the replica can serve, and how far its followers lag.
func (n *Node) reportLeader(ctx context.Context, l *reportedLoad) {
	if l.NotServing = n.awaitServing(ctx, l.Shard); l.NotServing == reasonNoLeader {
		l.Leads, l.NotServing = false, ""
	} else if st, err := n.host.Status(consensus.GroupID(l.Shard)); err == nil {
		if l.Lag = lagOf(st); l.NotServing == "" && ctx.Err() == nil {
			l.Lagging = n.laggingVoters(ctx, st)
		}
	}
}

// lagOf returns, on the leader, how many committed entries the slowest voter lacks.
func lagOf(st consensus.Status) (lag uint64) {
	for _, m := range st.Voters {
		if match := st.Match[m.Replica]; match < st.Commit {
			lag = max(lag, st.Commit-match)
		}
	}
	return lag
}

func (n *Node) serveLoads(ctx context.Context, _ consensus.NodeID, _ []byte) ([]byte, error) {
	return json.Marshal(n.loadReport(ctx))
}

// requestLoads returns the report of a node, or nil if it does not answer.
func (n *Node) requestLoads(ctx context.Context, id consensus.NodeID) *loadReport {
	if id == n.id.Node {
		r := n.loadReport(ctx)
		return &r
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	b, err := n.call(ctx, id, serviceLoads, nil)
	var r loadReport
	if err != nil || json.Unmarshal(b, &r) != nil {
		return nil
	}
	return &r
}
