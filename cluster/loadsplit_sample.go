package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Footprint collects the keys of a sampled transaction, for load-based splitting.
type Footprint = loadsplit.Footprint

// SampleTransaction counts a transaction that begins on this node. For a few it returns a Footprint, in which the caller
// records the keys before it calls Finish. For the others it returns nil, at the cost of an atomic addition at most.
func (n *Node) SampleTransaction() *Footprint { return n.sampler.Begin() }

// CountAbort counts a transaction of this node that was aborted, so that its retry does not pass for throughput.
func (n *Node) CountAbort() { n.sampler.CountAbort() }

const serviceSample = "cluster.sample"

// A sampleRequest asks a node for its sample, and sets the size of the next one.
type sampleRequest struct{ Bytes int }

// A sampleReply has a node's sample since the last request, and its counters since its start.
type sampleReply struct {
	loadsplit.Sample
	Epoch           uint64
	Served, Applied uint64
}

// clusterSampleBytes bounds the samples of all nodes in one window, and so the time that a decision takes. A node's
// sample has at least minSampleBytes.
const clusterSampleBytes, minSampleBytes = 1 << 20, 4 << 10

func (n *Node) serveSample(_ context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	var request sampleRequest
	if err := json.Unmarshal(req, &request); err != nil {
		return nil, fmt.Errorf("cluster: %s: %w", serviceSample, err)
	}
	return json.Marshal(n.collectSample(request))
}

func (n *Node) collectSample(request sampleRequest) *sampleReply {
	sample := n.sampler.Collect(max(request.Bytes, minSampleBytes))
	return &sampleReply{Sample: sample, Epoch: n.host.Epoch(), Served: n.Ops(), Applied: n.host.Stats().Applied}
}

// requestSample returns the sample of a node, or nil if it does not answer.
func (n *Node) requestSample(ctx context.Context, id consensus.NodeID, request sampleRequest) *sampleReply {
	if id == n.id.Node {
		return n.collectSample(request)
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	req, _ := json.Marshal(request) // of a number
	b, err := n.call(ctx, id, serviceSample, req)
	var reply sampleReply
	if err != nil || json.Unmarshal(b, &reply) != nil {
		return nil
	}
	return &reply
}

// A sampleRound has the replies of all nodes at the end of a window.
type sampleRound struct {
	at      time.Time
	replies map[consensus.NodeID]*sampleReply // nil for a node that has not answered
}

// requestSamples ends the window on the given nodes.
func (n *Node) requestSamples(ctx context.Context, nodes []*meta.Node) sampleRound {
	round := sampleRound{at: time.Now(), replies: make(map[consensus.NodeID]*sampleReply, len(nodes))}
	replies := make([]*sampleReply, len(nodes))
	var work sync.WaitGroup
	for i, node := range nodes {
		work.Go(func() {
			replies[i] = n.requestSample(ctx, node.ID, sampleRequest{Bytes: clusterSampleBytes / len(nodes)})
		})
	}
	work.Wait()
	for i, node := range nodes {
		round.replies[node.ID] = replies[i]
	}
	return round
}

// since returns what the nodes did between an earlier round and this one. It returns nil unless each of them has
// answered both in one epoch.
func (r sampleRound) since(earlier sampleRound, nodes []*meta.Node) ([]loadsplit.Node, error) {
	seconds := r.at.Sub(earlier.at).Seconds()
	list := make([]loadsplit.Node, len(nodes))
	for i, node := range nodes {
		from, to := earlier.replies[node.ID], r.replies[node.ID]
		if from == nil || to == nil || from.Epoch != to.Epoch {
			return nil, nil
		}
		transactions, err := to.Transactions()
		if err != nil {
			return nil, fmt.Errorf("node %d: %w", node.ID, err)
		}
		for j := range transactions {
			transactions[j].Weight /= seconds
			transactions[j].AccessWeight /= seconds
		}
		rate := func(from, to uint64) float64 { return max(0, float64(to)-float64(from)) / seconds }
		list[i] = loadsplit.Node{
			Capacity: capacityOf(node), Served: rate(from.Served, to.Served), Applied: rate(from.Applied, to.Applied), Transactions: transactions,
			Completed: max(0, rate(from.Begun, to.Begun)-rate(from.Aborted, to.Aborted)),
		}
	}
	return list, nil
}

// capacityOf returns the capacity of a node, relative to one without a weight.
func capacityOf(node *meta.Node) float64 { return float64(cmp.Or(node.Weight, 100)) / 100 }

// floorSampledKeys replaces each sampled key by the greatest one up to it at which a shard may start.
func floorSampledKeys(ctx context.Context, rules SplitRules, nodes []loadsplit.Node) error {
	var keys []*string
	for _, node := range nodes {
		for _, t := range node.Transactions {
			for i := range t.Accesses {
				keys = append(keys, &t.Accesses[i].Start, &t.Accesses[i].End)
			}
		}
	}
	return rules.Floor(ctx, slices.DeleteFunc(keys, func(key *string) bool { return *key == "" }))
}
