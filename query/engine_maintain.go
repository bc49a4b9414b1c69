package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/advisory"
	"github.com/phantomdb/phantomdb/query/internal/analyze"
	"github.com/phantomdb/phantomdb/query/internal/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/lockwait"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// Maintain runs background maintenance. The node calls it every few seconds: see Options.Tended. On the
// leaseholder of the catalog it removes the rows of dropped tables, temporary tables whose session has ended, old notifications, and
// the unfinished index builds of dead nodes. It also splits the shards that this node leads and that are larger than bytes.
// Before format 4 it does not divide a bucket of a hash-sharded table. Each node removes the gates of table locks that
// have outlived their holders.
func (e *Engine) Maintain(ctx context.Context, bytes int64) error {
	for _, d := range e.openDatabases() {
		if err := d.Locks.Sweep(ctx); err != nil {
			return err
		}
	}
	list := e.runner.Client.LedShards()
	if slices.ContainsFunc(list, func(h txn.LedShard) bool { return h.Span.Contains(catalog.Home) }) {
		impatient := lockwait.WithTimeout(ctx, maintenancePatience)
		if err := errors.Join(unlessBusy(e.sweepTemporary(impatient)), unlessBusy(e.abandonDeadBuilds(impatient)), e.notifications.Sweep(ctx)); err != nil {
			return err
		}
		e.runner.SweepByRanges(ctx)
	}
	for _, h := range list {
		if h.Bytes(h.Span.Start, h.Span.End) <= bytes {
			continue
		}
		at, err := e.middleKey(ctx, h, e.runner.SupportsFormat(meta.FormatDividedBuckets))
		if err != nil {
			return err
		}
		if at == "" {
			continue
		}
		if _, err := e.runner.Node.Split(ctx, at); err != nil {
			return fmt.Errorf("query: shard %d has grown beyond %d bytes: %w", h.Shard, bytes, err)
		}
	}
	return nil
}

// maintenancePatience is how long Maintain waits for a lock of a client's transaction.
const maintenancePatience = time.Second

// unlessBusy returns err, or nil if maintenancePatience has run out: the next call of Maintain tries again.
func unlessBusy(err error) error {
	if sqlstate.Of(err) == sqlstate.LockNotAvailable {
		return nil
	}
	return err
}

// RefreshStatistics analyzes some of the tables that this node's sessions have changed much, or have read without statistics. The node
// calls it every few seconds.
func (e *Engine) RefreshStatistics(ctx context.Context) (err error) {
	for _, d := range e.openDatabases() {
		if failure := analyze.Refresh(ctx, e.runner, d.Database, &d.counters); sqlstate.Of(failure) != sqlstate.UndefinedDatabase {
			err = errors.Join(err, failure)
		}
	}
	return err
}

// KeepLeases renews the node's leases of the catalog and of sequences while its sessions use them, until ctx ends. Without it statements do
// that, at the cost of some round trips.
func (e *Engine) KeepLeases(ctx context.Context) {
	var sequences sync.WaitGroup
	defer sequences.Wait()
	sequences.Go(func() { e.sequences.Keep(ctx) })
	e.cluster.KeepLeases(ctx, func() (all []*catalogcache.Database) {
		for _, d := range e.openDatabases() {
			all = append(all, d.Database)
		}
		return all
	})
}

// middleKey returns the key at which a shard can be halved, and "" if there is none. With dividesBuckets that may be inside a hash bucket,
// if no boundary between buckets will do.
func (e *Engine) middleKey(ctx context.Context, h txn.LedShard, dividesBuckets bool) (string, error) {
	var err error
	at, ok := splitKey(h.Span, h.Bytes, func(group uint32) (ranged bool) {
		ranged, err = e.isRangeSharded(ctx, group)
		return ranged
	})
	if err == nil && !ok && dividesBuckets {
		at, ok = splitKey(h.Span, h.Bytes, func(uint32) bool { return true })
	}
	if err != nil || !ok {
		return "", err
	}
	return at, nil
}

// maxSplitKeyBytes bounds the length of split keys. Rows that only differ after so many bytes are not split.
const maxSplitKeyBytes = 256

// splitKey returns a key that splits a span into halves of about the same size: the start of a bucket, or any key in a
// group for which isRanged returns true. It returns false if no key leaves at least an eighth on each side. size returns
// the bytes between two keys.
func splitKey(span meta.Span, size func(start, end string) int64, isRanged func(group uint32) bool) (string, bool) {
	total := size(span.Start, span.End)
	below := func(key string) int64 {
		if key <= span.Start {
			return 0
		}
		return size(span.Start, key)
	}
	key := []byte(nil)
	for len(key) < maxSplitKeyBytes && below(string(key)) < total*7/16 {
		// Find the greatest next key byte that leaves at most half of the span's data below the key.
		next := sort.Search(256, func(b int) bool { return below(string(append(key, byte(b)))) > total/2 })
		key = append(key, byte(max(next-1, 0)))
	}
	at := max(string(key), catalog.BucketStart(0, 0))
	if group, bucket := catalog.BucketOfPrefix(at); !isRanged(group) {
		at = catalog.BucketStart(group, bucket)
		if after := catalog.BucketStart(group, bucket+1); total/2-below(at) > below(after)-total/2 {
			at = after
		}
	}
	return at, below(at) > total/8 && below(at) < total*7/8 && (span.End == "" || at < span.End)
}

// isRangeSharded reports whether a group is sharded by range, so that it may be split at any key.
func (e *Engine) isRangeSharded(ctx context.Context, group uint32) (ranged bool, err error) {
	err = e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		root, err := catalog.Owner(ctx, tx, group)
		if err != nil || root == nil {
			return err
		}
		s, err := root.Load(ctx, tx, e.databaseOf(root).SchemaOfVersion)
		if errors.Is(err, catalog.ErrDropped) {
			return nil
		}
		if err != nil {
			return err
		}
		for t := range s.AllTables() {
			ranged = ranged || t.Group.ID == group && t.Group.Method == catalog.Range
		}
		return nil
	})
	return ranged, err
}

// abandonDeadBuilds undoes the index and primary key builds whose nodes have died.
func (e *Engine) abandonDeadBuilds(ctx context.Context) error {
	var dead []catalog.Build
	err := e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		dead = nil
		list, err := catalog.Builds(ctx, tx)
		view, _ := e.runner.Node.View()
		for i := 0; err == nil && i < len(list); i++ {
			var ended bool
			if ended, err = e.advisory.IsDead(ctx, tx, view, advisory.Owner{Node: list[i].Node, Epoch: list[i].Epoch}); ended {
				dead = append(dead, list[i])
			}
		}
		return err
	})
	for i := 0; err == nil && i < len(dead); i++ {
		db := e.databaseOf(catalog.RootOf(dead[i].Database))
		err = db.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) error { return schema.AbandonBuild(tx, dead[i].ID) })
		if sqlstate.Of(err) == sqlstate.UndefinedDatabase {
			err = e.runner.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return catalog.EndBuild(tx, dead[i].ID) })
		}
	}
	return err
}

// sweepTemporary drops the temporary tables of sessions that have ended without doing so, as when their node has died.
func (e *Engine) sweepTemporary(ctx context.Context) error {
	found := map[*catalog.Root][]int64{}
	err := e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		clear(found)
		dir, err := catalog.LoadDirectory(ctx, tx, nil)
		if err != nil {
			return err
		}
		for _, db := range dir.Databases {
			root := db.Root()
			public, err := root.TemporaryNamespaces(ctx, tx)
			if err == nil {
				found[root], err = root.PrivateTokens(ctx, tx)
			}
			if err != nil {
				return err
			}
			for _, n := range public {
				found[root] = append(found[root], n.Temporary)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for root, list := range found {
		for _, token := range list {
			alive, err := e.advisory.IsTemporaryLocked(ctx, token)
			if err == nil && !alive {
				err = e.dropTemporarySchema(ctx, e.databaseOf(root), token)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
