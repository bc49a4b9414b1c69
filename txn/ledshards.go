package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A LedShard is a shard that this node leads.
type LedShard struct {
	Shard   meta.ShardID
	Span    meta.Span
	replica *cluster.Replica
	store   *mvcc.Store
}

// Bytes returns the approximate size of the keys in [start, end), with their old versions and before compression. An empty end means no
// upper bound. For a part of the shard it is an upper bound, which is tight after Recount.
func (h *LedShard) Bytes(start, end string) int64 {
	if start == "" && end == "" {
		return h.store.SizeBytes()
	}
	return h.store.BytesIn(start, end)
}

// Recount reads the shard, corrects its size, and returns ascending keys of its rows that divide it into parts of similar size. The first is
// that of the first row. Requests do not wait for it. ok is false if the shard or its leader has changed.
func (h *LedShard) Recount(ctx context.Context) (rowKeys []string, ok bool, err error) {
	if ok, err = server.Recount(ctx, h.replica, h.store); !ok {
		return nil, false, err
	}
	rowKeys = h.store.RowKeys()
	return rowKeys, h.replica.Header().Span == h.Span, err
}

// insertionSample is how many keys InsertionPoint compares at each place.
const insertionSample = 32

// maxSampledKeys bounds the keys that it visits for them, including deleted ones.
const maxSampledKeys = 64 * insertionSample

// InsertionPoint returns the key after the last one in [start, end) if keys are inserted there in ascending order: each of the last ones is
// newer than most of the first ones. Otherwise it returns "".
func (h *LedShard) InsertionPoint(start, end string) (at string, err error) {
	r, err := h.store.Reader()
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	sample := func(from string) (written []hlc.Timestamp, err error) {
		visited := 0
		err = r.Last(from, end, func(key string, v *mvcc.Version) bool {
			if !v.Deleted {
				written, at = append(written, v.TS), key+"\x00"
			}
			visited++
			return len(written) < insertionSample && visited < maxSampledKeys
		})
		if visited == maxSampledKeys {
			return nil, err
		}
		slices.Sort(written)
		return written, err
	}
	first, err := sample(start)
	if len(first) == 0 || err != nil {
		return "", err
	}
	tail, errTail := r.TailStart(start, end, insertionSample)
	last, errLast := sample(tail)
	if err := errors.Join(errTail, errLast); err != nil || len(last) == 0 || last[0] <= first[len(first)/2] {
		return "", err
	}
	return at, nil
}

// LedShards returns the shards whose lease the client's node holds.
func (c *Client) LedShards() (list []LedShard) {
	c.p.ForEachReplica(func(r *cluster.Replica, store *mvcc.Store) {
		if _, leads := r.Holds(); leads {
			list = append(list, LedShard{r.Shard(), r.Header().Span, r, store})
		}
	})
	return list
}
