package analyze_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/statement/analyze"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// countInserts counts rows as a committed INSERT does.
func countInserts(counters *monitor.DatabaseCounters, t *catalog.Table, rows int) {
	var changes monitor.PendingChanges
	changes.Add(t, "INSERT", rows)
	counters.EndChanges(&changes, true)
}

// The counters claim so many rows that one of the two buckets is the sample.
func TestLargeTableIsSampled(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, table := start(t)
		n, counters := nodes[0], new(monitor.DatabaseCounters)
		countInserts(counters, table, 400_000)
		require.NoError(t, analyze.Refresh(t.Context(), n.Runner, n.Database, counters))
		sampled := 0
		first, end := table.Span(0)
		for key := range n.Stored(t) {
			if key >= first && key < end {
				sampled++
			}
		}
		got := stored(t, n).Tables[table.ID]
		require.NotEqual(t, rowCount, 2*sampled, "the test could not tell a sample from the whole table")
		require.EqualValues(t, 2*sampled, got.Rows)
		require.InEpsilon(t, got.Rows, got.Columns[0].Distinct, 0.05, "the values of a key stay distinct")
		require.EqualValues(t, 3, got.Columns[1].Distinct, "frequent values are all in the sample")
		require.InDelta(t, 0.25, got.Columns[1].Nulls, 0.1)
	})
}

func TestRefreshLooksOnlyAtChangedTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, table := start(t)
		n, counters := nodes[0], new(monitor.DatabaseCounters)
		refresh := func() { require.NoError(t, analyze.Refresh(t.Context(), n.Runner, n.Database, counters)) }
		version := n.Schema(t).Version
		countInserts(counters, table, 1)
		refresh()
		require.Empty(t, counters.TakeChanged(version))
		countInserts(counters, table, rowCount)
		refresh()
		require.EqualValues(t, rowCount, stored(t, n).Tables[table.ID].Rows)
		refresh()
		require.Empty(t, counters.TakeChanged(version))
		require.Len(t, counters.TakeChanged(version+1), 1, "DDL may have changed any table")
	})
}

// Analyses can overlap, and the counters of a table can be removed during one.
func TestChangesSinceAnalysisAreNeverNegative(t *testing.T) {
	table, counters := &catalog.Table{ID: 1}, new(monitor.DatabaseCounters)
	use := func() monitor.TableUse { return counters.Use(table) }
	countInserts(counters, table, 100)
	early := use().Total
	countInserts(counters, table, 10)
	counters.NoteAnalyzed(table, use().Total, false)
	counters.NoteAnalyzed(table, early, true)
	require.Zero(t, use().Rows())
	counters.Clear()
	counters.NoteAnalyzed(table, early, true)
	require.Zero(t, use().Rows())
	counters.Forget(system.TableOID(table))
	countInserts(counters, table, 1)
	counters.NoteAnalyzed(table, early, true)
	require.EqualValues(t, 1, use().Rows())
}

// No part of an ordered table is a random sample, so all of it is read, and one row in four is counted.
func TestRowsOfOrderedTableAreSampled(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, hashed := start(t)
		n, counters := nodes[0], new(monitor.DatabaseCounters)
		var table *catalog.Table
		require.NoError(t, n.Database.Change(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) (err error) {
			ordered := hashed.Copy()
			ordered.Name, ordered.Indexes = "ordered", nil
			table, _, err = schema.Create(tx, ordered, catalog.Range, 1, nil)
			return err
		}))
		n.Commit(t, func(tx *txn.Tx) error { return rowwriter.New(n.Runner).CopyTable(t.Context(), tx, tx, hashed, table) })
		countInserts(counters, table, 120_000)
		require.NoError(t, analyze.Refresh(t.Context(), n.Runner, n.Database, counters))
		got := stored(t, n).Tables[table.ID]
		require.EqualValues(t, rowCount, got.Rows)
		require.NotEqual(t, 0.25, got.Columns[1].Nulls, "all rows were counted")
		require.InDelta(t, 0.25, got.Columns[1].Nulls, 0.1)
		require.InEpsilon(t, rowCount, got.Columns[0].Distinct, 0.05)
		require.EqualValues(t, 3, got.Columns[1].Distinct)
	})
}

// All nodes change a table all the time. Together they analyze it about once a minute.
func TestNodesShareTheirAnalyses(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, table := startNodes(t, 3)
		counters := make([]monitor.DatabaseCounters, len(nodes))
		// run returns the number of analyses, each of which finds another number of rows.
		next := int64(rowCount)
		run := func(minutes int) uint64 {
			before := stored(t, nodes[0]).Epoch
			for range 6 * minutes {
				next++
				nodes[0].Commit(t, func(tx *txn.Tx) error {
					return rowwriter.New(nodes[0].Runner).PutRows(t.Context(), tx, table, [][]value.Value{{value.NewInt(value.Int4, next), {}}})
				})
				var work sync.WaitGroup
				for i, n := range nodes {
					var changes monitor.PendingChanges
					changes.Add(table, "UPDATE", rowCount)
					counters[i].EndChanges(&changes, true)
					work.Go(func() { assert.NoError(t, analyze.Refresh(t.Context(), n.Runner, n.Database, &counters[i])) })
				}
				work.Wait()
				time.Sleep(10 * time.Second)
			}
			return stored(t, nodes[0]).Epoch - before
		}
		run(1)
		require.InDelta(t, 3, run(3), 1)
	})
}
