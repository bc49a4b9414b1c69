package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Health is what a node knows to be wrong with itself, although it answers.
type Health struct {
	// Problems are phrases that follow "node 1: ", such as "its certificate expires in 3 days".
	Problems []string `json:"problems,omitempty"`
	// Unreachable are the nodes whose heartbeats it misses. If they answer others, the link between the two is broken.
	Unreachable []consensus.NodeID `json:"unreachable,omitempty"`
	// LastBackup is the time of the snapshot of the latest backup that the node has seen complete.
	LastBackup time.Time `json:"last_backup,omitzero"`
}

// OnHealth makes the node call add for each Status, so that the layers above it can report their problems. It replaces an earlier
// function, and must not block.
func (n *Node) OnHealth(add func(*Health)) { n.addHealth.Store(&add) }

// Health returns the health of this node.
func (n *Node) Health() (h Health) {
	for _, other := range n.view.state.Load().Nodes() {
		if _, _, silent := n.host.Silence(other.ID); silent && other.Condition != meta.Dead {
			h.Unreachable = append(h.Unreachable, other.ID)
		}
	}
	if n.isSlow() {
		h.Problems = append(h.Problems, describeSlowness(n.host.CommitLatency()))
	}
	if add := n.addHealth.Load(); add != nil {
		(*add)(&h)
	}
	return h
}

// isSlow reports whether this node is much slower than another one that it hears from.
func (n *Node) isSlow() bool {
	state, l := n.view.state.Load(), n.host.CommitLatency()
	self, ok := state.Node(n.id.Node)
	return slices.ContainsFunc(state.Nodes(), func(other *meta.Node) bool {
		// A node in a distant region is meant to be far away.
		isComparable := l.Link < max(l.Sync, l.Apply) || (ok && slices.Equal(other.Locality, self.Locality))
		return isComparable && n.host.HearsFrom(other.ID) && n.host.IsSlowerThan(other.ID)
	})
}

// describeSlowness names the largest part of a latency.
func describeSlowness(l consensus.CommitLatency) string {
	longest := max(l.Sync, l.Link, l.Apply)
	what := "it applies its log slowly: a batch"
	switch longest {
	case l.Sync:
		what = "its disk is slow: a sync"
	case l.Link:
		what = "its network is slow: a round trip"
	}
	return fmt.Sprintf("%s takes %v", what, longest.Round(time.Millisecond))
}

// laggingVoters returns the nodes of the voters that do not get what a leader has committed before ctx ends. The number of missing
// entries would not tell a busy shard from a stuck follower. Silent nodes are reported otherwise, and are not waited for.
func (n *Node) laggingVoters(ctx context.Context, st consensus.Status) []consensus.NodeID {
	for committed, voters := st.Commit, st.Voters; ; {
		var lagging []consensus.NodeID
		for _, m := range voters {
			if match, isMember := st.Match[m.Replica]; isMember && match < committed && n.host.HearsFrom(m.Node) {
				lagging = append(lagging, m.Node)
			}
		}
		if len(lagging) == 0 || ctx.Err() != nil {
			return lagging
		}
		sleep(ctx, pollInterval)
		var err error
		if st, err = n.host.Status(st.Group); err != nil || st.Leader != st.Replica {
			return nil
		}
	}
}
