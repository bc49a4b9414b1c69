package bulk_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A loadFixture is an empty table with an index, on a single node.
type loadFixture struct {
	testnodes.Node
	table *catalog.Table
}

func newLoadFixture(t *testing.T) loadFixture {
	_, nodes := testnodes.StartRunners(t, 1, nil)
	return loadFixture{nodes[0], nodes[0].CreateTable(t, "create table t (k int primary key, v int)", "create index on_v on t (v)")}
}

func rowsOf(keys []int64) (rows [][]value.Value) {
	for _, k := range keys {
		rows = append(rows, []value.Value{value.NewInt(value.Int4, k), value.NewInt(value.Int4, -k)})
	}
	return rows
}

// load begins a load, and passes it the rows with the keys.
func (f loadFixture) load(t *testing.T, keys ...int64) *bulk.Load {
	t.Helper()
	l, err := bulk.Begin(t.Context(), f.Runner, f.Database, f.table, "COPY t")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Abandon(t.Context()) }) // the test checks the errors that matter
	require.NoError(t, l.Rows.Write(rowsOf(keys)))
	return l
}

// insert writes rows as an ordinary INSERT does.
func (f loadFixture) insert(t *testing.T, keys ...int64) {
	t.Helper()
	f.Commit(t, func(tx *txn.Tx) error {
		return rowwriter.New(f.Runner).PutRows(t.Context(), tx, f.table, rowsOf(keys))
	})
}

// requireOnly checks that the node stores the rows with the keys and their index entries in the current table, and nothing else.
func (f loadFixture) requireOnly(t *testing.T, keys ...int64) {
	t.Helper()
	f.SweepByRows(t.Context())
	table, want := f.Schema(t).Table("t"), map[string]string{}
	for _, row := range rowsOf(keys) {
		for _, e := range table.Entries(row) {
			want[e.Key] = string(e.Value)
		}
	}
	require.Equal(t, want, f.Stored(t))
}

// isEmpty reports whether queries see no rows in the table.
func (f loadFixture) isEmpty(t *testing.T) bool {
	t.Helper()
	empty, err := bulk.CanLoad(t.Context(), f.Runner, f.Schema(t).Table("t"))
	require.NoError(t, err)
	return empty
}

func TestRowsAreInvisibleUntilPublished(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newLoadFixture(t)
		l := f.load(t, 3, 1, 2)
		require.NoError(t, l.Rows.Finish())
		require.NotEmpty(t, f.Stored(t))
		require.True(t, f.isEmpty(t))
		require.NoError(t, l.Publish(t.Context(), nil))
		require.False(t, f.isEmpty(t))
		require.NoError(t, l.Abandon(t.Context()), "it has no effect now")
		f.requireOnly(t, 1, 2, 3)
	})
}

func TestLoadOfCanceledStatementLeavesNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newLoadFixture(t)
		l := f.load(t, 1, 2, 3)
		require.NoError(t, l.Rows.Finish())
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		require.NoError(t, l.Abandon(canceled))
		require.Empty(t, f.Stored(t))
	})
}

func TestPublishKeepsRowsOfOtherWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newLoadFixture(t)
		first, second := f.load(t, 1, 2), f.load(t, 3, 4)
		f.insert(t, 5)
		require.NoError(t, second.Publish(t.Context(), nil))
		require.NoError(t, first.Publish(t.Context(), nil))
		f.requireOnly(t, 1, 2, 3, 4, 5)
	})
}

func TestDuplicateKeyFailsWholeLoad(t *testing.T) {
	for name, keys := range map[string][]int64{"within the load": {1, 2, 1}, "of another writer": {1, 2, 9}} {
		virtualtime.Run(t, name, func(t *testing.T) {
			f := newLoadFixture(t)
			l := f.load(t, keys...)
			f.insert(t, 9)
			require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(l.Publish(t.Context(), nil)))
			_ = l.Abandon(t.Context()) // it may repeat the error
			f.requireOnly(t, 9)
		})
	}
}

func TestLoadFailsIfTableGetsIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newLoadFixture(t)
		l := f.load(t, 1, 2)
		require.NoError(t, f.Database.Alter(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) error {
			next := schema.Table("t").Copy()
			next.AddIndex(catalog.Index{Name: "late", Columns: []int{1, 0}})
			_, err := schema.Alter(tx, schema.Table("t"), next)
			return err
		}))
		require.Equal(t, sqlstate.ObjectInUse, sqlstate.Of(l.Publish(t.Context(), nil)))
		require.NoError(t, l.Abandon(t.Context()))
		f.requireOnly(t)
	})
}

func TestExpiredLoadIsNeverPublished(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newLoadFixture(t)
		l := f.load(t, 1, 2)
		require.NoError(t, l.Rows.Finish())
		f.SweepByRows(t.Context())
		require.NotEmpty(t, f.Stored(t), "a sweep spares a running load")
		f.Commit(t, func(tx *txn.Tx) error { // as if the load's node had stopped renewing it
			hidden, err := f.table.WithID(f.Schema(t).Next - 1) // the last ID that was reserved
			require.NoError(t, err)
			return catalog.ExtendLoad(tx, hidden, time.Now().Add(-time.Second))
		})
		f.SweepByRows(t.Context())
		require.Equal(t, sqlstate.QueryCanceled, sqlstate.Of(l.Publish(t.Context(), nil)))
		f.requireOnly(t)
	})
}

func TestPendingLoadSharesOutcomeOfTransaction(t *testing.T) {
	for name, want := range map[string][]int64{"commit": {1, 2, 3}, "rollback": nil} {
		virtualtime.Run(t, name, func(t *testing.T) {
			f, ctx := newLoadFixture(t), t.Context()
			var pending bulk.Pending
			require.NoError(t, pending.Keep(f.load(t, 1, 3)))
			l := pending.Find(f.table) // a second statement adds to it
			l.BeginRows(ctx, "COPY t")
			require.NoError(t, l.Rows.Write(rowsOf([]int64{2})))
			require.NoError(t, pending.Keep(l))

			rollback := errors.New("rollback")
			err := f.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				require.NoError(t, pending.WriteIn(ctx, tx))
				if want == nil {
					return rollback
				}
				return nil
			})
			require.Equal(t, want == nil, err != nil, "%v", err)
			require.True(t, pending.IsEmpty())
			f.requireOnly(t, want...)
		})
	}
}

func TestBlockWriterReportsFailureOfWrite(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f, failure := newLoadFixture(t), errors.New("disk full")
		w := bulk.NewBlockWriter(t.Context(), f.Runner, "COPY t", false, func(context.Context, []txn.Row) error { return failure })
		w.Add([]byte(f.table.RowKey(rowsOf([]int64{1})[0])), nil)
		require.ErrorIs(t, w.Finish(), failure)
		require.ErrorIs(t, w.Abort(), failure)
	})
}
