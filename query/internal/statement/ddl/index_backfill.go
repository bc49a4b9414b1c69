package ddl

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Statements write the entries of a new index as soon as the index exists, also before it is filled.
// The backfill reads the existing rows at a later timestamp, sorts their entries, and writes them in
// large packed blocks. If a row has changed since, its statement has left an entry or a tombstone at
// the same key. The block is then rejected as Occupied, and its entries are written one by one, from
// the current rows.

const (
	// backfillTries bounds the attempts of a backfill. See errRestart for why one fails.
	backfillTries = 3
	// maxRecheckRows bounds the rows that one transaction reads again.
	maxRecheckRows = 200
	// maxBackfillReaders is how many goroutines it takes to keep the one sorter busy.
	maxBackfillReaders = 4
	// lockedEntryPause is how often the backfill tries an entry that a writer has locked.
	lockedEntryPause = 20 * time.Millisecond
)

// A backfill writes the index entries of the rows at one timestamp.
type backfill struct {
	change    *Change
	x         catalog.Index
	namespace string         // the namespace of the index
	table     *catalog.Table // as it was when the backfill began
	reader    *txn.Tx
	adding    sync.Mutex
	entries   *bulk.BlockWriter // guarded by adding
	progress  *monitor.Progress
}

// errRestart reports that the table has a new ID, or that old versions are gone.
var errRestart = errors.New("the backfill of an index must restart")

// backfillIndex writes the entries of the existing rows into a new index. It tries up to backfillTries times.
func (ch *Change) backfillIndex(ctx context.Context, namespace string, x catalog.Index) error {
	for try := 1; ; try++ {
		err := ch.backfillOnce(ctx, namespace, x)
		switch {
		case !errors.Is(err, errRestart) && !errors.Is(err, txn.ErrSnapshotTooOld):
			return err
		case try == backfillTries:
			return sqlstate.New(sqlstate.ObjectInUse, "index %q could not be filled: its table was truncated repeatedly, or the backfill took longer than old row versions are kept", x.Name)
		}
	}
}

// backfillOnce is one attempt of backfillIndex. It returns errRestart if the backfill must start over.
func (ch *Change) backfillOnce(ctx context.Context, namespace string, x catalog.Index) error {
	b := &backfill{change: ch, x: x, namespace: namespace}
	err := ch.Runner.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
		b.table, err = b.tableBeingFilled(ctx, tx)
		return err
	})
	if err != nil || b.table == nil {
		return err
	}
	latest, err := ch.Runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
	if err != nil {
		return err
	}
	defer latest.Rollback(ctx)
	if err := latest.SettleSnapshot(ctx); err != nil {
		return err
	}
	if b.reader, err = ch.Runner.Client.Begin(ctx, txn.TxOptions{At: latest.At()}); err != nil { // reads everything at this timestamp
		return err
	}
	defer b.reader.Rollback(ctx)
	var end func()
	b.progress, end = ch.Host.ShowIndexProgress(ctx, b.table, x.ID)
	defer end()
	// A column often ascends only at first. Blocks that overlap earlier ones could not be ingested.
	const totalOrder = true
	b.entries = bulk.NewBlockWriter(ctx, ch.Runner, ch.sql, totalOrder, b.writeBlock)
	defer b.entries.CloseFile() // also after a panic, which ends only the statement
	if err := b.collectEntries(ctx); err != nil {
		return cmp.Or(b.entries.Abort(), err)
	}
	b.progress.SetPhase(monitor.PhaseWrite)
	return b.entries.Finish()
}

// tableBeingFilled returns the table while the index is being filled, and nil if another statement has filled it.
// It makes tx depend on the table's version. It returns errRestart if the table has a new ID.
func (b *backfill) tableBeingFilled(ctx context.Context, tx *txn.Tx) (*catalog.Table, error) {
	schema, err := b.change.DB.SchemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	t, err := indexBeingBuilt(schema, b.namespace, b.x)
	if t == nil || err != nil {
		return nil, err
	}
	if b.table != nil && t.ID != b.table.ID {
		return nil, errRestart
	}
	return t, catalog.HoldTableVersion(tx, t)
}

// collectEntries reads all rows of the table, and adds their index entries to the block writer, which sorts them. Several goroutines each
// read a share of the buckets.
func (b *backfill) collectEntries(ctx context.Context) error {
	r, buckets := b.change.Runner, b.table.Group.Buckets
	group, ctx := errgroup.WithContext(ctx)
	n := min(buckets, runtime.GOMAXPROCS(0), maxBackfillReaders)
	for i := range n {
		group.Go(r.Recovering(b.change.sql, func() error { return b.collectBuckets(ctx, i*buckets/n, (i+1)*buckets/n) }))
	}
	return group.Wait()
}

// collectBuckets is collectEntries for the buckets in [from, to).
func (b *backfill) collectBuckets(ctx context.Context, from, to int) error {
	reader, err := b.change.Runner.Client.Begin(ctx, txn.TxOptions{At: b.reader.At()})
	if err != nil {
		return err
	}
	defer reader.Rollback(ctx)
	var batch entryBatch
	return rowwriter.ScanColumns(ctx, b.change.Runner, reader, b.table, rowwriter.EntryColumns(b.table, b.x), from, to, func(rows [][]value.Value) error {
		if err := rowwriter.EachEntryOfValues(ctx, reader, b.table, b.x, rows, batch.add); err != nil {
			return err
		}
		b.progress.Rows.Add(int64(len(rows)))
		return b.addEntries(&batch)
	})
}

// An entryBatch has the index entries that one goroutine has computed, until it gets its turn at the sorter.
type entryBatch struct {
	bytes []byte
	ends  [][2]int // of each key and its value
}

func (e *entryBatch) add(key string, data []byte) {
	e.bytes = append(append(e.bytes, key...), data...)
	e.ends = append(e.ends, [2]int{len(e.bytes) - len(data), len(e.bytes)})
}

// addEntries passes a batch to the block writer, and empties it.
func (b *backfill) addEntries(batch *entryBatch) error {
	b.adding.Lock()
	defer b.adding.Unlock()
	from := 0
	for _, end := range batch.ends {
		b.entries.Add(batch.bytes[from:end[0]], batch.bytes[end[0]:end[1]])
		from = end[1]
	}
	batch.bytes, batch.ends = batch.bytes[:0], batch.ends[:0]
	return b.entries.EndBatch()
}

// writeBlock writes a block of entries. If it is rejected it tries halves, so that only entries near changed
// rows are left for writeCurrentEntries.
func (b *backfill) writeBlock(ctx context.Context, block []txn.Row) error {
	if bulk.FirstDuplicate(block) >= 0 { // duplicates in a unique index, unless one of the rows has changed
		return b.writeCurrentEntries(ctx, block)
	}
	for len(block) > 0 {
		n := 0
		err := b.change.Runner.Run(ctx, txn.TxOptions{Since: b.reader.At()}, func(tx *txn.Tx) error {
			t, err := b.tableBeingFilled(ctx, tx)
			if t == nil || err != nil {
				n = len(block)
				return err
			}
			n, err = tx.Fill(block)
			return err
		})
		var aborted *txn.AbortedError
		switch {
		case errors.As(err, &aborted) && aborted.Reason == txn.Occupied && len(block) > maxRecheckRows:
			if err := b.writeBlock(ctx, block[:len(block)/2]); err != nil {
				return err
			}
			return b.writeBlock(ctx, block[len(block)/2:])
		case errors.As(err, &aborted) && aborted.Reason == txn.Occupied, err == nil && n == 0:
			return b.writeCurrentEntries(ctx, block)
		case errors.As(err, &aborted) && aborted.Reason == txn.Expired:
			return errRestart
		case err != nil:
			return err
		}
		block = block[n:]
	}
	return nil
}

// writeCurrentEntries writes the entries of a rejected block one by one, from the current versions of their
// rows.
func (b *backfill) writeCurrentEntries(ctx context.Context, block []txn.Row) error {
	for limit := maxRecheckRows; len(block) > 0; limit = min(2*limit, maxRecheckRows) {
		var chunk []txn.Row
		err := b.change.Runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
			chunk = block[:min(limit, len(block))]
			limit = max(limit/2, 1) // a retry after a conflict reads fewer rows
			t, err := b.tableBeingFilled(ctx, tx)
			if t == nil || err != nil {
				return err
			}
			var rows []txn.Row
			keys := make(map[string]bool, len(chunk)) // other tokens of these rows would get their blocks rejected too
			for _, e := range chunk {
				keys[e.Key] = true
				key, err := t.Owner(string(e.Value))
				if err != nil {
					return err
				}
				data, found, err := tx.Get(ctx, key)
				if err != nil {
					return err
				}
				if found {
					rows = append(rows, txn.Row{Key: key, Value: data})
				}
			}
			return rowwriter.AddEntries(ctx, tx, t, b.x, rows, keys)
		})
		if errors.Is(err, rowwriter.ErrEntryLocked) {
			chunk, limit = nil, max(limit/4, 1) // after the doublings below that is half as many rows, which get past busy writers sooner
			err = runner.Sleep(ctx, lockedEntryPause)
		}
		if err != nil {
			return err
		}
		block, limit = block[len(chunk):], 2*limit
	}
	return nil
}
