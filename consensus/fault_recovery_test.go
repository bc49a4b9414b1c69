package consensus_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// confirmedLeader returns a node that leads g, confirmed by a ReadIndex, and its status. It returns
// false after a pause if there is none, so that callers can try again in a loop.
func (a *faultCluster) confirmedLeader(ctx context.Context, g consensus.GroupID) (*consensus.Host, consensus.Status, bool) {
	for _, n := range a.nodes {
		h := n.Host()
		if h == nil || h.Leader(g).Node != n.id {
			continue
		}
		read, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		err := h.ReadIndex(read, g)
		cancel()
		if err != nil {
			continue
		}
		if st, err := h.Status(g); err == nil && st.Role == "leader" {
			return h, st, true
		}
	}
	time.Sleep(time.Millisecond)
	return nil, consensus.Status{}, false
}

// awaitConvergence waits until all members of g have the same state.
func (a *faultCluster) awaitConvergence(g consensus.GroupID) consensus.Status {
	a.tb.Helper()
	var why string
	for deadline := time.Now().Add(60 * time.Second); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		_, st, ok := a.confirmedLeader(context.Background(), g)
		if !ok {
			why = "no leader"
			continue
		}
		digests := map[uint64]uint32{}
		why = ""
		for _, m := range append(st.Voters, st.Learners...) {
			h := a.nodes[m.Node-1].Host()
			sm, err := h.Machine(g)
			if err != nil {
				why = err.Error()
				break
			}
			index, sum := sm.(*kv.Machine).Digest()
			if other, ok := digests[index]; ok && other != sum {
				a.tb.Fatalf("group %d: the replica on node %d has digest %x at index %d, another has %x", g, m.Node, sum, index, other)
			}
			digests[index] = sum
		}
		if why == "" && len(digests) == 1 && !st.Joint {
			return st
		}
		if why == "" {
			why = fmt.Sprintf("replicas are at %v, joint %v", digests, st.Joint)
		}
	}
	a.tb.Fatalf("group %d did not converge: %s\n%s", g, why, a.describe(g))
	return consensus.Status{}
}

// recovery bounds the time in which a complete majority elects a leader and applies a command.
const recovery = 20 * time.Second

// awaitWrites waits, for at most recovery, until each group has applied a new command. On failure
// it logs the state of the group's replicas.
func (a *faultCluster) awaitWrites(ctx context.Context) bool {
	a.tb.Helper()
	ctx, cancel := context.WithTimeout(ctx, recovery)
	defer cancel()
	for g := consensus.GroupID(1); int(g) <= a.opts.groups; g++ {
		if !a.awaitWrite(ctx, g) {
			a.tb.Logf("group %d accepts nothing:\n%s", g, a.describe(g))
			return false
		}
	}
	return true
}

// awaitWrite proposes to g until a command is applied. It returns false when ctx ends or a node has
// failed.
func (a *faultCluster) awaitWrite(ctx context.Context, g consensus.GroupID) bool {
	for ctx.Err() == nil {
		for _, n := range a.nodes {
			h := n.Host()
			if h == nil {
				continue
			}
			try, cancel := context.WithTimeout(ctx, time.Second)
			_, err := h.Propose(try, g, consensus.Command{Data: kv.EncodeNop(nil, nil)})
			cancel()
			if err == nil {
				return true
			}
			if h.Err() != nil && n.Host() == h && !n.disk.isOff() {
				return false
			}
		}
		time.Sleep(time.Millisecond)
	}
	return false
}

// describe returns the status of the replicas of g.
func (a *faultCluster) describe(g consensus.GroupID) string {
	var lines strings.Builder
	for _, n := range a.nodes {
		h := n.Host()
		if h == nil {
			fmt.Fprintf(&lines, "node %d is down\n", n.id)
			continue
		}
		st, err := h.Status(g)
		fmt.Fprintf(&lines, "node %d, life %d: %v asleep %v joint %v voters %v learners %v match %v error %v fatal %v\n",
			n.id, n.epoch, st, st.Asleep, st.Joint, st.Voters, st.Learners, st.Match, err, h.Err())
	}
	return lines.String()
}
