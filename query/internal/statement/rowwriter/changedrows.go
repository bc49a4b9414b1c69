package rowwriter

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// DefaultChangeBytes bounds the rows of a change in memory: see runner.Runner.ChangeBytes. The rest is in a temporary
// file.
const DefaultChangeBytes = 16 << 20

// maxChunkBytes ends a chunk of rows from the file early, if they are large.
const maxChunkBytes = 4 << 20

// chunkRows returns the size of a chunk. An INSERT of more rows can be a bulk load.
func chunkRows() int { return shortcut.BulkLoad.Limit(RowsPerWrite) }

// ChangedRows are the rows of a binder.Change. They can be read several times. Beyond a limit they are in
// a temporary file.
type ChangedRows struct {
	ctx     context.Context //nolint:containedctx // of the statement, which outlives its rows
	Runner  *runner.Runner
	Rows    [][]value.Value
	More    *exec.RowSpool // the rows after Rows; may be nil
	repeats rowSet         // see findRepeats; nil before its first use

	appended int          // the memory of the rows that Append has added
	kinds    []value.Kind // of these, for the file
}

// EachDistinctChunk is EachChunk without the later matches of a row that an UPDATE or a DELETE matches several times.
func (c *ChangedRows) EachDistinctChunk(change *binder.Change, fn func(rows [][]value.Value) error) (err error) {
	if !change.Old || change.Once || len(c.Rows) <= 1 && c.More == nil {
		return c.EachChunk(fn)
	}
	if c.repeats == nil {
		if c.repeats, err = c.findRepeats(change.Table); err != nil {
			return err
		}
	}
	n := 0
	return c.EachChunk(func(rows [][]value.Value) error {
		first := make([][]value.Value, 0, len(rows))
		for i, row := range rows {
			if !c.repeats.has(n + i) {
				first = append(first, row)
			}
		}
		if n += len(rows); len(first) == 0 {
			return nil
		}
		return fn(first)
	})
}

// A pacedContext is the context of rows whose statement has a grant of memory. A field of ChangedRows would enlarge each small change.
type pacedContext struct {
	context.Context
	admit func() error
}

// BeforeChunk makes c call admit before it locks or visits a chunk of rows.
func (c *ChangedRows) BeforeChunk(admit func() error) { c.ctx = &pacedContext{c.ctx, admit} }

func (c *ChangedRows) beginChunk() error {
	if paced, ok := c.ctx.(*pacedContext); ok && c.ctx.Err() == nil {
		return paced.admit()
	}
	return c.ctx.Err() // buffered writes do not wait, and so do not notice
}

// EachChunk calls fn for all rows, in chunks that are written together.
func (c *ChangedRows) EachChunk(fn func(rows [][]value.Value) error) error {
	visit := func(rows [][]value.Value) error {
		if err := c.beginChunk(); err != nil {
			return err
		}
		return fn(rows)
	}
	for chunk := range slices.Chunk(c.Rows, chunkRows()) {
		if err := visit(chunk); err != nil {
			return err
		}
	}
	if c.More == nil {
		return nil
	}
	c.More.Rewind()
	for {
		rows, err := c.nextChunk()
		if err != nil || len(rows) == 0 {
			return err
		}
		if err := visit(rows); err != nil {
			return err
		}
	}
}

// nextChunk returns the next rows from the file: one chunk, or fewer large rows.
func (c *ChangedRows) nextChunk() (rows [][]value.Value, err error) {
	for bytes := 0; len(rows) < chunkRows() && bytes < maxChunkBytes; {
		chunk, err := c.More.Take(min(64, c.More.RowsWithin(maxChunkBytes/4)))
		if err != nil {
			return nil, err
		}
		if len(chunk) == 0 {
			break
		}
		for _, r := range chunk {
			bytes += RowMemoryBytes(r)
		}
		rows = append(rows, chunk...)
	}
	return rows, nil
}

// ExceedsChunk reports whether there is more than one chunk.
func (c *ChangedRows) ExceedsChunk() bool {
	return len(c.Rows) > chunkRows() || c.More != nil
}

// Close removes the file. It can be called again, and on nil.
func (c *ChangedRows) Close() {
	if c != nil && c.More != nil {
		c.More.Close()
		c.More = nil
	}
}

// rowsPerLock is how many rows are sorted and locked at a time.
const rowsPerLock = 1 << 17

// LockBytes is the memory of a row lock, in the transaction and at the leaseholder together.
const LockBytes = 512

// maxLockedRows bounds the rows that a change locks, since locks are in memory. Conflicts on the other rows are found when
// they are written.
func (c *ChangedRows) maxLockedRows() int { return int(min(c.Runner.MemoryBytes/2/LockBytes, 1<<20)) }

// RowMode returns the mode in which a change locks its old rows. RemovedKeys tells which of them need a stronger one.
func RowMode(c *binder.Change) lock.Mode {
	if c.New {
		return lock.Exclusive
	}
	return lock.KeyExclusive
}

// Lock locks the old rows of a change, and then, unless one has changed, the keys that removed appends for a row: see RemovedKeys.
// removed may be nil. A key of an index comes after its row, because the holder of the row may need it.
func (c *ChangedRows) Lock(ctx context.Context, tx *txn.Tx, change *binder.Change, removed func(list []string, row []value.Value) []string) error {
	t := change.Table
	// The writer needs the stored form of rows with large values, and gets it with their locks.
	o := txn.LockOptions{Mode: RowMode(change)}
	o.Values = slices.ContainsFunc(c.Rows, func(row []value.Value) bool { return hasLarge(t, row[:len(t.Columns)]) })
	err := c.lockKeys(ctx, tx, o, func(list []string, row []value.Value) []string { return append(list, binder.OldRowKey(change, row)) })
	if err != nil || removed == nil {
		return err
	}
	return c.LockKeys(ctx, tx, lock.KeyExclusive, removed)
}

// Append adds a row, which the caller must not change afterwards. columns describe its values.
func (c *ChangedRows) Append(row []value.Value, columns []plan.Output) error {
	if c.appended += rowHeaderBytes + len(row)*valueBytes + RowMemoryBytes(row); c.More == nil && int64(c.appended) <= c.Runner.ChangeBytes {
		c.Rows = append(c.Rows, row)
		return nil
	}
	if c.More == nil {
		c.More = exec.NewRowSpool(c.Runner.Disk)
		for _, column := range columns[len(c.kinds):] {
			c.kinds = append(c.kinds, cmp.Or(column.Type.Kind, value.Text))
		}
	}
	return c.More.AddRows([][]value.Value{row}, c.kinds)
}

// The memory of a row without its values, and of a value without its string.
const rowHeaderBytes, valueBytes = int(unsafe.Sizeof([]value.Value{})), int(unsafe.Sizeof(value.Value{}))

// IsEmpty reports whether there are no rows.
func (c *ChangedRows) IsEmpty() bool { return len(c.Rows) == 0 && c.More == nil }

// Reset removes all rows.
func (c *ChangedRows) Reset() {
	c.Close()
	c.Rows, c.repeats, c.appended = nil, nil, 0
}

// LockKeys locks the keys that keysOf appends for each row, up to maxLockedRows. It locks in the order of their values,
// like an index scan of PostgreSQL. Rows from the file are sorted only rowsPerLock at a time. After txn.ErrStatementStale
// it locks the other keys too before it returns that error, so that the retry holds all locks.
func (c *ChangedRows) LockKeys(ctx context.Context, tx *txn.Tx, mode lock.Mode, keysOf func(list []string, row []value.Value) []string) error {
	return c.lockKeys(ctx, tx, txn.LockOptions{Mode: mode}, keysOf)
}

func (c *ChangedRows) lockKeys(ctx context.Context, tx *txn.Tx, o txn.LockOptions, keysOf func(list []string, row []value.Value) []string) (stale error) {
	n := 0
	if c.More != nil {
		c.More.Rewind()
	}
	keys := make([]string, 0, len(c.Rows))
	for _, r := range c.Rows {
		keys = keysOf(keys, r)
	}
	for rows := len(c.Rows); ; {
		slices.SortFunc(keys, catalog.CompareValues)
		for chunk := range slices.Chunk(slices.Compact(keys), chunkRows()) {
			if err := c.beginChunk(); err != nil {
				return err
			}
			if err := lockwait.LockWith(ctx, tx, chunk, o); errors.Is(err, txn.ErrStatementStale) {
				stale = err
			} else if err != nil {
				return err
			}
		}
		n += rows
		if c.More == nil {
			return stale
		}
		if n >= c.maxLockedRows() {
			return cmp.Or(c.awaitWritersOfRest(ctx, tx, keysOf), stale)
		}
		var err error
		if keys, rows, err = c.nextKeys(min(rowsPerLock, c.maxLockedRows()-n), keysOf); err != nil || rows == 0 {
			return cmp.Or(err, stale)
		}
	}
}

// awaitWritersOfRest waits under lock_timeout, if there is one, for the writers of the rows that get no lock. It does not limit the waits
// of their writes.
func (c *ChangedRows) awaitWritersOfRest(ctx context.Context, tx *txn.Tx, keysOf func(list []string, row []value.Value) []string) error {
	for lockwait.HasTimeout(ctx) {
		keys, rows, err := c.nextKeys(chunkRows(), keysOf)
		if err != nil || rows == 0 {
			return err
		}
		if err := awaitWriters(ctx, tx, keys); err != nil {
			return err
		}
	}
	return nil
}

// nextKeys returns the keys of the next rows from the file, at most limit, and the number of these rows.
func (c *ChangedRows) nextKeys(limit int, keysOf func(list []string, row []value.Value) []string) (keys []string, n int, err error) {
	for n < limit {
		rows, err := c.More.Take(min(limit-n, c.More.RowsWithin(maxChunkBytes)))
		if err != nil || len(rows) == 0 {
			return keys, n, err
		}
		for _, r := range rows {
			keys = keysOf(keys, r)
		}
		n += len(rows)
	}
	return keys, n, nil
}

// NewChangedRows returns the changed rows of the statement that runs under ctx. rows may be nil, and be set later.
func NewChangedRows(ctx context.Context, r *runner.Runner, rows [][]value.Value) *ChangedRows {
	return &ChangedRows{ctx: ctx, Runner: r, Rows: rows}
}
