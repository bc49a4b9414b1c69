package sqltest

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Table returns the committed definition of a table.
func (w *Cluster) Table(t *testing.T, name string) (found *catalog.Table) {
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		schema, err := catalog.Load(t.Context(), tx, nil)
		if err == nil {
			found = schema.Table(name)
		}
		return err
	}))
	return found
}

// CheckKeys returns the number of keys of all tables. It fails the test unless all indexes match the rows.
func (w *Cluster) CheckKeys(t testing.TB) (keys int) {
	t.Helper()
	return w.CheckKeysOutside(t, nil)
}

// CheckKeysOutside is CheckKeys for the keys that are in none of some spans.
func (w *Cluster) CheckKeysOutside(t testing.TB, ignored []meta.Span) (keys int) {
	t.Helper()
	ctx := t.Context()
	var wrong map[string]int // how many entries are missing, or belong to no row
	err := w.Clients[0].Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		wrong = map[string]int{}
		if err := EachRow(ctx, tx, func(table *catalog.Table, values []value.Value) error {
			list, err := entries(ctx, tx, table, values)
			for _, e := range list {
				if e.Key != "" {
					wrong[e.Key]--
				}
			}
			return err
		}); err != nil {
			return err
		}
		all, err := tx.Scan(ctx, catalog.Prefix, "\x03", 0)
		all = slices.DeleteFunc(all, func(r txn.Row) bool {
			return slices.ContainsFunc(ignored, func(s meta.Span) bool { return s.Contains(r.Key) })
		})
		for _, r := range all {
			if wrong[r.Key]++; wrong[r.Key] == 0 {
				delete(wrong, r.Key)
			}
		}
		keys = len(all)
		return err
	})
	require.NoError(t, err)
	require.Empty(t, wrong)
	return keys
}

// EachRow calls visit for all rows of all tables.
func EachRow(ctx context.Context, tx *txn.Tx, visit func(table *catalog.Table, values []value.Value) error) error {
	schema, err := catalog.Load(ctx, tx, nil)
	if err != nil {
		return err
	}
	for table := range schema.AllTables() {
		for bucket := range table.Group.Buckets {
			start, end := table.Span(bucket)
			rows, err := tx.Scan(ctx, start, end, 0)
			if err != nil {
				return err
			}
			for _, r := range rows {
				values := make([]value.Value, len(table.Columns))
				if err := table.Decode(r.Key, string(r.Value), values); err != nil {
					return err
				}
				if err := visit(table, values); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// entries returns the keys of a row, with those of partial and inverted indexes and of indexes of expressions.
func entries(ctx context.Context, tx *txn.Tx, t *catalog.Table, values []value.Value) ([]catalog.Entry, error) {
	rows, err := rowwriter.WithComputed(ctx, tx, t, [][]value.Value{values})
	if err != nil {
		return nil, err
	}
	list := t.Computed().Entries(rows[0])
	for key, data := range rowwriter.ChangedTokens(t.Computed(), rows[0], nil) {
		list = append(list, catalog.Entry{Key: key, Value: data})
	}
	return list, nil
}

// EntriesOfLastIndex counts the stored entries of a table's last index.
func (w *Cluster) EntriesOfLastIndex(ctx context.Context, table string) (n int, err error) {
	err = w.Clients[0].Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		schema, err := catalog.First.Load(ctx, tx, nil)
		n = 0
		for bucket := 0; err == nil && bucket < schema.Table(table).Group.Buckets; bucket++ {
			var rows []txn.Row
			start, end := schema.Table(table).IndexSpan(bucket, schema.Table(table).LastIndex)
			rows, err = tx.Scan(ctx, start, end, 0)
			n += len(rows)
		}
		return err
	})
	return n, err
}

// SplitAnywhere splits at some of the stored rows, index entries and pieces of large values.
func (w *Cluster) SplitAnywhere(t *testing.T, r *rand.Rand, splits int) {
	var stored []txn.Row
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		for _, part := range w.Node(1).Parts(meta.Span{Start: catalog.Prefix}) {
			rows, err := tx.Scan(t.Context(), part.Span.Start, part.Span.End, 0)
			if stored = append(stored, rows...); err != nil {
				return err
			}
		}
		return nil
	}))
	for i := 0; i < splits && len(stored) > 0; i++ {
		key := stored[r.IntN(len(stored))].Key
		_, err := w.Node(1).Split(t.Context(), key[:len(key)-r.IntN(2)])
		require.NoError(t, err)
	}
}
