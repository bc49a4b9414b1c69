package catalogcache

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

const (
	// statisticsAge is how long a node uses its statistics before it looks for newer ones.
	statisticsAge = 10 * time.Second
	// statisticsTimeout is how long a statement waits for newer statistics.
	statisticsTimeout = time.Second
)

// LastStatistics returns the latest statistics that the node has read, nil if there are none.
func (d *Database) LastStatistics() *catalog.AllStatistics {
	return d.latestStatistics.Load()
}

// Statistics returns the statistics for the planner, nil if there are none. Once in statisticsAge a caller loads newer
// ones, which other nodes may have stored. If that fails, it uses the old ones. They may lack any table: see StatisticsFor.
func (d *Database) Statistics(ctx context.Context) *catalog.AllStatistics {
	d.refreshStatistics(ctx, 0)
	return d.latestStatistics.Load()
}

// refreshStatistics loads newer statistics if they are due within some time.
func (d *Database) refreshStatistics(ctx context.Context, within time.Duration) {
	now, due := d.runner.Client.ClusterTime().UnixNano(), d.statisticsDue.Load()
	if now+int64(within) >= due && d.statisticsDue.CompareAndSwap(due, now+int64(statisticsAge)) {
		isFirst := d.latestStatistics.Load() == nil
		d.loadStatistics(ctx, txn.TxOptions{Followers: true, Background: true}, nil, false)
		// A follower's snapshot may be older than a database that was just restored with its statistics.
		if loaded := d.latestStatistics.Load(); isFirst && loaded != nil && loaded.Epoch == 0 && d.root != catalog.First {
			d.loadStatistics(ctx, txn.TxOptions{ReadOnly: true, Background: true}, nil, false)
		}
	}
}

// CatchUpStatistics loads the statistics if another node has a later epoch, so that its work gets the same plans here. Only the first
// caller with an epoch does.
func (d *Database) CatchUpStatistics(ctx context.Context, epoch uint64) {
	known, asked := d.latestStatistics.Load(), d.askedStatistics.Load()
	if (known == nil || known.Epoch < epoch) && asked < epoch && d.askedStatistics.CompareAndSwap(asked, epoch) {
		d.loadStatistics(ctx, txn.TxOptions{ReadOnly: true}, nil, false)
	}
}

// ReloadStatistics returns the latest statistics, with those of some tables. If it cannot read them soon, it returns the cached ones.
func (d *Database) ReloadStatistics(ctx context.Context, tables []*catalog.Table) *catalog.AllStatistics {
	d.loadStatistics(ctx, txn.TxOptions{ReadOnly: true, Background: true}, tables, false)
	return d.LastStatistics()
}

// StatisticsFor returns known, or statistics that also have some tables if it lacks them. It decodes those of the tables. A node thus pays for
// a table's statistics at their first use.
func (d *Database) StatisticsFor(ctx context.Context, known *catalog.AllStatistics, tables []*catalog.Table) *catalog.AllStatistics {
	if known == nil {
		return nil
	}
	if slices.ContainsFunc(tables, known.Lacks) {
		known = d.completeStatistics(ctx, tables, false)
	}
	for _, t := range tables {
		_ = known.Tables[t.ID].Decode() // the planner guesses for a column without statistics
	}
	return known
}

// AnalyzedRows returns the number of rows in the statistics of a table, 0 if it has none.
func (d *Database) AnalyzedRows(ctx context.Context, t *catalog.Table) int64 {
	if all := d.StatisticsFor(ctx, d.Statistics(ctx), []*catalog.Table{t}); all != nil && all.Tables[t.ID] != nil {
		return all.Tables[t.ID].Rows
	}
	return 0
}

// RowCounts returns statistics of all tables, of which only the numbers of rows may be used. They are nil if the node has read none.
func (d *Database) RowCounts(ctx context.Context) *catalog.AllStatistics {
	if known := d.latestStatistics.Load(); known == nil || !known.Partial {
		return known
	}
	return d.completeStatistics(ctx, nil, true)
}

// completeStatistics reads the statistics of some tables, or of all. It asks the leaseholder only if the node's replica is behind. After a
// failure, statements plan without them for statisticsAge, rather than wait again.
func (d *Database) completeStatistics(ctx context.Context, tables []*catalog.Table, all bool) *catalog.AllStatistics {
	known := d.latestStatistics.Load()
	for _, o := range []txn.TxOptions{{Followers: true, Background: true}, {ReadOnly: true, Background: true}} {
		now := d.runner.Client.ClusterTime()
		isComplete := !known.Partial || (!all && !slices.ContainsFunc(tables, known.Lacks))
		if isComplete || now.UnixNano() < d.statisticsPause.Load() {
			break
		}
		if next := d.loadStatistics(ctx, o, tables, all); next != nil {
			known = next
		} else if ctx.Err() == nil {
			d.statisticsPause.Store(now.Add(statisticsAge).UnixNano())
		}
	}
	return known
}

// loadStatistics caches and returns the result of catalog.Root.UpdateStatistics. It returns nil if it cannot read that soon.
func (d *Database) loadStatistics(ctx context.Context, o txn.TxOptions, wanted []*catalog.Table, all bool) *catalog.AllStatistics {
	ctx, cancel := context.WithTimeout(ctx, statisticsTimeout)
	defer cancel()
	var next *catalog.AllStatistics
	err := d.runner.Client.Run(ctx, o, func(tx *txn.Tx) (err error) {
		next, err = d.Root().UpdateStatistics(ctx, tx, d.latestStatistics.Load(), wanted, all)
		return err
	})
	if err != nil {
		return nil
	}
	return d.AdoptStatistics(next)
}

// AdoptStatistics caches statistics if they are newer than the cached ones, or adds the tables that those lack. It also records whether the
// cluster has a single node, and which buckets are divided. It returns the cached statistics.
func (d *Database) AdoptStatistics(c *catalog.AllStatistics) *catalog.AllStatistics {
	alone, divided := d.runner.IsSingleNode(), d.runner.DividedGroups()
	for {
		old := d.latestStatistics.Load()
		next := laterStatistics(old, c)
		if next == old && old.Alone == alone && maps.EqualFunc(old.Divided, divided, slices.Equal) {
			return old
		}
		adopted := &catalog.AllStatistics{Epoch: next.Epoch, Tables: next.Tables, Partial: next.Partial, Alone: alone, Divided: divided}
		if d.latestStatistics.CompareAndSwap(old, adopted) {
			return adopted
		}
	}
}

// laterStatistics returns the statistics with the later epoch, or what both know of the same one. old may be nil.
func laterStatistics(old, c *catalog.AllStatistics) *catalog.AllStatistics {
	switch {
	case old == nil || old.Epoch < c.Epoch:
		return c
	case old == c || old.Epoch > c.Epoch || !old.Partial:
		return old
	case !c.Partial:
		return c
	}
	both := *c
	both.Tables = maps.Clone(c.Tables)
	for id, s := range old.Tables {
		if s != nil { // cached plans have these. UpdateStatistics may have dropped the others on purpose
			both.Tables[id] = s
		}
	}
	return &both
}
