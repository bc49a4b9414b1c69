package ddl

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"unsafe"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/analyze"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// maxCopyReadRows bounds the rows that one transaction of copyRows reads.
const maxCopyReadRows = 4 * rowwriter.RowsPerWrite

// copyRows copies all rows of a table to their new keys. They cannot change meanwhile, since the table is read-only while it moves.
// Reading, converting and writing run concurrently.
func (ch *Change) copyRows(ctx context.Context, old, target *catalog.Table) error {
	progress, end := ch.Host.ShowIndexProgress(ctx, old, 0)
	defer end()
	loaded, err := analyze.TakeLoaded(ctx, ch.Runner, old)
	if err != nil {
		return err
	}
	unconstrained := rowwriter.WithoutConstraints(target)
	w := bulk.NewWriter(ctx, ch.Runner, ch.sql, unconstrained, bulk.Target{
		Options: txn.TxOptions{Level: txn.Serializable, Set: true},
		Moves:   true,
		Hold: func(ctx context.Context, tx *txn.Tx) error {
			_, err := ch.movingTable(ctx, tx, target) // otherwise the copies would never be removed
			return err
		},
	})
	batches := make(chan []txn.Row, 1)
	group, reading := errgroup.WithContext(ctx)
	group.Go(ch.Runner.Recovering(ch.sql, func() error {
		defer close(batches)
		return ch.readInLockstep(reading, target, batches)
	}))
	group.Go(ch.Runner.Recovering(ch.sql, func() error {
		m := rowMover{ch: ch, old: old, target: target, w: w, transcoder: catalog.NewTranscoder(old, target), keys: make([]value.Value, len(old.Columns))}
		for batch := range batches {
			if err := m.move(reading, batch); err != nil {
				return err
			}
			progress.Rows.Add(int64(len(batch)))
		}
		return nil
	}))
	if err := group.Wait(); err != nil {
		return sqlerror.AsDuplicatePrimaryKey(cmp.Or(w.Abort(), err), target)
	}
	if err = w.Finish(); err == nil && loaded != nil { // a restore runs ANALYZE last
		loaded = withNewKey(loaded, old, target)
		ch.Runner.Loads.Put(target, runner.LoadStatistics{Statistics: func() (*catalog.Statistics, error) { return loaded, nil }, Fingerprint: w.Fingerprint()})
	}
	return sqlerror.AsDuplicatePrimaryKey(err, target)
}

// withNewKey converts the statistics of old to those of target, the same table with other keys.
func withNewKey(s *catalog.Statistics, old, target *catalog.Table) *catalog.Statistics {
	if slices.Equal(old.Key, target.Key) {
		return s
	}
	s.Columns[old.Key[0]] = catalog.Distribution{Nulls: 1}
	if len(target.Key) == 1 {
		s.Columns[target.Key[0]].Distinct = s.Rows
	}
	return s
}

// A rowMover passes stored rows of old to the writer of target. It is for one goroutine.
type rowMover struct {
	ch          *Change
	old, target *catalog.Table
	w           *bulk.Writer
	transcoder  *catalog.Transcoder // nil if all rows must be decoded

	keys []value.Value
	data []byte
	rows [][]value.Value
}

// move writes a batch of rows, and overwrites the slice. It decodes only the rows that the transcoder refuses.
func (m *rowMover) move(ctx context.Context, batch []txn.Row) (err error) {
	if m.transcoder != nil {
		batch = slices.DeleteFunc(batch, m.transcode)
	}
	for { // at least once, since Write ends the writer's batch
		if m.rows, err = m.ch.convertMovedRows(ctx, m.old, m.target, batch, m.rows); err == nil {
			err = m.w.Write(m.rows)
		}
		if batch = batch[len(m.rows):]; err != nil || len(batch) == 0 {
			return err
		}
	}
}

// transcode adds a row to the writer's batch, unless the transcoder refuses it.
func (m *rowMover) transcode(r txn.Row) (ok bool) {
	data := unsafe.String(unsafe.SliceData(r.Value), len(r.Value)) // the value never changes
	if m.data, ok = m.transcoder.Append(m.data[:0], data, m.keys); ok {
		m.w.AddEncoded(m.keys, m.data)
	}
	return ok
}

// movingTable returns, as tx sees it, the table whose rows are being copied to target. It fails if that move is no longer under way.
func (ch *Change) movingTable(ctx context.Context, tx *txn.Tx, target *catalog.Table) (*catalog.Table, error) {
	schema, err := ch.DB.SchemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	t, err := tableBeingMoved(schema, target)
	if err != nil {
		return nil, err
	}
	return t, catalog.HoldTableVersion(tx, t)
}

// A bucketCursor is a position in one bucket of a table.
type bucketCursor struct {
	next   rowwriter.TablePosition
	ended  bool      // the bucket has no rows after unsent
	unsent []txn.Row // read, and not yet in a batch
}

// readInLockstep reads all rows of the table that is being moved (target is its new definition), and sends them on batches. Each batch
// has the rows of all buckets up to the same old key. So rows that were loaded in the order of the new key stay in order from batch to
// batch, and need not be sorted in a file.
func (ch *Change) readInLockstep(ctx context.Context, target *catalog.Table, batches chan<- []txn.Row) error {
	var cursors []bucketCursor
	var size rowwriter.BatchSize
	for more := true; more; {
		var read []bucketCursor
		err := ch.Runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
			old, err := ch.movingTable(ctx, tx, target)
			if err != nil {
				return err
			}
			for bucket := len(cursors); bucket < old.Group.Buckets; bucket++ {
				cursors = append(cursors, bucketCursor{next: rowwriter.TablePosition{Bucket: bucket}})
			}
			read, err = refillCursors(ctx, tx, old, cursors, max(1, size.Rows()/len(cursors)))
			return err
		})
		if err != nil {
			return err
		}
		var batch []txn.Row
		cursors = read
		batch, more = takeLockstepBatch(cursors)
		size.Adapt(len(batch), rowwriter.StoredBytes(batch), maxCopyReadRows)
		select {
		case batches <- batch:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// refillCursors returns a copy of cursors in which each has read on until it has limit unsent rows or its bucket
// ends.
func refillCursors(ctx context.Context, tx *txn.Tx, t *catalog.Table, cursors []bucketCursor, limit int) ([]bucketCursor, error) {
	cursors = slices.Clone(cursors)
	for i := range cursors {
		c := &cursors[i]
		if c.ended || len(c.unsent) >= limit {
			continue
		}
		rows, next, err := c.next.ReadBatch(ctx, tx, t, limit-len(c.unsent))
		if err != nil {
			return nil, err
		}
		c.unsent, c.ended, c.next = append(slices.Clip(c.unsent), rows...), next.Bucket != c.next.Bucket, next
	}
	return cursors, nil
}

// takeLockstepBatch takes the unsent rows up to the key to which all buckets have been read. more is true if rows remain.
func takeLockstepBatch(cursors []bucketCursor) (batch []txn.Row, more bool) {
	upTo, n := "", 0
	for _, c := range cursors {
		if n += len(c.unsent); c.ended {
			continue
		}
		if last := catalog.InBucket(c.unsent[len(c.unsent)-1].Key); !more || last < upTo {
			upTo, more = last, true
		}
	}
	batch = make([]txn.Row, 0, n)
	for i := range cursors {
		rows := cursors[i].unsent
		n := sort.Search(len(rows), func(i int) bool { return more && catalog.InBucket(rows[i].Key) > upTo })
		batch, cursors[i].unsent = append(batch, rows[:n]...), rows[n:]
	}
	return batch, more
}

// convertMovedRows decodes the first stored rows of old, and checks them against the NOT NULL columns of target. It reuses rows, an
// earlier result.
//
// It stops after BatchBytes of large rows, because their stored size does not include their out-of-line values, and one
// transaction writes them. Other rows do not count: a batch that is cut is no longer in lockstep.
func (ch *Change) convertMovedRows(ctx context.Context, old, target *catalog.Table, stored []txn.Row, rows [][]value.Value) ([][]value.Value, error) {
	rows = slices.Grow(rows[:0], len(stored))[:len(stored)]
	largeBytes := 0
	for i, r := range stored {
		if rows[i] == nil {
			rows[i] = make([]value.Value, len(old.Columns))
		}
		if old.Decode(r.Key, string(r.Value), rows[i]) != nil { // it has large values, or is corrupt
			err := ch.Runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
				rows[i], err = rowwriter.DecodeRow(ctx, tx, old, r.Key, string(r.Value))
				return err
			})
			if err != nil {
				return nil, err
			}
		}
		for n := range target.Columns {
			if c := &target.Columns[n]; c.NotNull && rows[i][n].IsNull() && !c.Dropped() {
				return nil, errNulls(target, c.Name)
			}
		}
		if n := rowwriter.RowMemoryBytes(rows[i]); n > catalog.MaxRowBytes {
			if largeBytes += n; largeBytes >= rowwriter.BatchBytes {
				return rows[:i+1], nil
			}
		}
	}
	return rows, nil
}
