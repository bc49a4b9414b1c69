package query

import (
	"context"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// splitRules implements cluster.SplitRules. Load divides neither the catalog nor a bucket of a table that is not
// ordered.
type splitRules struct {
	e *Engine
	// databases keeps the schemas of the last call of Unneeded cached, also without a session. The cluster makes one call at a time.
	databases map[uint32]*database
}

// Floor implements cluster.SplitRules.
func (r splitRules) Floor(ctx context.Context, keys []*string) error {
	ranged := map[uint32]bool{}
	for _, key := range keys {
		if *key < catalog.Prefix {
			*key = min(*key, catalog.Home)
			continue
		}
		if !strings.HasPrefix(*key, catalog.Prefix) { // of a program that uses package txn beside SQL
			continue
		}
		*key = mvcc.OwnerOf(*key) // a row stays with its large values
		group, bucket := catalog.BucketOfPrefix(*key)
		if bucket >= catalog.OrderedBucket {
			continue
		}
		if _, known := ranged[group]; !known {
			var err error
			if ranged[group], err = r.e.isRangeSharded(ctx, group); err != nil {
				return err
			}
		}
		if !ranged[group] {
			*key = min(*key, catalog.BucketStart(group, bucket))
		}
	}
	return nil
}

// TablesOf tells the cluster which shards to spread together: those of a table group, and apart from them those of its ordered indexes.
func (splitRules) TablesOf(span meta.Span) (tables [2]uint64) {
	tables[0], _ = tableAt(span.Start)
	if last, start := tableAt(span.End); last != tables[0] && span.End > start {
		tables[1] = last
	}
	return tables
}

// tableAt returns the number by which the cluster knows the table of a key, and the table's first key. The number is 0 outside of rows.
func tableAt(key string) (id uint64, start string) {
	if !strings.HasPrefix(key, catalog.Prefix) {
		return 0, ""
	}
	group, bucket := catalog.BucketOfPrefix(key)
	if bucket >= catalog.OrderedBucket {
		return 2*uint64(group) + 2, catalog.BucketStart(group, catalog.OrderedBucket)
	}
	return 2*uint64(group) + 1, catalog.BucketStart(group, 0)
}

// Middle implements cluster.SplitRules.
func (r splitRules) Middle(ctx context.Context, id meta.ShardID) (string, error) {
	for _, h := range r.e.runner.Client.LedShards() {
		if h.Shard != id {
			continue
		}
		rowKeys, ok, err := h.Recount(ctx)
		if err != nil {
			return "", err
		}
		if !ok {
			return "", fmt.Errorf("query: shard %d or its leader has changed during the search for its middle", id)
		}
		return r.e.middleKey(ctx, h, rowKeys, h.Bytes("", "")/8, false)
	}
	return "", fmt.Errorf("query: this node does not hold the lease of shard %d", id)
}
