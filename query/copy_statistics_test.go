package query_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// bootAnalyzed boots a node. analyze runs ANALYZE of table t, and reports whether
// that has scanned the table.
func bootAnalyzed(t *testing.T) (e *query.Engine, analyze func() (s *catalog.Statistics, scanned bool)) {
	var scans atomic.Int64
	e = bootWith(t, 1, 2, func(*cluster.Options) {}, func(o *txn.Options) {
		scan := o.Programs["query.analyze"]
		o.Programs["query.analyze"] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
			scans.Add(1)
			return scan(ctx, rows, arg)
		}
	}).Engines[0]
	return e, func() (*catalog.Statistics, bool) {
		scans.Store(0)
		play(t, e.Session(), []step{{"analyze t", nil}})
		return e.Statistics(t.Context(), "t"), scans.Load() > 0
	}
}

// loadWide loads enough bytes for each bucket to have an ingested block.
const loadWide = "insert into t select i, nullif(i % 7, 0), repeat('x', 250) || i % 3 from generate_series(1, 4500) i"

func TestAnalyzeAfterLoadReadsNoRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, analyze := bootAnalyzed(t)
		s := e.Session()
		play(t, s, []step{{"create table t (a int primary key, b numeric, c text)", nil}, {"create index on t (b)", nil}, {loadWide, nil}})
		loaded, scanned := analyze()
		require.False(t, scanned)
		read, scanned := analyze()
		require.True(t, scanned)
		require.Equal(t, read, loaded)

		play(t, s, []step{{"drop table t", nil}, {"create table t (a int, b int, c text)", nil}, {loadWide, nil}, {"alter table t add primary key (a)", nil}})
		loaded, scanned = analyze()
		require.False(t, scanned, "as in a restore")
		read, _ = analyze()
		for c := range read.Columns {
			require.Equal(t, read.Columns[c].Distinct, loaded.Columns[c].Distinct)
			require.InDelta(t, read.Columns[c].Nulls, loaded.Columns[c].Nulls, 0)
		}
	})
}

func TestAnalyzeSeesChangesSinceLoad(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		e, analyze := bootAnalyzed(t)
		s := e.Session()
		for _, changes := range [][]step{
			{{"update t set b = 100 where a = 7", nil}},
			{{"delete from t where a = 7", nil}},
			{{"insert into t values (0)", nil}},
			{{"delete from t where a = 7", nil}, {"insert into t values (7, 7)", nil}},
			{{"alter table t add d int default 1", nil}},
			{{"delete from t where a = 7", nil}, {"alter table t add primary key (a)", nil}},
		} {
			play(t, s, append([]step{{"drop table if exists t", nil}, {"create table t (a int, b int, c text)", nil}, {loadWide, nil}}, changes...))
			_, scanned := analyze()
			require.True(t, scanned, changes)
		}
		for _, c := range []struct {
			sql    string
			beside []step
			rows   int64
		}{
			{"copy t from stdin", nil, 4_100},
			{"copy t from stdin", []step{{"insert into t values (-1)", nil}}, 4_101},
		} {
			play(t, s, []step{{"drop table t", nil}, {"create table t (a int)", nil}})
			require.NoError(t, copyBeside(t, s, c.sql, e.Session(), c.beside))
			statistics, scanned := analyze()
			require.Equal(t, c.beside != nil, scanned, c)
			require.Equal(t, c.rows, statistics.Rows, c)
		}
	})
}

func TestLoadKeepsNoSampleThatExceedsItsMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, analyze := bootAnalyzed(t)
		e.KeepSorted(4 << 20)
		play(t, e.Session(), []step{{"create table t (a int, b int, c text)", nil}, {loadWide, nil}})
		statistics, scanned := analyze()
		require.True(t, scanned)
		require.EqualValues(t, 4_500, statistics.Rows)
	})
}
