package server

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A receipt may go when its origin will not ask for it, or when an origin that asks is told that the outcome has expired. Each node asks
// the origins of its receipts for their open tickets, so a commit needs no message to clean up after it. A sweep asks one origin in rotation,
// and those with a batch of receipts. So its calls and commands do not grow with the cluster.

const (
	// receiptSweepInterval is the pause between sweeps, and the time that an origin has to answer.
	receiptSweepInterval = time.Second
	// receiptBatch is the weight of the receipts that are worth a call or a command. A receipt weighs one, and one more for each KiB.
	receiptBatch = 64
)

// A receiptSweep removes the receipts of the shards that a node leads.
type receiptSweep struct {
	last       time.Time
	lastOrigin uint64 // of the rotation
	running    atomic.Bool
	closed     map[id.Key]bool // owned by the running sweep; closed tickets whose receipts wait for a batch
}

// A listedReceipt is what a sweep knows of a receipt.
type listedReceipt struct {
	ticket id.Txn
	weight int
	isDead bool // its origin is
	// mayExpire says that it goes even if its origin does not answer: see serveFenceTicket. It then weighs a batch.
	mayExpire bool
}

// shardReceipts are the receipts in a shard.
type shardReceipts struct {
	s    *Leaseholder
	list []listedReceipt
}

// run starts a sweep in the background if that is due and there are receipts.
func (w *receiptSweep) run(p *Participant) {
	if time.Since(w.last) < receiptSweepInterval || w.running.Load() {
		return
	}
	w.last = time.Now()
	var shards []shardReceipts
	for _, s := range p.used.all() {
		if !s.began.Load() || s.CheckActive() != nil {
			continue
		}
		if list := s.listReceipts(); len(list) > 0 {
			shards = append(shards, shardReceipts{s, list})
		}
	}
	if len(shards) == 0 {
		return
	}
	origins := w.chooseOrigins(shards)
	w.running.Store(true)
	p.background.Go(func() {
		defer w.running.Store(false)
		open := p.askOpenTickets(origins) // after the listing, so a ticket that is not open is closed for good
		closed := map[id.Key]bool{}
		for i := range shards {
			shards[i].list = w.removable(shards[i].list, origins, open, closed)
		}
		w.closed = closed
		p.parallel.ForEach(len(shards), func(i int) {
			if err := shards[i].s.removeReceipts(shards[i].list); err != nil {
				p.o.Logger.Debug("txn: cannot remove the receipts of forwarded work", "shard", uint64(shards[i].s.r.Shard()), "err", err)
			}
		})
	})
}

func (s *Leaseholder) listReceipts() (list []listedReceipt) {
	view, _ := s.p.node.Load().View()
	threshold := s.store.State().Threshold
	s.store.Records(func(rec *mvcc.Record) bool {
		if rec.Status != mvcc.Forwarded {
			return true
		}
		r := listedReceipt{ticket: rec.Txn, weight: 1 + len(rec.Receipt)/1024, isDead: nodeEpoch{rec.Txn.Node, rec.Txn.Epoch}.isDead(view)}
		if r.isDead || rec.Txn.Start <= threshold {
			r.mayExpire, r.weight = true, receiptBatch
		}
		list = append(list, r)
		return true
	})
	return list
}

// chooseOrigins returns the origins to ask: the next one of the rotation, and those with a batch.
func (w *receiptSweep) chooseOrigins(shards []shardReceipts) []uint64 {
	weights := map[uint64]int{}
	for _, shard := range shards {
		for _, r := range shard.list {
			if !w.closed[r.ticket.Key] {
				weights[r.ticket.Node] += r.weight
			}
		}
	}
	origins := slices.Sorted(maps.Keys(weights))
	if len(origins) > 0 {
		next, _ := slices.BinarySearch(origins, w.lastOrigin+1)
		w.lastOrigin = origins[next%len(origins)]
	}
	return slices.DeleteFunc(origins, func(node uint64) bool { return node != w.lastOrigin && weights[node] < receiptBatch })
}

// removable returns the receipts of a shard that go now, and adds their closed tickets to closed. open has the answers of the asked origins. It
// returns none while they are less than a batch and the rotation will add to them.
func (w *receiptSweep) removable(list []listedReceipt, asked []uint64, open map[uint64]map[id.Key]bool, closed map[id.Key]bool) (due []listedReceipt) {
	weight, awaitsRotation := 0, false
	for _, r := range list {
		switch ofNode, answered := open[r.ticket.Node]; {
		case w.closed[r.ticket.Key], answered && !ofNode[r.ticket.Key]:
			closed[r.ticket.Key] = true
		case answered:
			continue
		case !r.mayExpire:
			awaitsRotation = awaitsRotation || !slices.Contains(asked, r.ticket.Node)
			continue
		}
		due = append(due, r)
		weight += r.weight
	}
	if awaitsRotation && weight < receiptBatch {
		return nil
	}
	return due
}

// askOpenTickets returns the open tickets of those nodes that answer.
func (p *Participant) askOpenTickets(nodes []uint64) map[uint64]map[id.Key]bool {
	ctx, cancel := context.WithTimeout(p.ctx, receiptSweepInterval)
	defer cancel()
	answers, errs := make([][]byte, len(nodes)), make([]error, len(nodes))
	p.parallel.ForEach(len(nodes), func(i int) {
		answers[i], errs[i] = p.node.Load().CallNode(ctx, consensus.NodeID(nodes[i]), protocol.ServiceOpenTickets, nil)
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

// removeReceipts removes receipts, after it has fenced the dead nodes among their origins: see serveFenceTicket.
func (s *Leaseholder) removeReceipts(list []listedReceipt) error {
	dead := map[nodeEpoch]bool{}
	for _, r := range list {
		if r.isDead {
			dead[nodeEpoch{r.ticket.Node, r.ticket.Epoch}] = true
		}
	}
	if err := s.fenceNodes(dead); err != nil {
		return err
	}
	for chunk := range slices.Chunk(list, resolveBatch) {
		var b []byte
		for _, r := range chunk {
			b = mvcc.AppendDeleteRecord(b, r.ticket)
		}
		if err := s.proposeOperations(s.ctx, b); err != nil {
			return err
		}
	}
	return nil
}
