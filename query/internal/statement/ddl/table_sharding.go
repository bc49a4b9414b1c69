package ddl

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// setSharding gives a new definition of a table the sharding of the statement's SHARD BY, or the default.
func (ch *Change) setSharding(t *catalog.Table) error {
	buckets := cmp.Or(ch.shardBy.Buckets, ch.Runner.Buckets, catalog.DefaultBuckets)
	switch by := ch.shardBy.By; {
	case by == "range":
		t.SetSharding(catalog.Range, 1, nil)
	case by == "reference":
		t.SetSharding(catalog.Reference, 1, nil)
	case by == "hash":
		shard := make([]int, len(ch.shardBy.Columns))
		for i, name := range ch.shardBy.Columns {
			if shard[i] = t.Column(name); shard[i] < 0 {
				return sqlstate.New(sqlstate.UndefinedColumn, "column %q named in SHARD BY does not exist", name)
			}
		}
		t.SetSharding(catalog.Hash, buckets, shard)
	case ch.Runner.Buckets == 0:
		t.SetAutoSharding()
	default:
		t.SetSharding(catalog.Hash, buckets, t.DefaultShardKey())
	}
	return t.CheckShardKey(t.Shard)
}

// createSharded adds a new table to the catalog, sharded as setSharding says. By default a partition has the SHARD BY of its parent.
func (ch *Change) createSharded(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table) (*catalog.Table, error) {
	if err := ch.setSharding(t); err != nil {
		return nil, err
	}
	if parent := schema.PartitionParent(t); parent != nil && ch.shardBy.By == "" && !parent.AutoSharded && parent.HasPrimaryKey() == t.HasPrimaryKey() {
		t.SetSharding(parent.Group.Method, parent.Group.Buckets, t.ColumnsOf(parent, parent.Shard))
	}
	t.Access = ch.newAccess(schema, catalog.TableObject, t.SchemaName())
	created, _, err := schema.Create(tx, t, t.Group.Method, t.Group.Buckets, t.Shard)
	return created, err
}

// reshard applies the SHARD BY of an ALTER TABLE, if it has one, to t, the new definition of old. It reports whether the rows must move.
func (ch *Change) reshard(old, t *catalog.Table) (moves bool, err error) {
	if ch.shardBy.By == "" {
		return false, nil
	}
	if err := ch.setSharding(t); err != nil {
		return false, err
	}
	if slices.Equal(t.Key, old.Key) && t.Group.Method == old.Group.Method && t.Group.Buckets == old.Group.Buckets && slices.Equal(t.Shard, old.Shard) &&
		(t.AutoSharded == old.AutoSharded || t.Group.Method != catalog.Hash) {
		t.Group = old.Group
		return false, nil
	}
	return true, nil
}

// createShards makes sure that shards cover the keys of t. Each bucket gets its own if their number was named, or if t replaces a table old
// that had them. old is nil for a new table.
func (ch *Change) createShards(ctx context.Context, t, old *catalog.Table) error {
	perBucket := ch.shardBy.Buckets+ch.Runner.Buckets > 0
	if old != nil && ch.shardBy.By == "" {
		perBucket = old.Group.Buckets == t.Group.Buckets && ch.Runner.IsSplit(old.Group)
	}
	perBucket = perBucket && (!t.AutoSharded || t.Group.Buckets > 1)
	if tx := ch.Host.Tx(); tx != nil && perBucket { // or its empty shards would merge before the commit
		if _, err := tx.Lock(ctx, []string{runner.BucketsLockKey(t.Group.ID)}, txn.LockOptions{Shared: true}); err != nil {
			return err
		}
	}
	return ch.Runner.CreateGroupShards(ctx, t.Group, perBucket)
}
