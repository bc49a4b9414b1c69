package cluster

import (
	"context"
	"encoding/json"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

const serviceLoads = "cluster.loads"

// A loadReport has the loads of a node's replicas, for Status.
type loadReport struct {
	Shards []reportedLoad
}

// A reportedLoad is the load of one replica. Its field names are those of the JSON that nodes
// exchange.
type reportedLoad struct {
	Shard meta.ShardID
	Leads bool `json:",omitempty"`
	// Stopped is the replica's id if it stopped after an error.
	Stopped consensus.ReplicaID `json:",omitempty"`

	Ops   float64 `json:",omitempty"`
	CPU   float64 `json:",omitempty"`
	Bytes int64   `json:",omitempty"`
	Lag   uint64  `json:",omitempty"`
}

// loadReport returns the report of this node.
func (n *Node) loadReport() loadReport {
	var r loadReport
	rates := n.loadMeter.exactLoads()
	for id, replica := range n.lostReplicas() { // the loadMeter has them only after its first measurement
		if _, ok := rates[meta.ShardID(id)]; !ok {
			rates[meta.ShardID(id)] = reportedLoad{Stopped: replica}
		}
	}
	for id, l := range rates {
		l.Shard = id
		if l.Leads {
			if st, err := n.host.Status(consensus.GroupID(id)); err == nil {
				l.Lag = lagOf(st)
			}
		}
		r.Shards = append(r.Shards, l)
	}
	return r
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

func (n *Node) serveLoads(context.Context, consensus.NodeID, []byte) ([]byte, error) {
	return json.Marshal(n.loadReport())
}

// requestLoads returns the report of a node, or nil if it does not answer.
func (n *Node) requestLoads(ctx context.Context, id consensus.NodeID) *loadReport {
	if id == n.id.Node {
		r := n.loadReport()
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
