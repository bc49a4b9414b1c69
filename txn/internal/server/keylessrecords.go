package server

import (
	"context"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// The record of a large transaction does not list its keys, so a recovery cannot tell when all are resolved. If the coordinator
// fails before it removes the record of a commit, the leaseholder of the anchor asks all shards, and removes it when none has
// unresolved writes of the transaction. No shard can get any later: all of them were there when the transaction committed.

// maxKeylessRecords bounds the transactions of one request.
const maxKeylessRecords = 1024

// queueKeylessRecord queues a commit record that does not list its keys. The next maintenance round checks whether it
// can be deleted. It does nothing if the record is queued already, or the queue is full.
func (s *Leaseholder) queueKeylessRecord(txn id.Txn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.keylessRecords, txn) && len(s.keylessRecords) < maxKeylessRecords {
		s.keylessRecords = append(s.keylessRecords, txn)
	}
}

// deleteResolvedKeylessRecords empties the queue of keyless records, and asks all shards about them in the background. It
// passes those whose transactions all shards have resolved to queueRecordDeletion.
// Maintenance queues the others again later.
func (s *Leaseholder) deleteResolvedKeylessRecords() {
	s.mu.Lock()
	list := s.keylessRecords
	s.keylessRecords = nil
	s.mu.Unlock()
	if len(list) == 0 {
		return
	}
	s.p.background.Go(func() {
		left, err := s.p.unresolvedInAnyShard(s.ctx, list)
		if err != nil {
			s.p.o.Logger.Debug("txn: cannot find out whether transactions are resolved", "shard", uint64(s.r.Shard()), "err", err)
			return
		}
		for i, txn := range list {
			if !left[i] {
				s.queueRecordDeletion(txn)
			}
		}
	})
}

// unresolvedInAnyShard reports for each transaction whether any shard has unresolved writes of it.
func (p *Participant) unresolvedInAnyShard(ctx context.Context, list []id.Txn) ([]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, MaxRequestTimeout)
	defer cancel()
	n := p.node.Load()
	latest, err := n.Latest(ctx)
	if err == nil {
		_, err = n.Await(ctx, func(s *meta.State) bool { return s.Index >= latest.Changed })
	}
	if err != nil {
		return nil, err
	}
	// An answer is for a span of keys and not for a shard, so it stays true when shards are split or merged meanwhile.
	var mu sync.Mutex
	parts, unresolved, failed := n.Parts(meta.Span{}), make([]bool, len(list)), error(nil)
	p.parallel.ForEach(len(parts), func(i int) {
		here, err := askUnresolved(ctx, n, parts[i].Span, list)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failed = err
		}
		for i := range here {
			unresolved[i] = unresolved[i] || here[i]
		}
	})
	return unresolved, failed
}

// askUnresolved asks the leaseholder of a span which of some transactions still have intents or provisional
// versions there.
func askUnresolved(ctx context.Context, n *cluster.Node, span meta.Span, list []id.Txn) (here []bool, err error) {
	b, err := n.CallSpan(ctx, protocol.ServiceUnresolved, span, protocol.AppendTxns(nil, list))
	if err != nil {
		return nil, err
	}
	return protocol.ParseUnresolvedReply(b, len(list))
}

// serveUnresolved replies for each requested transaction whether it has intents or open provisional versions here.
func (p *Participant) serveUnresolved(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	txns, err := protocol.ParseTxns(q.Body, protocol.ServiceUnresolved, maxKeylessRecords)
	if err != nil {
		return nil, err
	}
	reply := make(protocol.UnresolvedReply, len(txns))
	for i, txn := range txns {
		reply[i] = s.hasWrites(txn.Key)
	}
	return reply.Encode(), s.confirmLease(ctx)
}

// isKeylessCommit reports whether a record is that of a commit without its keys.
func isKeylessCommit(r *mvcc.Record) bool {
	return r != nil && r.Status == mvcc.Committed && len(r.Promised) == 0
}
