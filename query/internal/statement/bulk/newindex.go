package bulk

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/extsort"
	"github.com/phantomdb/phantomdb/query/internal/base/spill"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// FillIndex writes the entries of all rows into an index that a transaction has created. It sorts them first: duplicates are then
// neighbours, so that no key must be looked up, and the files of the index do not overlap, so that no compaction must merge them.
func FillIndex(ctx context.Context, r *runner.Runner, tx *txn.Tx, t *catalog.Table, x catalog.Index) error {
	file := spill.File{FS: r.Disk.FS, Dir: r.Disk.Dir}
	defer file.Close()
	lastKey := ""
	write := func(block []txn.Row) error {
		for _, e := range block {
			if x.Unique && e.Key == lastKey {
				return errDuplicatedKey(ctx, tx, t, x, e)
			}
			if err := tx.Put(e.Key, e.Value); err != nil {
				return err
			}
			lastKey = e.Key
		}
		return tx.Stream(ctx)
	}
	sorter := extsort.New(extsort.Options{
		PrefixBytes: catalog.IndexPrefixBytes, BlockRows: rowwriter.RowsPerWrite, BlockBytes: blockBytes / 4, MemoryBytes: r.SortBytes, File: &file,
		Context: ctx, Emit: write, TotalOrder: true,
	})
	var buffer []byte
	add := func(key string, data []byte) {
		buffer = append(buffer[:0], key...)
		sorter.Add(buffer, data)
	}
	err := rowwriter.ScanColumns(ctx, r, tx, t, rowwriter.EntryColumns(t, x), 0, t.Group.Buckets, func(rows [][]value.Value) error {
		return cmp.Or(rowwriter.EachEntryOfValues(ctx, tx, t, x, rows, add), sorter.EndBatch())
	})
	if err != nil {
		return err
	}
	return sorter.Finish(ctx)
}

// errDuplicatedKey returns the error of an entry whose key another has. It reads the row: a key lacks the scale of a numeric.
func errDuplicatedKey(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, entry txn.Row) error {
	key, err := t.Owner(string(entry.Value))
	if err != nil {
		return err
	}
	data, _, err := tx.Get(ctx, key)
	if err != nil {
		return err
	}
	rows, err := rowwriter.IndexEntriesOf(ctx, tx, t, x, []txn.Row{{Key: key, Value: data}})
	if err != nil {
		return err
	}
	return sqlerror.DuplicatedKey(t, x.Name, rows[0].Describe())
}
