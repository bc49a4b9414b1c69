package phantomdb

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

const (
	// maxConcurrentTransfers bounds the concurrent leadership transfers.
	maxConcurrentTransfers = 16
	// maxTransferTries bounds the transfers to a replica. A replica that has accepted one is not tried again: if it has
	// returned the leadership, its node is draining too, and the two would continue forever.
	maxTransferTries = 3
	// transferPause is the pause between two rounds of transfers.
	transferPause = 50 * time.Millisecond
)

// A transferTarget is a replica to which the leadership of a group can be transferred.
type transferTarget struct {
	group   consensus.GroupID
	replica consensus.ReplicaID
}

// transferLeaderships transfers the leaderships of the node to other replicas, until there is none left that another
// replica accepts.
func (n *Node) transferLeaderships(ctx context.Context) error {
	tried := map[transferTarget]int{}
	for {
		next := n.nextTransferTargets(tried)
		if len(next) == 0 {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("phantomdb: node %d still leads %d shards: %w", n.cluster.ID(), len(next), context.Cause(ctx))
		}
		var work sync.WaitGroup
		slots, took := make(chan struct{}, maxConcurrentTransfers), make([]bool, len(next))
		for i, h := range next {
			slots <- struct{}{}
			work.Go(func() {
				defer func() { <-slots }()
				err := n.cluster.Host().Transfer(ctx, h.group, h.replica)
				if took[i] = err == nil; err != nil {
					n.o.Logger.Debug("phantomdb: leadership not transferred", "group", uint64(h.group), "to", uint64(h.replica), "err", err)
				}
			})
		}
		work.Wait()
		for i, h := range next {
			if tried[h]++; took[i] {
				tried[h] = maxTransferTries
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(transferPause):
		}
	}
}

// nextTransferTargets returns the replica to try next for each group that this node leads: of those with the fewest
// attempts, the one with the longest replicated log. It considers only voters on live nodes with fewer than
// maxTransferTries attempts, and omits a group without one.
func (n *Node) nextTransferTargets(tried map[transferTarget]int) (list []transferTarget) {
	state, _ := n.cluster.View()
	host := n.cluster.Host()
	for _, g := range host.Groups() {
		st, err := host.Status(g)
		if err != nil || st.Leader != st.Replica {
			continue
		}
		var others []transferTarget
		for _, m := range st.Voters {
			h := transferTarget{g, m.Replica}
			if node, ok := state.Node(m.Node); m.Replica != st.Replica && ok && node.Condition == meta.Live && tried[h] < maxTransferTries {
				others = append(others, h)
			}
		}
		if len(others) > 0 {
			list = append(list, slices.MinFunc(others, func(a, b transferTarget) int {
				return cmp.Or(cmp.Compare(tried[a], tried[b]), cmp.Compare(st.Match[b.replica], st.Match[a.replica]))
			}))
		}
	}
	return list
}
