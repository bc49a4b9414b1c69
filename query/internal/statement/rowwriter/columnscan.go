package rowwriter

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unsafe"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// An index or a constraint needs few columns of each row, and a whole row is copied several times on its way from the shard. So the
// leaseholder extracts the columns. The scan reads whole rows only where that cannot work, and at first, since most tables are small.

const (
	// minBatchRows is the size of the first batches. They grow with the rows so far, so that a small table needs little memory.
	minBatchRows = 16
	// maxBatchValues bounds the values in a batch of a table with many columns.
	maxBatchValues = 32 << 10
)

// ScanColumns calls visit for batches of the rows that a transaction sees in the buckets [from, to). Each row has the length of
// t.Columns, but only the given columns are defined. visit may keep values, but no slice.
func ScanColumns(ctx context.Context, r *runner.Runner, tx *txn.Tx, t *catalog.Table, columns []int, from, to int, visit func([][]value.Value) error) error {
	columns = slices.Clone(columns)
	slices.Sort(columns)
	s := columnScan{runner: r, tx: tx, table: t, columns: slices.Compact(columns), visit: visit}
	s.size = BatchSize(shortcut.ColumnScan.Limit(firstBatch))
	for bucket := from; bucket < to; bucket++ {
		for start, end := t.Span(bucket); start < end; {
			var err error
			isLarge := s.wholeRows >= shortcut.ColumnScan.Limit(firstBatch)
			if shortcut.ColumnScan.Take(isLarge && start >= s.wholeUntil) {
				start, err = s.readColumns(ctx, start, end)
			} else {
				start, err = s.readWholeRows(ctx, start, end)
			}
			if err != nil {
				return err
			}
		}
	}
	return s.flush()
}

// A columnScan is the state of ScanColumns.
type columnScan struct {
	runner  *runner.Runner
	tx      *txn.Tx
	table   *catalog.Table
	columns []int
	visit   func([][]value.Value) error

	size       BatchSize // of a page of whole rows
	wholeRows  int       // read so far
	wholeUntil string    // the rows below this key must be read whole

	rows    [][]value.Value // the batch; its capacity has those of earlier batches
	bytes   int             // of its strings
	visited int             // rows of earlier batches
}

// readWholeRows adds the first rows of a span, and returns where to continue.
func (s *columnScan) readWholeRows(ctx context.Context, start, end string) (next string, err error) {
	rows, next, err := s.tx.ScanPage(ctx, start, end, s.size.Rows())
	for i := 0; err == nil && i < len(rows); i++ {
		values := s.beginRow()
		data := unsafe.String(unsafe.SliceData(rows[i].Value), len(rows[i].Value)) // a copy that never changes
		if _, err = decodeRowInto(ctx, s.tx, s.table, rows[i].Key, data, values, s.columns); err == nil {
			err = s.endRow(RowMemoryBytes(values))
		}
	}
	s.size.Adapt(len(rows), StoredBytes(rows), RowsPerWrite)
	s.wholeRows += len(rows)
	return cmp.Or(next, end), err
}

// readColumns is readWholeRows by ColumnProgram. If it cannot go on, it raises wholeUntil.
func (s *columnScan) readColumns(ctx context.Context, start, end string) (next string, err error) {
	page, err := s.requestPage(ctx, start, end)
	switch {
	case errors.Is(err, cluster.ErrSplit):
		s.wholeUntil = start + "\x00"
		return start, nil
	case err != nil:
		return "", err
	case page.next > start && s.tx.Wrote(start, page.next): // the program does not see these writes
		s.wholeUntil = page.next
		return start, nil
	case page.needsWholeRow:
		s.wholeUntil = page.next + "\x00"
	}
	for err == nil && page.rows != "" {
		data := strings.Clone(page.cutRow()) // a value that visit keeps must not keep the page
		if err = s.decodeColumns(data, s.beginRow()); err == nil {
			err = s.endRow(len(data))
		}
	}
	return page.next, err
}

// requestPage calls ColumnProgram for the first shard of a span.
func (s *columnScan) requestPage(ctx context.Context, start, end string) (page columnPage, err error) {
	if route, ok := s.runner.Node.Locate(start); ok && route.Span.End != "" {
		end = min(end, route.Span.End)
	}
	table, err := s.table.GobEncode()
	if err != nil {
		return page, err
	}
	arg, err := json.Marshal(columnRequest{Table: table, Columns: s.columns})
	if err != nil {
		return page, err
	}
	answers, err := s.tx.Compute(ctx, ColumnProgramName, []txn.Call{{Start: start, End: end, Arg: arg}})
	if err != nil {
		return page, err
	}
	return parseColumnPage(answers[0])
}

// decodeColumns decodes a row of a columnPage.
func (s *columnScan) decodeColumns(data string, values []value.Value) error {
	r, err := row.Read(data, len(s.columns))
	if err != nil {
		return err
	}
	for _, c := range s.columns {
		values[c] = r.Next(s.table.Columns[c].Type.Kind)
	}
	return r.End()
}

// beginRow adds a row to the batch, and returns it for the caller to fill.
func (s *columnScan) beginRow() []value.Value {
	n := len(s.rows)
	s.rows = slices.Grow(s.rows, 1)[:n+1]
	if s.rows[n] == nil {
		s.rows[n] = make([]value.Value, len(s.table.Columns))
	}
	return s.rows[n]
}

// endRow counts the strings of the last row, and flushes the batch if it is full.
func (s *columnScan) endRow(bytes int) error {
	s.bytes += bytes
	maxRows := min(max(minBatchRows, s.visited/4), batch.Size)
	if len(s.rows) < maxRows && len(s.rows)*len(s.table.Columns) < maxBatchValues && s.bytes < BatchBytes {
		return nil
	}
	return s.flush()
}

// flush visits the batch, and empties it.
func (s *columnScan) flush() error {
	err := s.visit(s.rows)
	s.visited += len(s.rows)
	if s.bytes >= BatchBytes {
		clear(s.rows) // shorter batches would keep their large values alive
	}
	s.rows, s.bytes = s.rows[:0], 0
	return err
}
