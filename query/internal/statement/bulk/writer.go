package bulk

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/extsort"
	"github.com/phantomdb/phantomdb/query/internal/base/spill"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A load encodes each row once, sorts the keys of rows and index entries, and writes them in blocks by txn.Tx.Fill. Blocks that
// overlap nothing are ingested as files by the replicas.

const (
	// A block has up to about blockRows keys or blockBytes. A replica applies nothing else for the 5 ms that it takes.
	blockRows  = 16 << 10
	blockBytes = 1 << 20
	// sortBytes bounds the memory in which a load sorts. With little memory it is an eighth of the node's memory limit: see SortBytesOf.
	sortBytes = 64 << 20
)

// A BlockWriter sorts key-value pairs of a table into blocks, and writes several of them at a time.
type BlockWriter struct {
	*extsort.Sorter
	work *parallelWriter
	file spill.File
}

// NewBlockWriter returns a writer that calls write for each block. For totalOrder see extsort.Options. The caller must call Finish or Abort.
func NewBlockWriter(ctx context.Context, r *runner.Runner, sql string, totalOrder bool, write func(ctx context.Context, block []txn.Row) error) *BlockWriter {
	w := &BlockWriter{work: newParallelWriter(ctx, r, sql), file: spill.File{FS: r.Disk.FS, Dir: r.Disk.Dir}}
	w.Sorter = extsort.New(extsort.Options{
		PrefixBytes: catalog.IndexPrefixBytes, BlockRows: blockRows, BlockBytes: blockBytes, MemoryBytes: r.SortBytes, File: &w.file,
		Context: ctx, TotalOrder: totalOrder,
		Emit: func(block []txn.Row) error {
			return w.work.start(func(ctx context.Context) error { return write(ctx, block) })
		},
	})
	return w
}

// Finish writes the remaining pairs, and waits for all writes.
func (w *BlockWriter) Finish() error {
	err := w.Sorter.Finish(w.work.ctx)
	return cmp.Or(w.Abort(), err) // err may only be the cancellation by a writer
}

// Abort closes the spill file without writing the remaining pairs. It waits for the writes in flight, and returns their first error.
// It can be called again, also after Finish.
func (w *BlockWriter) Abort() error {
	w.file.Close()
	return w.work.wait()
}

// A Writer writes new rows of a table in transactions of their own, under a table ID that no query reads. It is for one goroutine.
type Writer struct {
	*BlockWriter
	runner *runner.Runner
	rows   rowwriter.Writer
	table  *catalog.Table // the definition by which rows are encoded
	Target
	key, value []byte

	statistics  *rowStatistics // nil if none are collected
	fingerprint atomic.Uint64  // the runner.Fingerprint of the rows that are committed
}

// A Target describes how the transactions of a Writer run.
type Target struct {
	Options txn.TxOptions
	// Hold makes the commit of each transaction fail if the table is not to be written any more.
	Hold func(ctx context.Context, tx *txn.Tx) error
	// Moves is true if the rows come from another table, and may be passed to AddEncoded. The writer then collects no statistics.
	Moves bool
}

// NewWriter returns a writer of rows of a table. The caller must call Finish or Abort.
func NewWriter(ctx context.Context, r *runner.Runner, sql string, t *catalog.Table, target Target) *Writer {
	w := &Writer{runner: r, rows: rowwriter.New(r), table: t, Target: target}
	w.BlockWriter = NewBlockWriter(ctx, r, sql, false, w.writeBlock)
	if !target.Moves {
		w.statistics = newRowStatistics(t)
	}
	return w
}

// Finish writes the remaining rows, and waits for all writes. It leaves the statistics of the rows to the node's next ANALYZE.
func (w *Writer) Finish() error {
	collected := w.statistics
	if w.statistics = nil; collected == nil { // a load can stay open for long
		return w.BlockWriter.Finish()
	}
	statistics := sync.OnceValues(collected.collector.Statistics)
	err := w.concurrently(w.BlockWriter.Finish, func() (err error) {
		if collected.collector.SampleBytes() > keptSampleBytes { // otherwise ANALYZE computes them, and the client need not wait
			_, err = statistics()
		}
		return err
	})
	if err == nil {
		w.runner.Loads.Put(w.table, runner.LoadStatistics{Statistics: statistics, Fingerprint: w.Fingerprint()})
	}
	return err
}

// concurrently calls own in this goroutine and other in a second one, and waits for both.
func (w *Writer) concurrently(own, other func() error) (err error) {
	var group errgroup.Group
	group.Go(w.runner.Recovering(w.work.sql, other))
	defer func() { err = cmp.Or(err, group.Wait()) }() // also after a panic, which ends only the statement
	return own()
}

// Fingerprint returns the fingerprint of the rows that are written.
func (w *Writer) Fingerprint() runner.Fingerprint { return runner.Fingerprint(w.fingerprint.Load()) }

// Expect says that at least that many rows follow.
func (w *Writer) Expect(rows int) { w.statistics.expect(rows) }

// AddEncoded adds a row in its stored form to the batch that the next Write ends. It checks nothing, and keeps neither argument. values
// need only have the columns of the primary key and of the indexes, which must not be computed.
func (w *Writer) AddEncoded(values []value.Value, data []byte) {
	w.key = w.table.AppendRowKey(w.key[:0], values)
	w.Add(w.key, data)
	w.addIndexEntries(w.table, values)
}

// addIndexEntries adds the entries of a row, except those of inverted indexes. t and values come from catalog.Table.Computed.
func (w *Writer) addIndexEntries(t *catalog.Table, values []value.Value) {
	for x := range t.Indexes {
		if e := t.IndexEntry(&t.Indexes[x], values); e.Key != "" {
			w.key = append(w.key[:0], e.Key...)
			w.Add(w.key, e.Value)
		}
	}
}

// Write queues a batch of rows and their index entries for writing, which only Finish completes. It does not keep the rows. Their hidden
// row IDs must be set, and their constraints checked, apart from unique keys.
func (w *Writer) Write(rows [][]value.Value) error {
	write := func() error { return w.sortRows(rows) }
	if len(rows) > 0 && !fitsSample(rows[0], w.runner.SortBytes) {
		w.statistics = nil // a load must not need much more memory for an ANALYZE that may never come
	}
	if w.statistics == nil || len(rows) == 0 {
		return write()
	}
	return w.concurrently(write, func() error {
		w.statistics.add(rows)
		return nil
	})
}

// sortRows encodes rows, and passes their pairs to the sorter as one batch. Very long rows bypass it.
func (w *Writer) sortRows(rows [][]value.Value) error {
	t := w.table
	rowwriter.ClearDropped(t, rows)
	full, err := w.withComputed(rows)
	if err != nil {
		return err
	}
	computed := t.Computed()
	var large [][]value.Value
	for i, values := range rows {
		var references rowwriter.LargeValues
		if len(t.AttachedColumns(values)) > 0 {
			if len(t.LargeColumns(values)) > 0 {
				large = append(large, values)
				continue
			}
			references, _ = w.rows.PutLargeValues(t, values, nil, w.addPiece) // fails only if addPiece does
		}
		w.key, w.value = t.AppendRowKey(w.key[:0], values), t.AppendLarge(w.value[:0], values, references)
		w.Add(w.key, w.value)
		w.addIndexEntries(computed, full[i])
		for key, data := range rowwriter.ChangedTokens(computed, full[i], nil) {
			w.key = append(w.key[:0], key...)
			w.Add(w.key, data)
		}
	}
	if len(large) > 0 {
		if err := w.writeRowsAsync(large); err != nil {
			return err
		}
	}
	return cmp.Or(w.EndBatch(), w.work.failure())
}

// addPiece adds a piece of a large value to the batch.
func (w *Writer) addPiece(key string, piece []byte) error {
	w.key = append(w.key[:0], key...)
	w.Add(w.key, piece)
	return nil
}

// withComputed returns rows with the values that indexes compute. It begins a transaction only if the table needs one.
func (w *Writer) withComputed(rows [][]value.Value) (full [][]value.Value, failure error) {
	if !w.table.Computes() {
		return rows, nil
	}
	err := w.runner.Run(w.work.ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		full, failure = rowwriter.WithComputed(w.work.ctx, tx, w.table, rows)
		return nil
	})
	if err != nil || w.work.ctx.Err() != nil {
		return nil, cmp.Or(w.work.failure(), err)
	}
	return full, failure
}

// writeRowsAsync starts a transaction that writes copies of rows one by one, with their index entries and the pieces of
// large values.
func (w *Writer) writeRowsAsync(rows [][]value.Value) error {
	rows = rowwriter.RowsWithCapacity(w.table, rows, 0)
	return w.work.start(func(ctx context.Context) error {
		return w.run(ctx, func(tx *txn.Tx) (int, error) {
			return len(rows), w.rows.PutRows(ctx, tx, w.table, rows)
		})
	})
}

// run runs fn in a transaction. fn returns how many rows it writes, without index entries.
func (w *Writer) run(ctx context.Context, fn func(tx *txn.Tx) (rows int, err error)) error {
	var written runner.Fingerprint
	err := w.runner.Run(ctx, w.Options, func(tx *txn.Tx) error {
		if err := w.Hold(ctx, tx); err != nil {
			return err
		}
		rows, err := fn(tx)
		written = runner.FingerprintOf(tx.ID().Key, rows)
		return err
	})
	if err == nil {
		w.fingerprint.Add(uint64(written))
	}
	return runner.ErrOfPreparation(ctx, err)
}

// writeBlock writes a block by one transaction for each of its shards. Where that is refused, it writes keys one by one.
func (w *Writer) writeBlock(ctx context.Context, block []txn.Row) error {
	if i := FirstDuplicate(block); i >= 0 {
		return errDuplicateEntry(w.table, block[i])
	}
	for n := 0; len(block) > 0; block = block[n:] {
		err := w.run(ctx, func(tx *txn.Tx) (rows int, err error) {
			n, err = tx.Fill(block)
			return w.countRows(block[:n]), err
		})
		var aborted *txn.AbortedError
		if errors.As(err, &aborted) && aborted.Reason == txn.Occupied || err == nil && n == 0 {
			n = min(len(block), rowwriter.RowsPerWrite)
			err = w.run(ctx, func(tx *txn.Tx) (int, error) {
				return w.countRows(block[:n]), w.putPairs(ctx, tx, block[:n])
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// countRows returns how many of the pairs are rows, and not index entries or attachments.
func (w *Writer) countRows(pairs []txn.Row) (n int) {
	for i := range pairs {
		if !mvcc.IsAttachment(pairs[i].Key) && (len(w.table.Indexes) == 0 || w.table.Has(pairs[i].Key)) {
			n++
		}
	}
	return n
}

// putPairs writes key-value pairs one by one, and fails at a key that exists.
func (w *Writer) putPairs(ctx context.Context, tx *txn.Tx, pairs []txn.Row) error {
	keys := make([]string, 0, len(pairs))
	for i := range pairs {
		if !mvcc.IsAttachment(pairs[i].Key) {
			keys = append(keys, pairs[i].Key)
		}
	}
	if err := tx.PrefetchAbsent(ctx, keys); err != nil {
		return err
	}
	for _, r := range pairs {
		var found bool
		var err error
		if !mvcc.IsAttachment(r.Key) { // its key is unique
			_, found, err = tx.Get(ctx, r.Key)
		}
		if found {
			return errDuplicateEntry(w.table, r)
		}
		if err == nil {
			err = tx.Put(r.Key, r.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// FirstDuplicate returns the index of the first pair of a sorted block whose key the pair before it has, or -1.
func FirstDuplicate(block []txn.Row) int {
	for i := 1; i < len(block); i++ {
		if block[i].Key == block[i-1].Key {
			return i
		}
	}
	return -1
}

// errDuplicateEntry returns the error of a row or an index entry whose key another one has.
func errDuplicateEntry(t *catalog.Table, r txn.Row) error {
	constraint, columns := t.DescribeDuplicate(r.Key, string(r.Value))
	return sqlerror.UniqueViolation(t, constraint, columns)
}

// CloseFile removes the spill file, without waiting for the writes in flight. It can be called again.
func (w *BlockWriter) CloseFile() { w.file.Close() }

// SortBytesOf returns the memory in which a load sorts, on a node whose statements have memoryBytes.
func SortBytesOf(memoryBytes int64) int { return int(min(sortBytes, max(memoryBytes/8, blockBytes))) }
