package rowwriter

import (
	"context"
	"iter"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A TablePosition is a position in a scan of all rows of a table, whose batches can be read by different transactions.
// The zero value is the first row.
type TablePosition struct {
	Bucket int
	from   string // first key that remains in the bucket, empty for the whole bucket
}

// ReadBatch returns up to limit rows of one bucket, and the position after them. It can return none before the end.
func (w TablePosition) ReadBatch(ctx context.Context, tx *txn.Tx, t *catalog.Table, limit int) ([]txn.Row, TablePosition, error) {
	start, end := t.Span(w.Bucket)
	rows, next, err := tx.ScanPage(ctx, max(start, w.from), end, limit)
	if next != "" {
		return rows, TablePosition{w.Bucket, next}, err
	}
	return rows, TablePosition{Bucket: w.Bucket + 1}, err
}

// A BatchSize is the number of rows to read at a time, so that a batch takes about BatchBytes in memory. It adapts to the
// row size of the previous batch. The zero value is ready to use.
type BatchSize int

const (
	firstBatch = 500
	// BatchBytes is the target memory size of a batch of rows: see BatchSize.
	BatchBytes = 4 << 20
)

// Rows returns the number of rows for the next batch.
func (p *BatchSize) Rows() int {
	if *p == 0 {
		*p = firstBatch
	}
	return int(*p)
}

// Adapt adjusts the size after a batch of that many rows and bytes. It at most doubles, up to limit.
func (p *BatchSize) Adapt(rows, bytes, limit int) {
	if rows > 0 {
		*p = BatchSize(max(1, min(2*p.Rows(), limit, BatchBytes*rows/max(1, bytes))))
	}
}

// RowMemoryBytes estimates the memory of a row's values.
func RowMemoryBytes(row []value.Value) (n int) {
	for _, v := range row {
		n += 8 + len(v.Text())
	}
	return n
}

// StoredBytes returns the size of stored rows with their attachments.
func StoredBytes(rows []txn.Row) (bytes int) {
	for _, r := range rows {
		bytes += len(r.Key) + len(r.Value) + mvcc.AttachedBytes(r.Value)
	}
	return bytes
}

// ScanTable returns all rows of a table that a transaction sees, in batches. An error ends the sequence.
func ScanTable(ctx context.Context, tx *txn.Tx, t *catalog.Table) iter.Seq2[[]txn.Row, error] {
	return func(yield func([]txn.Row, error) bool) {
		var size BatchSize
		for position := (TablePosition{}); position.Bucket < t.Group.Buckets; {
			rows, next, err := position.ReadBatch(ctx, tx, t, size.Rows())
			if !yield(rows, err) || err != nil {
				return
			}
			size.Adapt(len(rows), StoredBytes(rows), RowsPerWrite)
			position = next
		}
	}
}

// HasRows reports whether a transaction sees rows in a table.
func HasRows(ctx context.Context, tx *txn.Tx, t *catalog.Table) (bool, error) {
	for bucket := range t.Group.Buckets {
		start, end := t.Span(bucket)
		rows, err := tx.Scan(ctx, start, end, 1)
		if err != nil || len(rows) > 0 {
			return len(rows) > 0, err
		}
	}
	return false, nil
}

// CopyTable reads all rows of from in reader, and writes them in tx to a table with the same columns.
func (w Writer) CopyTable(ctx context.Context, reader, tx *txn.Tx, from, to *catalog.Table) error {
	to = WithoutConstraints(to)
	for rows, err := range ScanTable(ctx, reader, from) {
		if err != nil {
			return err
		}
		list := make([][]value.Value, len(rows))
		for i, r := range rows {
			if list[i], err = DecodeRow(ctx, reader, from, r.Key, string(r.Value)); err != nil {
				return err
			}
		}
		if err := w.PutRows(ctx, tx, to, list); err != nil {
			return err
		}
	}
	return nil
}

// MayHaveRows reports whether the open transaction has written to a table, or the table has committed rows. It reads these in a
// transaction of its own, so the open one does not depend on the result.
func MayHaveRows(ctx context.Context, r *runner.Runner, open *txn.Tx, t *catalog.Table) (hasRows bool, err error) {
	if WroteRows(open, t) {
		return true, nil
	}
	err = r.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		hasRows, err = HasRows(ctx, tx, t)
		return err
	})
	return hasRows, err
}

// WroteRows reports whether a transaction may have written rows of a table.
func WroteRows(tx *txn.Tx, t *catalog.Table) bool {
	for bucket := range t.Group.Buckets {
		if tx.Wrote(t.Span(bucket)) {
			return true
		}
	}
	return false
}
