package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// resolveBatch bounds the intents that one command resolves, and outcomesTimeout the request for their
// outcomes, so that one shard does not delay the others.
const (
	resolveBatch    = 1024
	outcomesTimeout = time.Second
)

// A nodeEpoch identifies a node from one start to the next.
type nodeEpoch struct{ node, epoch uint64 }

// isDead reports whether the node has a later epoch, was declared dead or was removed.
func (e nodeEpoch) isDead(s *meta.State) bool {
	n, ok := s.Node(consensus.NodeID(e.node))
	return s.Removed(consensus.NodeID(e.node)) || ok && (n.Epoch > e.epoch || n.Epoch == e.epoch && n.Condition == meta.Dead)
}

// deadNodesIn returns the dead nodes that have intents or open provisional versions in a span.
func (p *Participant) deadNodesIn(store *mvcc.Store, span meta.Span) map[nodeEpoch]bool {
	s, _ := p.node.Load().View()
	isDead := map[nodeEpoch]bool{}
	store.OpenTransactions(span.Start, span.End, func(txn id.Txn, _ hlc.Timestamp) bool {
		epoch := nodeEpoch{txn.Node, txn.Epoch}
		if _, known := isDead[epoch]; !known {
			isDead[epoch] = epoch.isDead(s)
		}
		return true
	})
	for epoch, dead := range isDead {
		if !dead {
			delete(isDead, epoch)
		}
	}
	return isDead
}

// fenceNodes makes this shard reject later writes of dead nodes.
func (s *Leaseholder) fenceNodes(nodes map[nodeEpoch]bool) error {
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	n := len(b)
	for l := range nodes {
		if !s.store.State().Fenced(l.node, l.epoch) {
			b = mvcc.AppendFence(b, l.node, l.epoch)
		}
	}
	if len(b) == n {
		return nil
	}
	a, err := s.propose(s.ctx, b)
	if err == nil {
		err = verdictError(a, nil)
	}
	return err
}

// resolveDeadNodes fences dead nodes, and resolves the intents of all transactions that they coordinated, many per
// command. After the fence these transactions cannot write intents here, nor a record where the
// anchor's shard has the fence. Those with a staging record or provisional versions are recovered one by one.
func (s *Leaseholder) resolveDeadNodes(nodes map[nodeEpoch]bool) error {
	sometimes("intents of a dead node are resolved")
	if err := s.fenceNodes(nodes); err != nil {
		return err
	}
	byAnchor := map[meta.ShardID][]*mvcc.Intent{}
	s.store.IntentsIn(s.span.Start, s.span.End, func(i *mvcc.Intent) bool {
		if nodes[nodeEpoch{i.Txn.Node, i.Txn.Epoch}] {
			at, _ := s.p.node.Load().Locate(i.Txn.Anchor)
			byAnchor[at.Shard] = append(byAnchor[at.Shard], i)
		}
		return true
	})
	s.store.ProvisionalsIn("", "", func(p *mvcc.Provisional) bool {
		if nodes[nodeEpoch{p.Txn.Node, p.Txn.Epoch}] {
			s.pushTxn(p.Txn, id.Key{}) // there are few
		}
		return true
	})
	var failed error
	for _, list := range byAnchor {
		for some := range slices.Chunk(list, resolveBatch) {
			if err := s.resolveByAnchor(some); err != nil {
				failed = errors.Join(failed, err)
			}
		}
	}
	return failed
}

// resolveByAnchor resolves intents of transactions whose anchors are in one shard. It asks that shard for the outcomes,
// commits or aborts the intents with one command, and releases their locks. It pushes the transactions that are undecided.
func (s *Leaseholder) resolveByAnchor(list []*mvcc.Intent) error {
	txns := make([]id.Txn, len(list))
	anchors := make([]string, len(list))
	for i, in := range list {
		txns[i], anchors[i] = in.Txn, in.Txn.Anchor
	}
	ctx, cancel := context.WithTimeout(s.ctx, outcomesTimeout)
	defer cancel()
	b, err := s.p.node.Load().CallSpan(ctx, protocol.ServiceOutcomes, protocol.CoverKeys(anchors), protocol.AppendTxns(nil, txns))
	if err != nil {
		return err
	}
	outcomes, err := protocol.ParseOutcomes(b, len(list))
	if err != nil {
		return err
	}
	h := s.header()
	c := mvcc.AppendHeader(make([]byte, 0, 64*len(list)), &h)
	var ended []*mvcc.Intent
	for i, f := range outcomes {
		ts := hlc.Timestamp(0)
		switch f.Status {
		case commit.Pending, commit.Staging:
			s.pushTxn(txns[i], id.Key{})
			continue
		case commit.Committed:
			ts = f.TS
		}
		c = mvcc.AppendResolve(c, txns[i].Key, list[i].Write.Key, ts)
		ended = append(ended, list[i])
	}
	if len(ended) == 0 {
		return nil
	}
	a, err := s.propose(s.ctx, c)
	if err == nil {
		err = verdictError(a, nil)
	}
	if err != nil {
		return err
	}
	for _, in := range ended {
		s.locks.Release(in.Txn.Key, in.Write.Key)
	}
	return nil
}

// serveOutcomes fences the nodes of the requested transactions and returns their outcomes. A
// transaction without a record is aborted for good, because the fence prevents one. Latches are not
// needed: the version that proves a commit exists before the record is removed.
func (p *Participant) serveOutcomes(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	txns, err := protocol.ParseTxns(q.Body, protocol.ServiceOutcomes, resolveBatch)
	if err != nil {
		return nil, err
	}
	nodes := map[nodeEpoch]bool{}
	for _, txn := range txns {
		nodes[nodeEpoch{txn.Node, txn.Epoch}] = true
	}
	if err := s.fenceNodes(nodes); err != nil {
		return nil, err
	}
	reply := make(protocol.OutcomesReply, len(txns))
	for i, txn := range txns {
		if !s.span.Contains(txn.Anchor) { // another shard may have its record, and lacks the fence
			return nil, errLeaseEnded
		}
		l, err := s.evaluate(s.ctx, txn, nil, nil, nil)
		if err != nil {
			return nil, err
		}
		_, m := l.Query(commit.Query{Txn: txn})
		reply[i] = m.Record
	}
	return reply.Encode(), s.confirmLease(ctx)
}
