package server

import (
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// The last request of a commit in several shards is a commit.Forget, which removes the record. Nothing waits for it, so it is
// piggybacked on the node's next request of the commit protocol to the same shard. That saves one of five requests. A Forget
// is not repeated: if it is lost, the maintenance of the anchor's shard finds the record, as after a crash of the coordinator.

// A forgetQueue has the transactions whose Forget waits for a request, by the shard of their anchors.
type forgetQueue struct {
	mu     sync.Mutex
	shards map[meta.ShardID]forgetBatch // guarded by mu
}

// A forgetBatch has the queued transactions of one shard.
type forgetBatch struct {
	txns   []id.Txn
	rounds int // calls of takeOverdue that have seen it
}

// add queues a transaction, and reports whether there was room.
func (q *forgetQueue) add(shard meta.ShardID, txn id.Txn) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.shards[shard]
	if len(b.txns) == protocol.MaxForgetBatch {
		return false
	}
	if q.shards == nil {
		q.shards = map[meta.ShardID]forgetBatch{}
	}
	b.txns = append(b.txns, txn)
	q.shards[shard] = b
	return true
}

// take removes and returns the transactions of a shard.
func (q *forgetQueue) take(shard meta.ShardID) []id.Txn {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.shards[shard]
	delete(q.shards, shard)
	return b.txns
}

// takeOverdue removes and returns one transaction of each batch that some earlier calls have seen. Its request carries the others.
func (q *forgetQueue) takeOverdue(rounds int) (list []id.Txn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for shard, b := range q.shards {
		if b.rounds >= rounds {
			list, b.txns = append(list, b.txns[0]), b.txns[1:]
		}
		b.rounds++
		if q.shards[shard] = b; len(b.txns) == 0 {
			delete(q.shards, shard)
		}
	}
	return list
}

// DeferForget queues m if it is a Forget, and reports whether it did. Otherwise the caller must send m.
func (p *Participant) DeferForget(m commit.Request) bool {
	forget, ok := m.(commit.Forget)
	if !ok {
		return false
	}
	n := p.node.Load()
	route, ok := n.Locate(forget.Txn.Anchor)
	return ok && p.forgets.add(route.Shard, forget.Txn)
}

// AppendForgets appends the queued Forgets for the shard of a key to an encoded request of the commit protocol.
func (p *Participant) AppendForgets(request []byte, key string) []byte {
	route, _ := p.node.Load().Locate(key)
	if list := p.forgets.take(route.Shard); len(list) > 0 {
		return protocol.AppendTxns(request, list)
	}
	return request
}

// maxForgetDelay lets nine in ten Forgets find a request at four commits per second and node, among 100 shards.
const maxForgetDelay = 30 * time.Second

// forgetDelay returns how much longer a Forget waits for a request in a large cluster, where a node seldom returns to a shard. The record
// of a commit delays no transaction.
func (p *Participant) forgetDelay() time.Duration {
	if !p.monitor.IsClusterLarge() || p.node.Load().Format() < meta.FormatLargeClusters {
		return 0
	}
	return min(maxForgetDelay, p.o.Retention/8)
}

// sendOverdueForgets sends the Forgets that no request has carried for a round of maintenance and the forgetDelay. They arrive well before
// their shards would begin to recover the transactions: see overdueWorkIn.
func (p *Participant) sendOverdueForgets() {
	for _, txn := range p.forgets.takeOverdue(1 + int(p.forgetDelay()/MaintenanceInterval)) {
		p.background.Go(func() {
			if _, err := p.SendToShards(p.ctx, commit.Forget{Txn: txn}, RequestTimeout); err != nil {
				p.o.Logger.Debug("txn: cannot remove transaction records", "anchor", txn.Anchor, "err", err)
			}
		})
	}
}

// forgetAll executes the Forgets that a request has carried. It skips those whose anchors a split has moved to another shard.
func (s *Leaseholder) forgetAll(list []id.Txn) {
	for _, txn := range list {
		if s.span.Contains(txn.Anchor) {
			s.queueRecordDeletion(txn)
		}
	}
}
