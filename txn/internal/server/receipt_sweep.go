package server

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/atomicptr"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A receipt may go when its origin will not ask for it, or when an origin that asks is told that the outcome has expired. Each node asks
// the origins of its receipts for their open tickets, so a commit needs no message to clean up after it.

// receiptSweepInterval is the pause between sweeps, and the time that an origin has to answer.
const receiptSweepInterval = time.Second

// A receiptSweep removes the receipts of the shards that a node leads.
type receiptSweep struct {
	last    time.Time
	running atomic.Bool
}

// shardTickets are the tickets that have receipts in a shard.
type shardTickets struct {
	s       *Leaseholder
	tickets []id.Txn
}

// run starts a sweep in the background if that is due and there are receipts.
func (w *receiptSweep) run(p *Participant) {
	if time.Since(w.last) < receiptSweepInterval || w.running.Load() {
		return
	}
	w.last = time.Now()
	var shards []shardTickets
	origins := map[uint64]bool{}
	for _, s := range p.used.all() {
		if !s.began.Load() || s.CheckActive() != nil {
			continue
		}
		var tickets []id.Txn
		s.store.Records(func(rec *mvcc.Record) bool {
			if rec.Status == mvcc.Forwarded {
				tickets, origins[rec.Txn.Node] = append(tickets, rec.Txn), true
			}
			return true
		})
		if len(tickets) > 0 {
			shards = append(shards, shardTickets{s, tickets})
		}
	}
	if len(shards) == 0 {
		return
	}
	w.running.Store(true)
	p.background.Go(func() {
		defer w.running.Store(false)
		open := p.askOpenTickets(slices.Sorted(maps.Keys(origins))) // after the listing, so a ticket that is not open is closed for good
		p.parallel.ForEach(len(shards), func(i int) {
			if err := shards[i].s.removeReceipts(shards[i].tickets, open); err != nil {
				p.o.Logger.Debug("txn: cannot remove the receipts of forwarded work", "shard", uint64(shards[i].s.r.Shard()), "err", err)
			}
		})
	})
}

// askOpenTickets returns the open tickets of those nodes that answer.
func (p *Participant) askOpenTickets(nodes []uint64) map[uint64]map[id.Key]bool {
	ctx, cancel := context.WithTimeout(p.ctx, receiptSweepInterval)
	defer cancel()
	answers, errs := make([][]byte, len(nodes)), make([]error, len(nodes))
	p.parallel.ForEach(len(nodes), func(i int) {
		answers[i], errs[i] = atomicptr.Load(&p.node).CallNode(ctx, consensus.NodeID(nodes[i]), protocol.ServiceOpenTickets, nil)
	})
	byNode := map[uint64]map[id.Key]bool{}
	for i, node := range nodes {
		if open, err := protocol.ParseOpenTickets(answers[i]); errs[i] == nil && err == nil {
			byNode[node] = open
		}
	}
	return byNode
}

func (p *Participant) serveOpenTickets(context.Context, consensus.NodeID, []byte) ([]byte, error) {
	p.forwarding.mu.Lock()
	defer p.forwarding.mu.Unlock()
	return p.forwarding.open.Encode(), nil
}

// removeReceipts removes those of closed tickets. If an origin has not answered, it removes its receipts only below the GC threshold, or
// after it has fenced the node as dead: see serveFenceTicket.
func (s *Leaseholder) removeReceipts(tickets []id.Txn, open map[uint64]map[id.Key]bool) error {
	view, _ := atomicptr.Load(&s.p.node).View()
	dead, threshold := map[nodeEpoch]bool{}, s.store.State().Threshold
	tickets = slices.DeleteFunc(tickets, func(t id.Txn) (stays bool) {
		if ofNode, answered := open[t.Node]; answered {
			return ofNode[t.Key]
		}
		if epoch := (nodeEpoch{t.Node, t.Epoch}); epoch.isDead(view) {
			dead[epoch] = true
			return false
		}
		return t.Start > threshold
	})
	if err := s.fenceNodes(dead); err != nil {
		return err
	}
	for some := range slices.Chunk(tickets, resolveBatch) {
		var b []byte
		for _, t := range some {
			b = mvcc.AppendDeleteRecord(b, t)
		}
		if err := s.proposeOperations(s.ctx, b); err != nil {
			return err
		}
	}
	return nil
}
