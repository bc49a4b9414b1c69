package nodeload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/txn"
)

// A client runs one operation at a time.
type client struct {
	node   *cluster.Node
	caller *txn.Client
	id     int
	random *rand.Rand

	hasShard, isSplit bool
	joins             uint64
	joined            consensus.NodeID // a node without a process that the client has added, or 0
	hasGroups         bool
	led               []*cluster.Replica // of the groups, as far as the client knows
}

// do runs an operation. did is false if it has only prepared one.
func (c *client) do(ctx context.Context, r *Request) (did bool, err error) {
	switch {
	case r.Kind == Pings:
		return true, c.ping(ctx, 0)
	case r.Kind == Management && c.hasShard:
		return true, c.manage(ctx)
	case r.Kind == Management:
		err = c.ensureShard(ctx, c.span())
		c.hasShard = err == nil
		return false, err
	case len(c.led) == 0:
		return false, c.findGroups(ctx, r.Groups)
	}
	return c.propose(ctx)
}

// spanOf returns the span of a shard, beyond the keys of tables. With --buckets no other shard covers it.
func spanOf(kind Kind, i int) meta.Span {
	key := func(i int) string { return fmt.Sprintf("\xff\xff%s/%06d", kind, i) }
	return meta.Span{Start: key(i), End: key(i + 1)}
}

// span is that of the shard which the client splits and merges.
func (c *client) span() meta.Span { return spanOf(Management, c.id) }

func (c *client) ensureShard(ctx context.Context, span meta.Span) error {
	if _, ok := c.node.Locate(span.Start); ok {
		return nil
	}
	if _, err := c.node.CreateShard(ctx, cluster.ShardSpec{Span: span}); !errors.Is(err, meta.ErrOverlap) { // another client was faster
		return err
	}
	return nil
}

// manage does one of a thousand operations: 500 pings in place of heartbeats, 200 reads of the node's own view, 150 under the leader's lease, 100 of the
// latest state, 45 joins or removals, and 5 splits or merges.
func (c *client) manage(ctx context.Context) error {
	switch n := c.random.IntN(1000); {
	case n < 500:
		return c.ping(ctx, c.node.Host().Leader(consensus.GroupID(meta.MetaShard)).Node)
	case n < 700:
		c.node.View()
		return nil
	case n < 950:
		if _, ok := c.node.Leased(); ok && n < 850 {
			return nil
		}
		_, err := c.node.Latest(ctx) // also for a lease read at a node that has no lease
		return err
	case n < 995:
		return c.joinOrRemove(ctx)
	}
	return c.splitOrMerge(ctx)
}

// ping makes an empty call to a node. Instead of 0 or this node, it takes a random other one.
func (c *client) ping(ctx context.Context, to consensus.NodeID) error {
	if to == 0 || to == c.node.ID() {
		s, _ := c.node.View()
		var others []consensus.NodeID
		for _, n := range s.Nodes() {
			if n.ID != c.node.ID() && n.Address != "" {
				others = append(others, n.ID)
			}
		}
		if len(others) == 0 {
			return errors.New("there is no other node")
		}
		to = others[c.random.IntN(len(others))]
	}
	_, err := c.caller.CallNode(ctx, to, string(Pings), nil) // nothing listens to the topic
	return err
}

func (c *client) joinOrRemove(ctx context.Context) error {
	if id := c.joined; id != 0 {
		c.joined = 0
		_, err := c.node.Propose(ctx, &meta.Remove{Node: id})
		return err
	}
	c.joins++
	a, err := c.node.Propose(ctx, &meta.Join{Request: uint64(c.id+1)<<32 + c.joins, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}})
	c.joined = consensus.NodeID(a.ID)
	return err
}

func (c *client) splitOrMerge(ctx context.Context) error {
	start := c.span().Start
	if !c.isSplit {
		_, err := c.node.Split(ctx, start+"m")
		c.isSplit = err == nil
		return err
	}
	s, err := c.node.Latest(ctx)
	if err != nil {
		return err
	}
	left, ok := s.Locate(start)
	if !ok {
		return errors.New("the client's shard is missing")
	}
	c.isSplit = false
	return c.node.Merge(ctx, left.ID)
}

// findGroups creates the groups, and looks for those that the node leads.
func (c *client) findGroups(ctx context.Context, groups int) error {
	for i := range groups {
		span := spanOf(Commands, i)
		if !c.hasGroups {
			if err := c.ensureShard(ctx, span); err != nil {
				return err
			}
		}
		if route, ok := c.node.Locate(span.Start); ok {
			if r, err := c.node.Replica(route.Shard); err == nil && r.Leads() {
				c.led = append(c.led, r)
			}
		}
	}
	if c.hasGroups = true; len(c.led) == 0 {
		pace.Sleep(ctx, 10*time.Millisecond)
	}
	return nil
}

// command is replicated, synced, applied and answered like any other. It is no command of a store, which therefore changes nothing.
var command = bytes.Repeat([]byte{0xff}, 128)

func (c *client) propose(ctx context.Context) (did bool, err error) {
	r := c.led[c.random.IntN(len(c.led))]
	_, err = r.Propose(ctx, r.Header().Generation, consensus.Command{Data: command})
	if err != nil || c.random.IntN(1000) == 0 { // the node may lead other groups by now
		c.led = nil
	}
	if err != nil && !r.Leads() { // the clients of the new leader take the group over
		return false, nil
	}
	return true, err
}
