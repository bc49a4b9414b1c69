package query

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// With the methods of this file the cluster also merges small shards. The catalog decides which boundaries stay, and not the history of a shard:
// that covers those of earlier releases and of restores, and a dropped table has nothing to release.

// ShardBytes returns the size limit of shards.
func (r splitRules) ShardBytes() int64 { return r.e.shardBytes.Load() }

// Unneeded returns those of the keys at which no shard must start. It keeps the boundaries outside the rows of tables.
func (r splitRules) Unneeded(ctx context.Context, keys []string) (map[string]bool, error) {
	groups := map[string]uint32{} // of the keys that are unneeded so far
	for _, key := range keys {
		if key > catalog.Prefix && strings.HasPrefix(key, catalog.Prefix) {
			groups[key], _ = catalog.BucketOfPrefix(key)
		}
	}
	if len(groups) > 0 {
		if err := r.e.runner.Run(ctx, mergeRulesTx, func(tx *txn.Tx) error { return r.omitCommitted(ctx, tx, groups) }); err != nil {
			return nil, err
		}
	}
	unneeded := map[string]bool{}
	for key := range groups {
		unneeded[key] = true
	}
	return unneeded, nil
}

var mergeRulesTx = txn.TxOptions{Level: txn.Snapshot, Set: true}

// WhileUnneeded calls merge unless a table has come to need one of the keys, or an open transaction has split their groups for a new table. A
// transaction that is about to do so waits for the merge.
func (r splitRules) WhileUnneeded(ctx context.Context, keys []string, merge func() error) error {
	var locks []string
	for _, key := range keys {
		group, _ := catalog.BucketOfPrefix(key)
		locks = append(locks, runner.BucketsLockKey(group))
	}
	locks = slices.Compact(locks)
	return r.e.runner.Run(ctx, mergeRulesTx, func(tx *txn.Tx) error {
		isHeld, err := tx.Lock(ctx, locks, txn.LockOptions{NoWait: true})
		if err != nil || slices.ContainsFunc(locks, func(lock string) bool { return isHeld[lock] }) {
			return err
		}
		// Its snapshot is later than that of tx, so it has the tables of all that held the locks before.
		unneeded, err := r.Unneeded(ctx, keys)
		if err != nil || slices.ContainsFunc(keys, func(key string) bool { return !unneeded[key] }) {
			return err
		}
		return merge()
	})
}

// omitCommitted removes the starts of buckets that have shards of their own. During a restore it also removes the keys of unknown
// groups, which may be about to get their rows.
func (r splitRules) omitCommitted(ctx context.Context, tx *txn.Tx, groups map[string]uint32) error {
	isRestoring, err := archive.IsRestoring(ctx, tx)
	if err != nil {
		return err
	}
	buckets := map[uint32]int{} // see ownShards, for each group of the loaded databases
	loaded := map[uint32]bool{}
	for _, group := range slices.Compact(slices.SortedStableFunc(maps.Values(groups), cmp.Compare)) {
		root, err := catalog.Owner(ctx, tx, group)
		if err != nil {
			return err
		}
		if root == nil || loaded[root.ID()] {
			continue
		}
		loaded[root.ID()] = true
		if r.databases[root.ID()] == nil {
			r.databases[root.ID()] = r.e.databaseOf(root)
		}
		schema, err := r.databases[root.ID()].SchemaFor(ctx, tx)
		if sqlstate.Of(err) == sqlstate.UndefinedDatabase {
			continue
		} else if err != nil {
			return err
		}
		for t := range schema.AllTables() {
			if buckets[t.Group.ID] == 0 {
				buckets[t.Group.ID] = r.ownShards(t.Group, t.AutoSharded)
			}
			if m := t.Moving; m != nil && buckets[m.Group.ID] == 0 {
				buckets[m.Group.ID] = r.ownShards(m.Group, m.AutoSharded)
			}
		}
	}
	maps.DeleteFunc(r.databases, func(id uint32, _ *database) bool { return !loaded[id] })
	maps.DeleteFunc(groups, func(key string, group uint32) bool {
		count, isKnown := buckets[group]
		_, bucket := catalog.BucketOfPrefix(key)
		return (bucket < count && key == catalog.BucketStart(group, bucket)) || (isRestoring && !isKnown)
	})
	return nil
}

// ownShards returns how many buckets of a table's group keep shards of their own: all if their number was named, and otherwise none. The
// catalog does not tell whether the default number was named, but then each bucket has its shard.
func (r splitRules) ownShards(g catalog.Group, isAutoSharded bool) int {
	isHashedByUser := g.Method == catalog.Hash && !isAutoSharded
	if r.e.runner.Buckets > 0 || (isHashedByUser && (g.Buckets != catalog.DefaultBuckets || r.e.runner.IsSplit(g))) {
		return g.Buckets
	}
	return 0
}
