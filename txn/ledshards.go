package txn

import (
	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A LedShard is a shard that this node leads.
type LedShard struct {
	Shard meta.ShardID
	Span  meta.Span
	store *mvcc.Store
}

// Bytes returns the approximate size of the keys in [start, end) in the storage engine's files. An
// empty end means no upper bound.
func (h *LedShard) Bytes(start, end string) int64 { return h.store.SizeOf(start, end) }

// LedShards returns the shards whose lease the client's node holds.
func (c *Client) LedShards() (list []LedShard) {
	c.p.forEachReplica(func(r *cluster.Replica, store *mvcc.Store) {
		if _, leads := r.Holds(); leads {
			list = append(list, LedShard{r.Shard(), r.Header().Span, store})
		}
	})
	return list
}
