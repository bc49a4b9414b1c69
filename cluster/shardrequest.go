package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

const serviceShard = "cluster.shard"

// A shardRequest is a request to the leader of a shard: a membership change if there are Steps, a transfer of leadership
// if Transfer is set, or a change of the header. The reply has the shard's status afterwards. StatusOnly, Flush and
// CheckSize go to any replica. The rebalancer sends most requests, Node.Merge and thawShard the others.
type shardRequest struct {
	Shard    meta.ShardID
	Steps    []consensus.ChangeStep `json:",omitempty"`
	Transfer consensus.NodeID       `json:",omitempty"`
	// Balances says that the Transfer only evens out loads. The leader refuses it if the other node is slow, or its replica lags.
	Balances bool `json:",omitempty"`
	// Control changes the shard's header.
	Control *shard.Control `json:",omitempty"`
	// StatusOnly only asks for the status, of any replica.
	StatusOnly bool `json:"Look,omitempty"`
	// Flush asks any replica to make durable what it has applied.
	Flush bool `json:"Settled,omitempty"`
	// BeforeSplit asks the replica that answers StatusOnly to flush first, if it has much to flush.
	BeforeSplit bool `json:",omitempty"`
	// CheckSize asks any replica whether the shard is small enough for a merge. Flush includes that.
	CheckSize bool `json:"Weigh,omitempty"`
	// FindMiddle asks the leader for the key that halves the shard.
	FindMiddle bool `json:",omitempty"`
}

// A shardReply is the reply to a shardRequest. If another node leads, only Leader is set.
type shardReply struct {
	Leader consensus.NodeID  `json:",omitempty"`
	Status *consensus.Status `json:",omitempty"`
	Header *shard.Header     `json:",omitempty"`
	Err    string            `json:",omitempty"` // why the request failed
	// TooLarge is set if the shard is too large for a merge.
	TooLarge *TooLargeError `json:",omitempty"`
	// Middle answers FindMiddle. It is empty if no key halves the shard.
	Middle []byte `json:",omitempty"`
	// Protected is the result of protectingStore.OldestProtection at the leader.
	Protected uint64 `json:",omitempty"`
	// Slow is the node that answers StatusOnly, if its Health calls it slow.
	Slow consensus.NodeID `json:",omitempty"`
}

// serveShard handles a shardRequest of another node.
func (n *Node) serveShard(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	var request shardRequest
	if err := json.Unmarshal(req, &request); err != nil {
		return nil, fmt.Errorf("cluster: %s: %w", serviceShard, err)
	}
	return json.Marshal(n.runShardRequest(ctx, request))
}

// runShardRequest carries out a request at the local replica. Any replica answers Flush, CheckSize and StatusOnly. The
// other requests need the leader: its reply has its status even if the change failed, and the reason in Err. Another
// replica only names the leader. After a change of the header or the members, it queues a report to the meta group.
func (n *Node) runShardRequest(ctx context.Context, request shardRequest) shardReply {
	g := consensus.GroupID(request.Shard)
	switch {
	case request.Flush:
		return n.flushReplica(ctx, request.Shard)
	case request.CheckSize:
		var reply shardReply
		if r, err := n.Replica(request.Shard); err == nil {
			reply.TooLarge, _ = n.mergeSizeError(r) // checked again when the merge is carried out
		}
		return reply
	case request.StatusOnly:
		if request.BeforeSplit {
			n.flushBeforeSplit(ctx, request.Shard)
		}
		var reply shardReply
		if st, err := n.host.Status(g); err == nil {
			reply.Status = &st
		} else {
			n.view.hurry() // a move may be waiting for this node to create the replica
		}
		if n.isSlow() {
			reply.Slow = n.id.Node
		}
		return reply
	}
	var err error
	if request.Control != nil {
		_, err = n.proposeControl(ctx, g, request.Control)
	}
	if len(request.Steps) > 0 {
		err = n.changeMembers(ctx, g, request.Steps)
	}
	st, failed := n.host.Status(g)
	if failed != nil || st.Role != "leader" {
		return shardReply{Leader: n.host.Leader(g).Node}
	}
	if request.Transfer != 0 && request.Transfer != n.id.Node {
		to, ok := memberOn(st.Voters, request.Transfer)
		if !ok {
			return shardReply{Status: &st, Err: fmt.Sprintf("shard %[2]d has no voter on node %[1]d", request.Transfer, request.Shard)}
		}
		if request.Balances && (n.host.WasSlow(to.Node) || n.lagsForTransfer(ctx, request.Shard, to)) {
			return shardReply{Status: &st, Err: fmt.Sprintf("node %d is slow or lags", to.Node)}
		}
		err = n.host.Transfer(ctx, g, to.Replica)
	}
	reply := shardReply{Status: &st}
	if request.FindMiddle {
		reply.Middle, err = n.findMiddle(ctx, request.Shard)
	}
	if r, err := n.Replica(request.Shard); err == nil {
		reply.Header = r.Header()
		if store, ok := r.Store().(protectingStore); ok {
			reply.Protected = store.OldestProtection()
		}
	}
	if err != nil {
		reply.Err = err.Error()
	}
	return reply
}

// lagsForTransfer reports whether a voter does not soon have a new entry of a shard that this node leads. A transfer refuses writes until
// its target has caught up. In an idle shard only a new entry shows that a disk has turned slow.
func (n *Node) lagsForTransfer(ctx context.Context, id meta.ShardID, to consensus.Member) bool {
	if r, err := n.Replica(id); err != nil || r.Header().Generation == 0 {
		return true // the entry would give the shard a span
	}
	if _, err := n.proposeControl(ctx, consensus.GroupID(id), newRehearsal()); err != nil {
		return true
	}
	st, err := n.host.Status(consensus.GroupID(id))
	ctx, cancel := context.WithTimeout(ctx, maxTransferLag)
	defer cancel()
	st.Voters = []consensus.Member{to}
	return err != nil || len(n.laggingVoters(ctx, st)) > 0
}

// maxTransferLag covers a round trip to a distant region.
const maxTransferLag = 300 * time.Millisecond

// flushReplica makes durable what the local replica has applied, and returns its status. For a
// frozen shard, TooLarge is final. After an error the reply is empty.
func (n *Node) flushReplica(ctx context.Context, id meta.ShardID) shardReply {
	r, err := n.Replica(id)
	if err != nil {
		return shardReply{}
	}
	h := r.Header()
	st, err := n.host.Status(consensus.GroupID(id))
	if err == nil {
		err = r.m.FlushHeader(ctx) // the status may predate the header
	}
	if err == nil {
		err = r.m.Flush(ctx, st.Applied)
	}
	var large *TooLargeError
	if err == nil {
		large, err = n.mergeSizeError(r) // after the header was read
	}
	if err != nil {
		return shardReply{}
	}
	return shardReply{Status: &st, Header: h, TooLarge: large}
}

// requestLeader sends a request to the leader of a shard, wherever it is.
func (n *Node) requestLeader(ctx context.Context, request shardRequest) (shardReply, error) {
	sh, ok := n.view.state.Load().Shard(request.Shard)
	if !ok {
		return shardReply{}, fmt.Errorf("cluster: no shard %d", request.Shard)
	}
	var try []consensus.NodeID
	if m := n.host.Leader(consensus.GroupID(request.Shard)); m.Node != 0 {
		try = append(try, m.Node)
	}
	for _, m := range sh.Members {
		try = append(try, m.Node)
	}
	last := fmt.Errorf("cluster: no node leads shard %d", request.Shard)
	asked := map[consensus.NodeID]bool{}
	for len(try) > 0 && ctx.Err() == nil {
		to := try[0]
		try = try[1:]
		if asked[to] {
			continue
		}
		asked[to] = true
		reply, err := n.requestNode(ctx, to, request)
		switch {
		case err != nil:
			last = err
		case reply.Status != nil && reply.Err != "":
			return reply, errors.New(reply.Err)
		case reply.Status != nil:
			return reply, nil
		case reply.Leader != 0:
			try = slices.Insert(try, 0, reply.Leader)
		}
	}
	return shardReply{}, last
}

// requestNode sends a request to one node, leader or not.
func (n *Node) requestNode(ctx context.Context, to consensus.NodeID, request shardRequest) (shardReply, error) {
	if to == n.id.Node {
		return n.runShardRequest(ctx, request), nil
	}
	var reply shardReply
	req, err := json.Marshal(request)
	if err != nil {
		return reply, err
	}
	b, err := n.call(ctx, to, serviceShard, req)
	if err == nil {
		err = json.Unmarshal(b, &reply)
	}
	return reply, err
}

// changeMembers changes the members of a shard that this node leads, and reports them. The change continues if ctx ends, and so
// must the report: no later one may come.
func (n *Node) changeMembers(ctx context.Context, g consensus.GroupID, steps []consensus.ChangeStep) error {
	result := make(chan error, 1)
	n.background.Go(func() {
		err := n.host.Reconfigure(n.ctx, g, consensus.Change{Steps: steps})
		if err == nil {
			n.reportQueue.add(g)
		}
		result <- err
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("cluster: change of shard %d: %w: %w", g, consensus.ErrUnknown, context.Cause(ctx))
	}
}
