package cluster

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Status is an overview of a cluster for operators: the state of the meta group as one node knows
// it, and the loads that the nodes report. String formats it as tables. It has no keys, not even the
// boundaries of shards: they are values of rows, and a Status is shown without a login.
type Status struct {
	Cluster uint64        `json:"cluster"`
	Index   uint64        `json:"index"`  // of the state of the meta group
	Age     time.Duration `json:"age_ns"` // of that state, negative if unknown
	Nodes   []NodeStatus  `json:"nodes"`
	Shards  []ShardStatus `json:"shards"`
	Moves   []string      `json:"moves"`
	// SplitDecisions are the latest decisions to split or merge shards by load, or not to, with their reasons. The newest
	// is first.
	SplitDecisions []string `json:"split_decisions,omitempty"`
	// Uneven is how far the busiest node exceeds its share.
	Uneven placement.Evenness `json:"uneven"`
}

// A NodeStatus describes one node.
type NodeStatus struct {
	ID        consensus.NodeID `json:"id"`
	Address   string           `json:"address"`
	Epoch     uint64           `json:"epoch"`
	Condition string           `json:"condition"`
	Draining  bool             `json:"draining"`
	Answers   bool             `json:"answers"` // else the following fields are unknown
	Replicas  int              `json:"replicas"`
	Leads     int              `json:"leads"`
	Ops       float64          `json:"ops_per_s"`
	CPU       float64          `json:"cpu"` // processors used by its replicas
	Bytes     int64            `json:"bytes"`
	Health    *Health          `json:"health,omitempty"`
}

// A ShardStatus describes one shard.
type ShardStatus struct {
	ID         meta.ShardID     `json:"id"`
	Span       string           `json:"span"` // see outline
	Generation uint64           `json:"generation"`
	Members    []string         `json:"members"`
	Want       int              `json:"want"`               // the number of replicas that it should have
	Learners   int              `json:"learners,omitempty"` // members that have no vote yet
	Leader     consensus.NodeID `json:"leader"`             // 0 if no leader answers
	Ops        float64          `json:"ops_per_s"`
	CPU        float64          `json:"cpu"` // processors used by all replicas
	Bytes      int64            `json:"bytes"`
	Lag        uint64           `json:"lag"` // entries that the slowest voter lacks
	Move       string           `json:"move,omitempty"`
	// Unavailable is why the shard cannot serve requests, and empty if it can. It can if a leader answers that holds its
	// lease or is confirmed by a quorum, and accepts requests for the whole span.
	Unavailable string `json:"unavailable,omitempty"`
	// Stopped are the nodes whose replica has stopped after an error.
	Stopped []consensus.NodeID `json:"stopped,omitempty"`
	// Lagging are the nodes that answer, and whose voters are about half a second or more behind the leader.
	Lagging []consensus.NodeID `json:"lagging,omitempty"`
}

// Status returns an overview of the cluster from this node's view and the loads of all nodes. It
// waits for their answers until ctx ends, at most a second. It does not need the meta group.
func (n *Node) Status(ctx context.Context) *Status {
	s, age := n.View()
	out := &Status{Cluster: s.Cluster, Index: s.Index, Age: age, SplitDecisions: splitDecisions(s)}
	nodes := s.Nodes()
	reports := make([]*loadReport, len(nodes))
	var work sync.WaitGroup
	for i, node := range nodes {
		work.Go(func() { reports[i] = n.requestLoads(ctx, node.ID) })
	}
	work.Wait()
	shards := map[meta.ShardID]*ShardStatus{}
	for _, sh := range s.Shards() {
		at := ShardStatus{ID: sh.ID, Span: outline(sh), Generation: sh.Generation, Want: max(sh.Want, s.Replicas), Unavailable: reasonNoLeader}
		for _, m := range sh.Members {
			at.Members = append(at.Members, m.String())
			if m.Learner {
				at.Learners++
			}
		}
		if m, ok := s.Move(sh.ID); ok {
			at.Move = m.String()
			out.Moves = append(out.Moves, at.Move)
		}
		out.Shards = append(out.Shards, at)
	}
	for i := range out.Shards {
		shards[out.Shards[i].ID] = &out.Shards[i]
	}
	for i, node := range nodes {
		at := NodeStatus{ID: node.ID, Address: node.Address, Epoch: node.Epoch, Condition: node.Condition.String(), Draining: node.Draining}
		if reports[i] != nil {
			at.Answers, at.Health = true, &reports[i].Health
			for _, l := range reports[i].Shards {
				at.addReplica(l, shards[l.Shard])
			}
		}
		out.Nodes = append(out.Nodes, at)
	}
	out.Uneven = out.evenness(s)
	return out
}

// addReplica adds a replica's load to its node and, unless that is nil, its shard.
func (at *NodeStatus) addReplica(l reportedLoad, sh *ShardStatus) {
	at.Replicas++
	at.CPU += l.CPU
	at.Bytes += l.Bytes
	if l.Leads {
		at.Leads++
		at.Ops += l.Ops
	}
	if sh == nil {
		return
	}
	sh.CPU += l.CPU
	sh.Bytes = max(sh.Bytes, l.Bytes)
	if l.Stopped != 0 {
		sh.Stopped = append(sh.Stopped, at.ID)
	}
	if l.Leads && sh.Unavailable != "" { // a deposed leader may not know of the one that serves
		sh.Leader, sh.Ops, sh.Lag, sh.Lagging, sh.Unavailable = at.ID, l.Ops, l.Lag, l.Lagging, l.NotServing
	}
}

// evenness returns how far the busiest node exceeds its share of the measured loads. It uses the
// planner's view of the cluster, so that both have the same definition of a share.
func (st *Status) evenness(s *meta.State) placement.Evenness {
	p := placementOf(s)
	p.Pending = nil
	byID := map[placement.ShardID]*ShardStatus{}
	for i := range st.Shards {
		byID[placement.ShardID(st.Shards[i].ID)] = &st.Shards[i]
	}
	for i := range p.Shards {
		sh := &p.Shards[i]
		at := byID[sh.ID]
		sh.Load = placement.Load{Ops: at.Ops, LeaderCPU: at.CPU, Bytes: float64(at.Bytes)}
		for _, id := range sh.Replicas {
			if id == placement.NodeID(at.Leader) {
				sh.Leader = id
			}
		}
	}
	e, err := placement.Measure(p)
	if err != nil { // the state and the loads are from different moments
		return placement.Evenness{}
	}
	return e
}

// LoadCV returns the coefficient of variation of the operations per node, for the nodes that
// answer. 0 is even, or no load.
func (st *Status) LoadCV() float64 {
	var sum, squares, n float64
	for _, at := range st.Nodes {
		if at.Answers {
			sum, squares, n = sum+at.Ops, squares+at.Ops*at.Ops, n+1
		}
	}
	if sum == 0 {
		return 0
	}
	mean := sum / n
	return math.Sqrt(max(0, squares/n-mean*mean)) / mean
}

func (st *Status) String() string {
	var b strings.Builder
	age := "of unknown age"
	if st.Age >= 0 {
		age = fmt.Sprintf("%v old", st.Age.Round(time.Millisecond))
	}
	fmt.Fprintf(&b, "cluster %#x at index %d, %s\n\n", st.Cluster, st.Index, age)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tADDRESS\tEPOCH\tCONDITION\tREPLICAS\tLEADS\tOPS/S\tCPU\tMiB")
	for _, n := range st.Nodes {
		condition := n.Condition
		if n.Draining {
			condition += ", draining"
		}
		if !n.Answers {
			fmt.Fprintf(w, "%d\t%s\t%d\t%s\t-\t-\t-\t-\t-\n", n.ID, n.Address, n.Epoch, condition)
			continue
		}
		fmt.Fprintf(w, "%d\t%s\t%d\t%s\t%d\t%d\t%.0f\t%.2f\t%.1f\n", n.ID, n.Address, n.Epoch, condition, n.Replicas, n.Leads, n.Ops, n.CPU, float64(n.Bytes)/(1<<20))
	}
	fmt.Fprintln(w, "\nSHARD\tGENERATION\tLEADER\tOPS/S\tCPU\tMiB\tLAG\tMEMBERS")
	for _, sh := range st.Shards {
		leader := "-"
		if sh.Leader != 0 {
			leader = fmt.Sprint(sh.Leader)
		}
		fmt.Fprintf(w, "%d\t%d\t%s\t%.0f\t%.2f\t%.1f\t%d\t%s\n", sh.ID, sh.Generation, leader, sh.Ops, sh.CPU, float64(sh.Bytes)/(1<<20), sh.Lag, strings.Join(sh.Members, " "))
	}
	_ = w.Flush() // writing to memory does not fail
	for _, sh := range st.Shards {
		if sh.Unavailable != "" {
			fmt.Fprintf(&b, "\nshard %d is unavailable: %s", sh.ID, sh.Unavailable)
		}
		for _, id := range sh.Stopped {
			fmt.Fprintf(&b, "\nshard %d: the replica of node %d has stopped after an error", sh.ID, id)
		}
	}
	for _, m := range slices.Concat(st.Moves, st.SplitDecisions) {
		fmt.Fprintf(&b, "\n%s", m)
	}
	if len(st.Moves)+len(st.SplitDecisions) > 0 {
		b.WriteByte('\n')
	}
	e := st.Uneven
	fmt.Fprintf(&b, "\nhighest load above the share: replicas %.0f%%, leaders %.0f%%, operations %.0f%%, CPU %.0f%%, bytes %.0f%%\n",
		100*e.Replicas, 100*e.Leaders, 100*e.Ops, 100*e.CPU, 100*e.Bytes)
	return b.String()
}

// Ops returns how many operations the node's replicas have served since its start: as leaders, or see CountRequest.
func (n *Node) Ops() uint64 { return n.ops.Load() }

// CountRequest counts a request that this node's own replica has answered in the place of its leader. Without it, such a load would not
// show that shards are worth splitting.
func (n *Node) CountRequest() { n.ops.Add(1) }

// outline returns the span of a shard without its keys, such as "[key, end)", and "meta" for the meta group.
func outline(sh *meta.Shard) string {
	if sh.ID == meta.MetaShard {
		return "meta"
	}
	start, end := "key", "key"
	if sh.Span.Start == "" {
		start = "start"
	}
	if sh.Span.End == "" {
		end = "end"
	}
	return "[" + start + ", " + end + ")"
}
