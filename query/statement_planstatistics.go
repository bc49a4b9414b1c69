package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// A plan depends on the statistics of its own tables, so it outlives an ANALYZE of others.

// fitsStatistics reports whether the optimizer would get the same input from other statistics, which may be nil.
func (c *compiled) fitsStatistics(now *catalog.AllStatistics) bool {
	old := c.statistics
	if old == now || old == nil || now == nil {
		return old == now
	}
	if old.Alone != now.Alone || (len(old.Tables) == 0) != (len(now.Tables) == 0) { // without any statistics it plans by rules
		return false
	}
	for _, t := range c.tables {
		if now.Lacks(t) || old.Tables[t.ID] != now.Tables[t.ID] || !slices.Equal(old.Divided[t.Group.ID], now.Divided[t.Group.ID]) {
			return false
		}
	}
	return true
}

// chooseStatistics gives a bound statement the statistics of its tables, and reads those that the node has not used yet.
func (st *statement) chooseStatistics(ctx context.Context, c *compiled) {
	st.statistics = st.session.db.StatisticsFor(ctx, st.statistics, c.tables)
	c.statistics = statisticsOfTables(st.statistics, c.tables)
}

// maxKeptStatistics is the number of tables up to which a plan keeps the statistics of all, which saves it a copy.
const maxKeptStatistics = 32

// statisticsOfTables returns the statistics for a plan of some tables. Otherwise each cached plan could keep another epoch of all
// statistics in memory.
func statisticsOfTables(all *catalog.AllStatistics, tables []*catalog.Table) *catalog.AllStatistics {
	if all == nil || len(all.Tables) <= maxKeptStatistics {
		return all
	}
	own := *all
	own.Tables = map[uint32]*catalog.Statistics{0: nil} // no table has this ID; an empty map would mean that none was analyzed
	for _, t := range tables {
		own.Tables[t.ID] = all.Tables[t.ID]
	}
	return &own
}
