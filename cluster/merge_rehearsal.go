package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// A commit waits for a quorum, but a frozen shard waits for all its voters. So a merge first rehearses the freeze while the shard
// still serves, and is given up if a voter falls behind the others.

// A patience bounds the wait for all voters of a shard.
type patience struct {
	total time.Duration
	// straggler is how much longer than a quorum the other voters may take.
	straggler time.Duration
}

var (
	// flushPatience is for the first flush, which may have to write whole memtables.
	flushPatience = patience{total: 20 * time.Second, straggler: 2 * time.Second}
	// rehearsalPatience leaves room for a voter in a distant region.
	rehearsalPatience = patience{total: maxFreezeTime / 4, straggler: 400 * time.Millisecond}
	// frozenPatience is twice that, so that noise does not abort a merge for which clients have already waited.
	frozenPatience = patience{total: 2 * rehearsalPatience.total, straggler: 2 * rehearsalPatience.straggler}
)

var errStraggler = errors.New("it lags behind the other replicas")

// awaitVoters repeats a request to each voter of a leader's status until its replica gives a reply that accept takes. It returns
// the replies, or an error that names a voter that was too late.
func (n *Node) awaitVoters(ctx context.Context, p patience, leader *consensus.Status, request shardRequest, accept func(shardReply) bool) ([]shardReply, error) {
	ctx, cancel := context.WithTimeout(ctx, p.total)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	request.Shard = meta.ShardID(leader.Group)
	type answer struct {
		from  consensus.Member
		reply shardReply
	}
	answers := make(chan answer, len(leader.Voters))
	for _, voter := range leader.Voters {
		go func() {
			for delay := firstPollInterval; ctx.Err() == nil; delay = min(2*delay, 4*pollInterval) {
				reply, err := n.requestNode(ctx, voter.Node, request)
				if err == nil && reply.Status != nil && accept(reply) {
					answers <- answer{voter, reply}
					return
				}
				sleep(ctx, delay)
			}
		}()
	}
	var replies []shardReply
	for missing := slices.Clone(leader.Voters); len(missing) > 0; {
		select {
		case a := <-answers:
			replies = append(replies, a.reply)
			missing = slices.DeleteFunc(missing, func(m consensus.Member) bool { return m == a.from })
		case <-ctx.Done(): // a request to this node itself may not notice that
			return nil, fmt.Errorf("the replica of shard %d on node %d: %w", request.Shard, missing[0].Node, context.Cause(ctx))
		}
		if len(replies) == len(leader.Voters)/2+1 {
			defer time.AfterFunc(p.straggler, func() { stop(errStraggler) }).Stop()
		}
	}
	return replies, nil
}

// newRehearsal returns a command that changes nothing in a shard that has its span: all releases ignore a second Begin. Followers apply it
// without delay, as they do a Freeze.
func newRehearsal() *shard.Control { return &shard.Control{Kind: shard.Begin} }

// rehearse commits a rehearsal in a shard that has its span, and waits until all voters have applied it and answered request.
func (n *Node) rehearse(ctx context.Context, id meta.ShardID, request shardRequest) ([]shardReply, error) {
	ctx, cancel := context.WithTimeout(ctx, rehearsalPatience.total)
	defer cancel()
	leader, err := n.requestLeader(ctx, shardRequest{Shard: id, Control: newRehearsal()})
	if err != nil {
		return nil, fmt.Errorf("the leader of shard %d: %w", id, err)
	}
	return n.awaitVoters(ctx, rehearsalPatience, leader.Status, request, func(reply shardReply) bool { return reply.Status.Applied >= leader.Status.Commit })
}

// checkVotersKeepUp returns an error if a voter of one of the shards lags, or is on a slow node.
func (n *Node) checkVotersKeepUp(ctx context.Context, shards ...meta.ShardID) error {
	for _, id := range shards {
		replies, err := n.rehearse(ctx, id, shardRequest{StatusOnly: true})
		if err != nil {
			return err
		}
		for _, reply := range replies {
			if reply.Slow != 0 {
				return fmt.Errorf("node %d is slow", reply.Slow)
			}
		}
	}
	return nil
}
